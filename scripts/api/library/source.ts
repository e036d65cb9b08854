/** Finds the library's declarations in its source, with their comments and the members of their types. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseSync } from "oxc-parser";
import type { ClassElement, Comment, ObjectPropertyKind, ParamPattern, Span, Statement } from "oxc-parser";
import type { TSSignature, TSType, TSTypeAnnotation } from "oxc-parser";

export interface Module {
  readonly path: string;
  readonly text: string;
  readonly body: readonly Statement[];
  readonly comments: readonly Comment[];
  /** The offset in `text` at which each line begins. */
  readonly lineStarts: readonly number[];
}

/** A function, a method, or one overload of either. */
export interface Signature {
  readonly typeParameters?: Span | null;
  readonly params: readonly ParamPattern[];
  readonly returnType?: TSTypeAnnotation | null;
}

/** A declaration at the top of a module, or a member of a type. */
export interface Item {
  readonly name: string;
  readonly module: Module;
  /** The file and the line, for messages. */
  readonly place: string;
  /** The text of the doc comment, or "". Its example, which is the last tag, is left to the editor. */
  readonly comment: string;
  /** The type of a property, or the definition of a type alias. */
  readonly type: TSType | undefined;
  /** Empty unless the item is a function or a method. */
  readonly signatures: readonly Signature[];
}

export interface Declaration extends Item {
  readonly node: Statement;
}

export interface Member extends Item {
  /** The name of the declaration that contains the member, or "" for an inline type. */
  readonly owner: string;
  readonly isOptional: boolean;
  readonly isStatic: boolean;
}

const modules = new Map<string, Module>();

export const forgetModules = (): void => modules.clear();

/** @param given the text to parse instead of the file. It also applies to later calls, until `forgetModules`. */
export function moduleAt(path: string, given?: string): Module {
  const known = modules.get(path);
  if (known !== undefined && given === undefined) return known;
  const text = given ?? readFileSync(path, "utf8");
  const { program, comments, errors } = parseSync(path, text);
  if (errors.length > 0) throw new Error(`${path}: ${errors[0]?.message}`);
  const lineStarts = [0, ...text.matchAll(/\n/g).map(({ index }) => index + 1)];
  const module = { path, text, body: program.body, comments, lineStarts };
  modules.set(path, module);
  return module;
}

export const textOf = ({ text }: Module, { start, end }: Span): string => text.slice(start, end);

function itemAt(module: Module, { start }: Span, name: string): Item {
  const last = module.comments.findLast(({ end }) => end <= start);
  const isDoc = last?.value.startsWith("*") === true && module.text.slice(last.end, start).trim() === "";
  const comment = isDoc ? last.value.replaceAll(/^ *\* ?|@example[^]*/gm, "").trim() : "";
  const place = `${module.path}:${module.lineStarts.findLastIndex((at) => at <= start) + 1}`;
  return { name, module, place, comment, type: undefined, signatures: [] };
}

function declarationIn(module: Module, statement: Statement): Declaration | undefined {
  const node = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement;
  const first = node?.type === "VariableDeclaration" ? node.declarations[0] : node;
  if (!node || !first || !("id" in first) || first.id?.type !== "Identifier") return undefined;
  const item = { ...itemAt(module, statement, first.id.name), node };
  if (first.type === "TSTypeAliasDeclaration") return { ...item, type: first.typeAnnotation };
  const value = first.type === "VariableDeclarator" ? first.init : first;
  return value !== null && "params" in value ? { ...item, signatures: [value] } : item;
}

/** Follows imports and re-exports. @returns undefined for a global, a type parameter, or a name from another package. */
export function lookUp(module: Module, name: string): Declaration | undefined {
  for (const statement of module.body) {
    if (statement.type === "ImportDeclaration" || statement.type === "ExportNamedDeclaration") {
      const from = statement.source?.value ?? "";
      const isListed = statement.specifiers.some(({ local }) => "name" in local && local.name === name);
      if (isListed && from.startsWith(".")) return lookUp(moduleAt(join(dirname(module.path), from)), name);
    }
    // Most statements do not mention the name, and finding a comment takes longer than this test.
    const found = textOf(module, statement).includes(name) ? declarationIn(module, statement) : undefined;
    if (found?.name === name) return found;
  }
  return undefined;
}

