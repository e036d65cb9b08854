/** Describes the parameters of each public function, constructor and method as plain data. */
import {
  SymbolFlags,
  TypeFlags,
  type Checker,
  type Signature,
  type Symbol as Declared,
  type Type,
} from "typescript/sync";
import { isPublic, withExports, type Export } from "./exports.ts";

export const kinds = ["string", "number", "boolean", "function", "array", "object"] as const;
export type Kind = (typeof kinds)[number];

/** A parameter, or a field of one. */
export interface Slot {
  readonly name: string;
  readonly isOptional: boolean;
  /** The kinds of values that its type allows. */
  readonly kinds: readonly Kind[];
  /** One of its texts, if the type lists them. */
  readonly literal: string | undefined;
  /** Empty unless it is a parameter that takes an object. */
  readonly fields: readonly Slot[];
}

export interface Callable {
  /** The exported type or object that has the method. Null for a function or a constructor. */
  readonly owner: string | null;
  readonly name: string;
  readonly isConstructor: boolean;
  /** The parameters of each overload. */
  readonly overloads: readonly (readonly Slot[])[];
}

function kindsOf(type: Type, checker: Checker): readonly Kind[] {
  if (type.isUnionType()) return type.getTypes().flatMap((one) => kindsOf(one, checker));
  if (type.isIntersectionType()) {
    const parts = type.getTypes().map((one) => kindsOf(one, checker));
    return kinds.filter((kind) => parts.every((part) => part.includes(kind)));
  }
  const { flags } = type;
  if (flags & (TypeFlags.Undefined | TypeFlags.Null | TypeFlags.Never)) return [];
  if (flags & TypeFlags.StringLike) return ["string"];
  if (flags & TypeFlags.NumberLike) return ["number"];
  if (flags & TypeFlags.BooleanLike) return ["boolean"];
  if (flags & TypeFlags.NonPrimitive) return ["object"];
  if (type.isObjectType()) {
    if (type.getCallSignatures().length > 0) return ["function"];
    return checker.isArrayType(type) || checker.isTupleType(type) ? ["array"] : ["object"];
  }
  const constraint = checker.getBaseConstraintOfType(type);
  return constraint === undefined || constraint.id === type.id ? kinds : kindsOf(constraint, checker);
}

function slotOf(symbol: Declared, isOptional: boolean, checker: Checker, isParameter: boolean): Slot {
  const type = checker.getTypeOfSymbol(symbol);
  const alternatives = type.isUnionType() ? type.getTypes() : [type];
  const objects = alternatives.filter((one) => isParameter && kindsOf(one, checker).join() === "object");
  const fields = objects.flatMap((one) => one.getProperties()).filter((one) => isPublic(one, checker));
  return {
    name: symbol.name,
    isOptional,
    kinds: kindsOf(type, checker),
    literal: alternatives.find((one) => one.isStringLiteralType())?.value,
    fields: fields.map((one) => slotOf(one, (one.flags & SymbolFlags.Optional) !== 0, checker, false)),
  };
}

const overloadsOf = (signatures: readonly Signature[], checker: Checker): Callable["overloads"] =>
  signatures.map((signature) => signature.getParameters().map((one) => slotOf(one, false, checker, true)));

function methodsOf(owner: string, type: Type, checker: Checker): readonly Callable[] {
  return type.getProperties().flatMap((member) => {
    // The language calls a method whose name is a symbol, and an optional function is a callback.
    if (member.name.startsWith("__@") || member.flags & SymbolFlags.Optional || !isPublic(member, checker)) return [];
    const overloads = overloadsOf(checker.getTypeOfSymbol(member).getCallSignatures(), checker);
    return overloads.length === 0 ? [] : [{ owner, name: member.name, isConstructor: false, overloads }];
  });
}

function callablesOf({ name, symbol }: Export, values: readonly string[], checker: Checker): readonly Callable[] {
  const ofType =
    symbol.flags & SymbolFlags.Type ? methodsOf(name, checker.getDeclaredTypeOfSymbol(symbol), checker) : [];
  if (!values.includes(name)) return ofType;

  const type = checker.getTypeOfSymbol(symbol);
  const isConstructor = (symbol.flags & SymbolFlags.Class) !== 0;
  const overloads = overloadsOf(isConstructor ? type.getConstructSignatures() : type.getCallSignatures(), checker);
  if (overloads.length === 0) return methodsOf(name, type, checker);
  return [{ owner: null, name, isConstructor, overloads }, ...ofType];
}

/** @param values the names that the modules export at run time. Any other class is exported only as a type. */
export const publicCallables = (files: readonly string[], values: readonly string[]): readonly Callable[] =>
  withExports(files, (exports, checker) => exports.flatMap((one) => callablesOf(one, values, checker)));
