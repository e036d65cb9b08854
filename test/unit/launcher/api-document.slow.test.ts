/** Each bundle of the Worker gets the OpenAPI document of its own sources. */
import { cpSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { bundleWorker } from "../../../src/launcher/bundle.ts";

const repository = resolve(import.meta.dirname, "../../..");

it("builds the document of a fresh checkout, and again only after a change", async () => {
  const root = mkdtempSync(join(tmpdir(), "synod-checkout-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const path of ["package.json", "scripts/api", "src", "workers"])
    cpSync(join(repository, path), join(root, path), { recursive: true, filter: (one) => !one.endsWith(".js") });
  symlinkSync(join(repository, "node_modules"), join(root, "node_modules"));
  const entry = join(root, "workers/features/openapi/routes/entry.js");
  writeFileSync(entry, 'export * from "./document.js";');
  const build = async (): Promise<string> => {
    await bundleWorker(entry, join(root, "bundle.js"));
    return readFileSync(join(root, "bundle.js"), "utf8");
  };
  expect(await build()).toContain("getOpenApi");

  const route = join(entry, "../route.ts");
  writeFileSync(route, readFileSync(route, "utf8").replace("getOpenApi", "changedId"));
  expect(await build()).toContain("changedId");

  // Keeping a new document would replace the file.
  const keptFile = (): number => statSync(join(root, ".cache/builds/api-document")).ino;
  const kept = keptFile();
  rmSync(join(entry, "../document.js"));
  expect(await build()).toContain("changedId");
  expect(keptFile()).toBe(kept);

  rmSync(join(root, "node_modules"));
  await expect(build()).rejects.toThrow("Cannot find package");
});
