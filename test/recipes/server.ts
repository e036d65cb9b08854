/** Starts one Synod for all recipes, and names it in `SYNOD_URL`. Vitest's global setup. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { launch } from "../released/launch.ts";

export async function setup(): Promise<() => Promise<void>> {
  // The server would ask for the token of a deployment of the developer.
  delete process.env["SYNOD_TOKEN"];
  delete process.env["SYNOD_TOKEN_NEXT"];
  const directory = mkdtempSync(join(tmpdir(), "synod-recipes-"));
  const server = await launch(join(import.meta.dirname, "../.."), directory);
  process.env["SYNOD_URL"] = server.url;
  return async () => {
    await server.stop();
    rmSync(directory, { recursive: true, force: true });
  };
}
