/** The suites reuse a packed package while this hash stays the same. */
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { hashOfInputs } from "../../../scripts/package/pack.ts";

const checkout = mkdtempSync(join(tmpdir(), "synod-inputs-"));
afterAll(() => rmSync(checkout, { recursive: true }));

function hashAfterWriting(path: string, text: string): string {
  mkdirSync(dirname(join(checkout, path)), { recursive: true });
  writeFileSync(join(checkout, path), text);
  return hashOfInputs(checkout);
}

it.each([
  "package.json",
  "src/client/index.ts",
  "docs/guides/jobs.md",
  "examples/worker/test/app.test.ts",
  "new-folder/module.ts",
  "node_modules/.package-lock.json",
])("the package is built again after a change of %s", (path) => {
  expect(hashAfterWriting(path, "one")).not.toBe(hashAfterWriting(path, "two"));
});

it("the package is built again after a file is renamed", () => {
  const before = hashAfterWriting("docs/a.md", "text");
  renameSync(join(checkout, "docs/a.md"), join(checkout, "docs/b.md"));
  expect(hashOfInputs(checkout)).not.toBe(before);
});

it.each([
  "test/unit/a.test.ts",
  "dist/index.js",
  "workers/console/files.js",
  "node_modules/.cache/packed/report.json",
  "examples/worker/.wrangler/state",
  "examples/python/__pycache__/synod.pyc",
])("the package is kept after a change of %s", (path) => {
  expect(hashAfterWriting(path, "one")).toBe(hashAfterWriting(path, "two"));
});
