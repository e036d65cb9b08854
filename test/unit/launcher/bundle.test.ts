/** The tests of one run share bundles. A shared bundle of a file that a test changes would be stale. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { bundleWorker } from "../../../src/launcher/bundle.ts";

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "synod-bundle-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

it.each([
  ["outside", "second"],
  ["inside", "first"],
])("a changed Worker %s the folder of shared builds is bundled with its %s text", async (place, expected) => {
  const [builds, own] = [temporaryFolder(), temporaryFolder()];
  vi.stubEnv("SYNOD_TEST_BUILDS", builds);
  onTestFinished(() => void vi.unstubAllEnvs());

  const [entry, outfile] = [join(place === "inside" ? builds : own, "worker.js"), join(own, "bundle.js")];
  for (const text of ["first", "second"]) {
    writeFileSync(entry, `export default "${text}";`);
    await bundleWorker(entry, outfile);
  }
  expect(readFileSync(outfile, "utf8")).toContain(`"${expected}"`);
});
