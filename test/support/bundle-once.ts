/**
 * Vitest's global setup. Creates the folder in which the tests with processes share their builds, because they start
 * hundreds of servers and commands. Each run has a new folder, so no build is stale. The first test that needs a build makes it.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export function setup(): () => void {
  const directory = mkdtempSync(join(tmpdir(), "synod-builds-"));
  writeFileSync(join(directory, "package.json"), '{ "type": "module" }');
  process.env["SYNOD_TEST_BUILDS"] = directory;
  return () => rmSync(directory, { recursive: true, force: true });
}
