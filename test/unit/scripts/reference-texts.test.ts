/** The generators of the reference, on input that the present sources do not have. */
import { expect, it } from "vitest";
import type { ApiDocument } from "../../../scripts/api/document.ts";
import { noteText, tagText } from "../../../scripts/api/library/text.ts";
import { permissionsTable } from "../../../scripts/api/permission-tables.ts";

it("names a route whose permission has no phrase", () => {
  const permission = { scope: "path", rights: ["jobs:read"] };
  const document = { paths: { "/colours/{colour}": { get: { "x-permission": permission } } } };
  expect(() => permissionsTable(document as unknown as ApiDocument, [])).toThrow(
    "no phrase for jobs:read in GET /colours/{colour}",
  );
});

it.each([
  ["returns The time.", "- **Returns** the time."],
  ["returns Synod's time.", "- **Returns** Synod's time."],
  ["returns JSON text.", "- **Returns** JSON text."],
])("keeps a capital letter only in a name: %s", (tag, text) => {
  expect(tagText(tag)).toBe(text);
});

it("turns the tags of a comment into words", () => {
  expect(noteText("Paints. @param colour a name.\n@returns The area. @throws {Error} if it rains.")).toBe(
    "// Paints. `colour`: a name. Returns the area. Throws if it rains.",
  );
});
