/** Bundles the Worker once for all tests with processes, which start more than fifty servers. Vitest's global setup. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bundleWorker, gatewayEntry } from "../../src/launcher/bundle.ts";

export async function setup(): Promise<() => void> {
  const directory = mkdtempSync(join(tmpdir(), "synod-bundle-"));
  const bundle = join(directory, "gateway.js");
  await bundleWorker(gatewayEntry, bundle);
  process.env["SYNOD_BUNDLED_WORKER"] = bundle;
  return () => rmSync(directory, { recursive: true });
}
