/** The module that the runtime loads at each start of the Worker. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { bundleWorker, gatewayEntry } from "../../src/launcher/bundle.ts";

// esbuild escapes strings and names, but not regular expressions. Write `\u00b5` there.
it("is ASCII, because one other character makes V8 hold the whole source at two bytes a character", async () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-bundle-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "gateway.js");
  await bundleWorker(gatewayEntry, file);
  const lines = readFileSync(file, "utf8").split("\n");
  expect(lines.filter((line) => /\P{ASCII}/u.test(line))).toEqual([]);
});
