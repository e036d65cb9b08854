/** `synod export` while a majority is empty, and the only region with the data is silent. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { invoke } from "../../../../../src/cli/command.ts";
import { exportKeys } from "../../../../../src/cli/transfer/export.ts";
import { initialized } from "./deployment.ts";

it("[F7] synod export fails, and the earlier file stays", async () => {
  const { deployment } = await initialized();
  for (const region of ["wnam", "enam"]) deployment.wipe(region);
  deployment.down.add("weur");
  const gateway = deployment.gateway("wnam");
  const directory = mkdtempSync(join(tmpdir(), "synod-export-"));
  const file = join(directory, "keys.jsonl");
  writeFileSync(file, "earlier");
  vi.stubGlobal("fetch", async (url: string): Promise<Response> => {
    const { text, status, headers } = await gateway.send(`GET ${url.replace("http://synod.test", "")}`);
    return new Response(text, { status, headers });
  });
  onTestFinished(() => {
    vi.unstubAllGlobals();
    rmSync(directory, { recursive: true });
  });
  const exporting = async (timeout: string): Promise<number> =>
    invoke(exportKeys, ["--output", file, "--url", "http://synod.test", "--timeout", timeout]);

  await expect(exporting("1")).rejects.toMatchObject({ exitCode: 3 });
  expect([readdirSync(directory), readFileSync(file, "utf8")]).toEqual([["keys.jsonl"], "earlier"]);

  // All regions confirm that the namespace is unused.
  deployment.down.clear();
  deployment.wipe("weur");
  expect(await exporting("600")).toBe(0);
  expect(readFileSync(file, "utf8")).toBe("\n");
});
