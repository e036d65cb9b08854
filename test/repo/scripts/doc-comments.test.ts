/** The removal of doc comments from the modules for Workers. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { bundleWorkerModule } from "../../../scripts/package/bundles.ts";

it("removes a doc comment, but keeps a line comment, and text that looks like a doc comment", async () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-bundle-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [entry, outfile] = [join(directory, "entry.js"), join(directory, "module.js")];
  // The emoji would shift the removal if the parser counted bytes or code points.
  const lineComment = "  // A line comment, with \u{1f600}.\n";
  const field = "  text = `\n/** In a template. */\n`;\n";
  writeFileSync(entry, `export class Example {\n${lineComment}  /** A doc comment. */\n${field}}`);

  await bundleWorkerModule(outfile, entry);
  expect(readFileSync(outfile, "utf8")).toContain(lineComment + field);
});
