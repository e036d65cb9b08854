/** The lock on a data directory. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { Keeper } from "../../../src/launcher/keeper-client.ts";

it("a keeper gets no lock while another one holds it", async () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-lock-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "lock");

  const first = await Keeper.lock(file, "data");
  await expect(Keeper.lock(file, "data")).rejects.toThrow(/another Synod is running on data.*--data DIR/);
  await first.release();
  await (await Keeper.lock(file, "data")).release();
});
