/** The figures of the overview. `cluster.ts` tests it with failing regions. */
import { execFile } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { expect } from "vitest";
import type { ClocksJson, StatusJson } from "../../../src/client/json-types.ts";
import { startStrict } from "../../support/strict/launcher.ts";
import { addDead } from "./dead-jobs.ts";
import { createFixture, it, undoAfterTest } from "./fixture.ts";

const command = resolve(import.meta.dirname, "../../../src/cli/main.ts");

it("shows the leader, the revision, the storage and the last backup", async () => {
  const { url, namespace, synod, page, show, sees, ask } = await createFixture();
  await show("");
  await sees(/LeaderResting.*Regions3 of 3.*Last backupNone/);
  await ask("PUT", "/quota", { bytes: 500_000_000 });
  await synod.put("a", "1");
  using folder = mkdtempDisposableSync(join(tmpdir(), "synod-console-"));
  await promisify(execFile)(process.execPath, [
    command,
    "backup",
    join(folder.path, "backup"),
    "--url",
    url,
    "--namespace",
    namespace,
  ]);
  const { revision } = await synod.put("a", "2");
  const { backup } = await ask<StatusJson>("GET", "/status");
  const time = new Date(backup?.last?.time ?? NaN).toISOString().slice(0, 19).replace("T", " ");
  await sees(new RegExp(`Revision${revision} .*Storage[\\d.]+ kB Of 500 MB allowedLast backup\\d.* ago ${time} UTC`));
  // A leader rests after a pause, so the test keeps writing.
  const showsLeader = async (): Promise<boolean> => {
    await synod.put("a", "3");
    const { leader } = await ask<StatusJson>("GET", "/status");
    return (await page.locator(".tiles dd").first().textContent()) === `${leader} Orders all writes`;
  };
  await expect.poll(showsLeader, { interval: 500 }).toBe(true);
});

it("draws each clock as its interval", async () => {
  const { page, show, rows, ask } = await createFixture();
  // Real figures vary, so the test of the drawing sets them.
  const real = await ask<ClocksJson>("GET", "/time/regions");
  const regions = real.regions.map((clock, at) => ({
    ...clock,
    offset_ms: [0, -10, 70][at],
    error_bound_ms: 5,
    truechimer: at < 2,
  }));
  const json = { ...real, regions, root_dispersion_ms: 15, agreed: { low_ms: -20, high_ms: 10 } };
  await page.route("**/time/regions", async (route) => route.fulfill({ json }));
  await show("");
  expect(await page.locator(".axis").textContent()).toMatch(/−100 ms.*\+100 ms/);
  const spans = await rows
    .locator("rect")
    .evaluateAll((all) => all.map((one) => `${one.getAttribute("x")} ${one.getAttribute("width")}`));
  expect(spans).toEqual(["40% 15%", "40% 20%", "40% 15%", "35% 20%", "40% 15%", "75% 20%"]);
  expect(await rows.last().textContent()).toBe("weurWrong70 ms± 20 ms");
});

it("names a region whose clock is wrong, and turns red when the server stops", async () => {
  const server = await startStrict({ switches: { clockOffsetMs: { weur: 60_000 } } });
  let stopped: Promise<void> | undefined;
  const stop = async (): Promise<void> => (stopped ??= server.stop());
  undoAfterTest(stop);
  const { page, show, sees, rows, ask, button } = await createFixture({}, server.url);
  await show("");
  await rows.filter({ hasText: /^weurWrong/ }).waitFor();
  await sees(/1 item needs attention.*The clock in weur is (59|60)\.\d s ahead.*synod time --regions/s);
  // On a busy machine, an object can miss one request for its status, which changes the warnings.
  await expect
    .poll(async () => ask("GET", "/status"))
    .toMatchObject({
      warningDetails: [{ kind: "wrong-clock", region: "weur", severity: "warning", stopsWrites: false }],
    });

  await server.set({ clockOffsetMs: {} });
  await button("Refresh").click();
  await page.locator(".summary.good").waitFor();
  await stop();
  await page.locator(".state", { hasText: "Not updating" }).waitFor();
  expect(await page.locator(".summary.bad").innerText()).toBe("The status of Synod cannot be read");
  expect(await page.locator(".regions .good").count()).toBe(0);
});

it("leads with a full quota, before a dead job", async () => {
  const fixture = await createFixture();
  const { synod, page, show, ask } = fixture;
  await addDead(fixture, "mail", 1, () => "no such address");
  await synod.put("large", "x".repeat(1_000_000));
  await ask("PUT", "/quota", { bytes: 1_000_000 });
  await show("");
  await page.locator(".summary.bad", { hasText: "writes can fail" }).waitFor();
  const items = page.locator(".attention li.bad");
  await items.last().filter({ hasText: "Dead jobs: mail" }).waitFor();
  expect(await items.first().innerText()).toMatch(/writes that add data are refused.*synod quota --namespace/s);
});
