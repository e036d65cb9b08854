/** The generators of the reference, on input that the present sources do not have. */
import { expect, it } from "vitest";
import type { ApiDocument } from "../../../scripts/api/document.ts";
import { permissionsTable } from "../../../scripts/api/permission-tables.ts";
import { withTables } from "../../../scripts/api/tables.ts";

it("names a route whose permission has no phrase", () => {
  const permission = { scope: "path", rights: ["jobs:read"] };
  const document = { paths: { "/colours/{colour}": { get: { "x-permission": permission } } } };
  expect(() => permissionsTable(document as unknown as ApiDocument, [])).toThrow(
    "no phrase for jobs:read in GET /colours/{colour}",
  );
});

it("links to a shared requirement only from a route that has all of it", () => {
  const needing = (...rights: readonly string[]): object => ({ post: { "x-permission": { scope: "body", rights } } });
  const document = { paths: { "/both": needing("keys:read", "keys:write"), "/write": needing("keys:write") } };
  expect(permissionsTable(document as unknown as ApiDocument, ["native"]).slice(1)).toEqual([
    ["`POST /both`", "`keys:write` or `keys:read`, or both, [depending on the operations](#shared-requirements)"],
    ["`POST /write`", "`keys:write` on each key or range that an operation changes"],
  ]);
});

it("lists the required and the optional fields of each kind, without the common fields", () => {
  const circle = { properties: { kind: { const: "circle" }, id: {}, radius: {}, arc: {} }, required: ["radius"] };
  const dot = { properties: { kind: { const: "dot" }, id: {} } };
  const document = { components: { schemas: { Shape: { oneOf: [circle, dot] } } } };
  expect(withTables(document as unknown as ApiDocument, "<!-- generated: kinds Shape -->\n")).toContain(
    "| `circle` | `radius` | `arc` |\n| `dot` | none | none |\n",
  );
});
