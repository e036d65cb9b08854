/** The lock on a data directory. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { Keeper } from "../../../src/launcher/keeper-client.ts";

it("a keeper gets no lock while another one holds it, but waits a moment for it", async () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-lock-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "lock");

  const first = await Keeper.lock(file, "data");
  await expect(Keeper.lock(file, "data")).rejects.toThrow(/another Synod is running on data.*--data DIR/);

  // After a launcher has ended, its keeper may hold the lock a moment longer.
  const second = Keeper.lock(file, "data");
  await sleep(500);
  await first.release();
  await (await second).release();
});
