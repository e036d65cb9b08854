/** Starts one Synod for all recipes, and names it in `SYNOD_URL`. Vitest's global setup. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { launch } from "../../releases/recorded/launch.ts";
import { leaveDeveloperSettings } from "../../support/developer-settings.ts";

export async function setup(): Promise<() => Promise<void>> {
  leaveDeveloperSettings();
  const directory = mkdtempSync(join(tmpdir(), "synod-recipes-"));
  const server = await launch(join(import.meta.dirname, "../../.."), directory);
  process.env["SYNOD_URL"] = server.url;
  return async () => {
    await server.stop();
    rmSync(directory, { recursive: true, force: true });
  };
}
