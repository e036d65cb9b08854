/** The generator of docs/reference/library.md, on changed copies of the library's modules. */
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";
import { libraryPage } from "../../../scripts/api/library/page.ts";

const root = resolve(import.meta.dirname, "../../..");
const path = "src/client/synod.ts";
const source = readFileSync(join(root, path), "utf8");

const pageWith = (after: string, added: string): string =>
  libraryPage(root, { [path]: source.replace(after, `${after}\n${added}`) });

it("shows an option with its type, default and meaning", () => {
  const added = '/** The colour. Default: `"red"`. */\nreadonly colour?: "red" | "blue" | undefined;';
  expect(pageWith("interface SynodOptions {", added)).toContain(
    '| `colour` | `"red" \\| "blue"` | `"red"` | The colour. |',
  );
});

it("describes a shared option once, and links to it from the other methods", () => {
  const page = libraryPage(root, {});
  expect(page.match(/^\| `once` \|/gm)).toHaveLength(1);
  expect(page).toContain("[`once`](#synodput)");
});

it("prints a long description once, and links to it from the other entries", () => {
  const page = libraryPage(root, {});
  expect(page.match(/True once your loop has handled all changes/g)).toHaveLength(1);
  expect(page).toContain("| `caughtUp` | `boolean` | See [`Watch`](#watch). |");
});

it("leaves the objects of the HTTP API to OpenAPI, but lists the states of a job", () => {
  const page = libraryPage(root, {});
  expect(page).toContain("[`LeaseJson`](#types-of-the-http-api)");
  expect(page).not.toContain("### `LeaseJson`");
  expect(page).toContain("### `JobStateJson`");
});

it("names the place of an option without a comment", () => {
  expect(() => pageWith("interface SynodOptions {", "readonly colour?: string;")).toThrow(
    /synod\.ts:\d+: colour is public, and needs a comment/,
  );
});

it("names a method of the client that is in no section", () => {
  expect(() => pageWith("readonly #once: Once;", "/** Paints. */\npaint(): void {}")).toThrow(
    /synod\.ts:\d+: add synod\.paint to/,
  );
});

it("does not use a changed copy for the next page", () => {
  expect(pageWith("interface SynodOptions {", "/** The colour. */\nreadonly colour?: string;")).toContain("`colour`");
  expect(libraryPage(root, {})).not.toContain("`colour`");
});