export const exportsOf = (module: Module): readonly Declaration[] =>
  module.body.flatMap((statement) => {
    if (statement.type !== "ExportNamedDeclaration") return [];
    if (statement.declaration !== null) return declarationIn(module, statement) ?? [];
    return statement.specifiers.flatMap(({ local }) => lookUp(module, textOf(module, local)) ?? []);
  });

type Element = ClassElement | TSSignature | ObjectPropertyKind;

function memberIn(module: Module, owner: string, node: Element): Member | undefined {
  if (!("key" in node) || node.key.type === "PrivateIdentifier") return undefined;
  const written = textOf(module, node.key).replaceAll('"', "");
  const key = node.computed ? `[Symbol.${written.replace("Symbol.", "")}]` : written;
  const isOptional = "optional" in node && node.optional === true;
  const member = { ...itemAt(module, node, key), owner, isOptional, isStatic: "static" in node && node.static };
  if (member.comment.startsWith("@internal")) return undefined;
  if ("typeAnnotation" in node && node.typeAnnotation) return { ...member, type: node.typeAnnotation.typeAnnotation };
  const value = "value" in node ? node.value : node;
  if (value === null || !("params" in value)) return member;
  const isGetter = "kind" in node && node.kind === "get";
  return isGetter ? { ...member, type: value.returnType?.typeAnnotation } : { ...member, signatures: [value] };
}

/** The overloads of a method become one member, without the signature of the implementation. */
function membersIn(module: Module, owner: string, nodes: readonly Element[]): readonly Member[] {
  const members = nodes.flatMap((node) => memberIn(module, owner, node) ?? []);
  return [...Map.groupBy(members, ({ name }) => name).values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    return { ...first, signatures: [first, ...others.slice(0, -1)].flatMap(({ signatures }) => signatures) };
  });
}

/** Of several members with one name, the first counts. */
export const distinct = (members: readonly Member[]): readonly Member[] =>
  members.filter(({ name }, at) => members.findIndex((one) => one.name === name) === at);

/** The public members, with the inherited ones last. */
export function membersOf({ module, node, name, type }: Declaration): readonly Member[] {
  if (node.type === "TSInterfaceDeclaration") {
    const inherited = node.extends.flatMap(({ expression, typeArguments }) =>
      membersOfReference(module, textOf(module, expression), typeArguments?.params ?? []),
    );
    return distinct([...membersIn(module, name, node.body.body), ...inherited]);
  }
  if (node.type === "ClassDeclaration") {
    const inherited = node.superClass === null ? [] : membersOfReference(module, textOf(module, node.superClass), []);
    return distinct([...membersIn(module, name, node.body.body), ...inherited]);
  }
  const value = node.type === "VariableDeclaration" ? node.declarations[0]?.init : undefined;
  const object = value?.type === "TSAsExpression" ? value.expression : value;
  return object?.type === "ObjectExpression" ? membersIn(module, name, object.properties) : membersOfType(module, type);
}

/** The members of all parts of an intersection or a union. Empty for a type that is not an object. */
export function membersOfType(module: Module, type: TSType | undefined): readonly Member[] {
  if (type?.type === "TSParenthesizedType") return membersOfType(module, type.typeAnnotation);
  if (type?.type === "TSTypeLiteral") return membersIn(module, "", type.members);
  if (type?.type === "TSIntersectionType" || type?.type === "TSUnionType")
    return distinct(type.types.flatMap((part) => membersOfType(module, part)));
  if (type?.type !== "TSTypeReference") return [];
  return membersOfReference(module, textOf(module, type.typeName), type.typeArguments?.params ?? []);
}

/** Evaluates TypeScript's utility types, and those of `src/client/released.ts`. */
function membersOfReference(module: Module, name: string, [of, keys]: readonly TSType[]): readonly Member[] {
  const all = (): readonly Member[] => membersOfType(module, of);
  const isNamed = (member: Member): boolean =>
    keys?.type === "TSTypeOperator"
      ? membersOfType(module, keys.typeAnnotation).some((one) => one.name === member.name)
      : keys !== undefined && textOf(module, keys).includes(`"${member.name}"`);
  if (name === "Pick") return all().filter(isNamed);
  if (name === "Omit") return all().filter((one) => !isNamed(one));
  if (["Partial", "Options", "Released"].includes(name))
    return all().map((one) => ({ ...one, isOptional: one.isOptional || !isNamed(one) }));
  const declaration = lookUp(module, name);
  return declaration === undefined ? [] : membersOf(declaration);
}
