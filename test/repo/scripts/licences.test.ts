/** The file `LICENCES.txt` of the package. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import { licencesIn } from "../../../scripts/package/bundles.ts";

function headingsFor(...paths: readonly string[]): readonly string[] {
  const bundles = paths.map((path) => ({ inputs: { [path]: { bytes: 1, imports: [] } }, outputs: {} }));
  return licencesIn(bundles).match(/^.+\nVersion .+$/gm) ?? [];
}

it("names each bundled library once, with its version", () => {
  const { hono, preact } = manifest.devDependencies;
  const paths = ["node_modules/preact/hooks/a.js", "src/a.ts", "node_modules/hono/a.js", "node_modules/hono/b.js"];
  expect(headingsFor(...paths)).toEqual([`hono\nVersion ${hono}`, `preact\nVersion ${preact}`]);
});

it("names a library that is installed inside another", () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-licences-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const folder = join(directory, "node_modules/outer/node_modules/@scope/inner");
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "package.json"), JSON.stringify({ name: "@scope/inner", version: "1.2.3" }));
  writeFileSync(join(folder, "LICENSE"), "MIT");
  expect(headingsFor(join(folder, "index.js"))).toEqual(["@scope/inner\nVersion 1.2.3"]);
});
