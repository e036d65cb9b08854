/** The generator of the pages in docs/reference/library, on changed copies of the library's modules. */
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";
import { libraryPages } from "../../../scripts/api/library/pages.ts";

const root = resolve(import.meta.dirname, "../../..");
const path = "src/client/synod.ts";
const source = readFileSync(join(root, path), "utf8");

const allText = (changed: Readonly<Record<string, string>>): string =>
  [...libraryPages(root, changed).values()].join("\n");

const textWith = (after: string, added: string): string =>
  allText({ [path]: source.replace(after, `${after}\n${added}`) });

it("shows an option with its type, default and meaning", () => {
  const added = '/** The colour. Default: `"red"`. */\nreadonly colour?: "red" | "blue" | undefined;';
  expect(textWith("interface SynodOptions {", added)).toContain(
    '| `colour` | `"red" \\| "blue"` | `"red"` | The colour. |',
  );
});

it("describes a shared option once, and links to it from the other methods", () => {
  const text = allText({});
  expect(text.match(/^\| `once` \|/gm)).toHaveLength(1);
  expect(text).toContain("[`once`](#synodput)");
  expect(text).toContain("[`once`](keys.md#synodput)");
});

it("prints a long description once, and links to it from the other entries", () => {
  const text = allText({});
  expect(text.match(/True once your loop has handled all changes/g)).toHaveLength(1);
  expect(text).toContain("| `caughtUp` | `boolean` | See [`Watch`](#watch). |");
});

it("leaves the objects of the HTTP API to OpenAPI, but lists the states of a job", () => {
  const text = allText({});
  expect(text).toContain("[`LeaseJson`](../library.md#types-of-the-http-api)");
  expect(text).not.toContain("## `LeaseJson`");
  expect(text).toContain("## `JobStateJson`");
});

it("names each method, type and option in the row of its page", () => {
  const row = /^\| \[Locks and elections\]\(library\/locks\.md\).*$/m.exec(allText({}))?.[0];
  expect(row).toContain("[`synod.lock`](library/locks.md#synodlock)");
  expect(row).toContain("[`LockInfo`](library/locks.md#lockinfo)");
  expect(row).toContain("`ttl`");
});

it("names the place of an option without a comment", () => {
  expect(() => textWith("interface SynodOptions {", "readonly colour?: string;")).toThrow(
    /synod\.ts:\d+: colour is public, and needs a comment/,
  );
});

it("names a method of the client that is in no section", () => {
  expect(() => textWith("readonly #once: Once;", "/** Paints. */\npaint(): void {}")).toThrow(
    /synod\.ts:\d+: add synod\.paint to/,
  );
});

it("does not use a changed copy for the next page", () => {
  expect(textWith("interface SynodOptions {", "/** The colour. */\nreadonly colour?: string;")).toContain("`colour`");
  expect(allText({})).not.toContain("`colour`");
});
