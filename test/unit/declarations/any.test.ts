/** No exported member has the type `any`, with which the compiler would check nothing. */
import { SymbolFlags, TypeFlags, type Checker, type Type } from "typescript/sync";
import { expect, it } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import { isForeign, isPublic, modules, withExports, type Export } from "./exports.ts";

type Part = readonly [step: string, type: Type];

/** The types that a program meets through this one. */
function partsOf(type: Type, checker: Checker): readonly Part[] {
  if (type.isUnionType() || type.isIntersectionType()) return type.getTypes().map((one) => ["", one]);
  if (!type.isObjectType()) return [];

  const symbol = type.getSymbol();
  const isOfPlatform = checker.isTupleType(type) || (symbol !== undefined && isForeign(symbol) && !type.isMappedType());
  if (isOfPlatform) {
    // The third argument of a generator is what `next` takes, which is `any` by the platform's default.
    return type.isTypeReference()
      ? checker
          .getTypeArguments(type)
          .slice(0, 2)
          .map((one) => ["<>", one])
      : [];
  }

  const members = type.getProperties().filter((one) => !(one.flags & SymbolFlags.Prototype) && isPublic(one, checker));
  return [
    ...members.map((one): Part => [`.${one.name}`, checker.getTypeOfSymbol(one)]),
    ...type.getIndexInfos().map(({ valueType }): Part => ["[]", valueType]),
    ...[...type.getCallSignatures(), ...type.getConstructSignatures()].flatMap((signature): readonly Part[] => [
      ...signature.getParameters().map((one): Part => [`(${one.name})`, checker.getTypeOfSymbol(one)]),
      ["()", checker.getReturnTypeOfSignature(signature)],
    ]),
  ];
}

/** @returns the shortest path to each `any`. */
function pathsToAny(exports: readonly Export[], checker: Checker): readonly string[] {
  const open = exports.flatMap(({ name, symbol }): readonly Part[] => [
    ...(symbol.flags & SymbolFlags.Type ? [[name, checker.getDeclaredTypeOfSymbol(symbol)] as const] : []),
    ...(symbol.flags & SymbolFlags.Value ? [[name, checker.getTypeOfSymbol(symbol)] as const] : []),
  ]);
  const seen = new Set<number>();
  const found: string[] = [];
  for (const [path, type] of open) {
    if (type.flags & TypeFlags.Any) found.push(path);
    else if (!seen.has(type.id)) {
      seen.add(type.id);
      for (const [step, part] of partsOf(type, checker)) open.push([path + step, part]);
    }
  }
  return found.sort();
}

it("covers each module of the package", () => {
  const named = Object.keys(manifest.exports).map((path) => path.replace(".", "synod"));
  expect([...Object.keys(modules), "synod/jobs", "synod/package.json"].sort()).toEqual(named.sort());
});

it("only a job handler without annotations meets `any`", () => {
  expect(withExports(Object.values(modules), pathsToAny)).toEqual(
    [
      // The compiler does not compare a result with `any`, so a handler may use a client of the handlers' own type.
      ...["JobHandler()", "JobHandlers[]()", "QueueHandler.handler()", "jobs(handlers)[]()", "serve(handlers)[]()"],
      // A handler that does not say which data it expects may read any field, as in plain JavaScript.
      "JobHandlers[](job).data",
    ].sort(),
  );
});

it("finds `any` in fields, parameters, results and type arguments", () => {
  expect(withExports(["test/unit/declarations/untyped.ts"], pathsToAny)).toEqual([
    "Untyped.field",
    "Untyped.method()<>",
    "Untyped.method(options).nested[]",
  ]);
});
