/** `npm run suite -- dry-run` applies this check to the Worker and to the template. Here it must show that it can fail. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { snapshotFault } from "../../../scripts/package/startup-snapshot.ts";
import { compatibilityDate } from "../../../src/launcher/bundle.ts";

function faultOf(topLevel: string): string | null {
  const directory = mkdtempSync(join(tmpdir(), "synod-worker-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const bundle = join(directory, "worker.js");
  writeFileSync(bundle, `${topLevel}\nexport default { fetch: () => new Response(String(kept)) };`);
  return snapshotFault({ bundle, date: compatibilityDate(), flags: [] });
}

it("a Worker that keeps plain data qualifies for startup snapshots", () =>
  expect(faultOf("const kept = new Map([[1, 2]]);")).toBeNull());

it.each([
  ["const kept = new ReadableStream();", "ReadableStream"],
  ["const kept = (function* () { yield 1; })(); kept.next();", "suspended"],
  ["const kept = new WebAssembly.Memory({ initial: 1 });", "WebAssembly"],
])("a Worker with `%s` does not qualify, and the fault names the cause", (topLevel, cause) =>
  expect(faultOf(topLevel)).toContain(cause),
);
