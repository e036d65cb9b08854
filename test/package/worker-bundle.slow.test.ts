/** The module that the runtime loads at each start of the Worker. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { expect, it, onTestFinished } from "vitest";
import { bundleWorkerModule } from "../../scripts/package/bundles.ts";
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

it("has neither the library nor the plain OpenAPI document in a Worker without handlers", async () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-bundle-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  await bundleWorkerModule(join(directory, "worker.js"));
  const stdin = { contents: 'export { Acceptor, default, Replica } from "./worker.js";', resolveDir: directory };
  const { outputFiles } = await build({ stdin, bundle: true, format: "esm", external: ["cloudflare:*"], write: false });
  const text = outputFiles[0]?.text ?? "";
  expect(["gateway", "var Synod = ", "x-events"].map((part) => text.includes(part))).toEqual([true, false, false]);
});
