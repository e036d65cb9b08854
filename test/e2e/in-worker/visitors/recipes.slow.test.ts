/** The manual's recipes for Workers, through the real times that they name. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { leaderOf, regions, startCandidates, useRecipeSite } from "./recipe-site.ts";

const running = useRecipeSite();

it("[G74] flags: a new isolate has the default in an outage, and a warm one its last values", async () => {
  const { site, synod } = running();
  const setRegions = async (action: string): Promise<void> => {
    for (const region of regions) await site.visit(`/${action}/${region}`);
  };
  const theme = async (): Promise<unknown> => site.visit("/theme");

  await setRegions("hang");
  expect(await theme()).toEqual({ dark: false });
  await setRegions("resume");
  await expect.poll(theme, { timeout: 30_000 }).toEqual({ dark: true });

  await synod.put("flags/dark", "false");
  await setRegions("hang");
  await sleep(31_000);
  expect(await Promise.all(Array.from({ length: 20 }, theme))).toEqual(Array(20).fill({ dark: true }));
  await setRegions("resume");
  await expect.poll(theme, { timeout: 60_000, interval: 500 }).toEqual({ dark: false });
}, 180_000);

it("leader: one object keeps its seat between its alarms, and after its restart the alarms alone elect another", async () => {
  const { site, synod } = running();
  await startCandidates(site);
  await expect.poll(async () => synod.get("poller/last"), { timeout: 30_000 }).not.toBeNull();
  const before = await synod.electionInfo("poller");

  // Without a request, the runtime evicts idle objects in this time. The seat needs renewals to outlast it.
  await synod.delete("poller/last");
  await sleep(40_000);
  expect((await synod.electionInfo("poller")).leader?.token).toBe(before.leader?.token);
  expect((await synod.get("poller/last"))?.text()).toBe(before.leader?.text());

  await site.visit(`/candidate/${before.leader?.text()}/crash`);
  await synod.delete("poller/last");
  await expect.poll(async () => synod.get("poller/last"), { timeout: 120_000, interval: 500 }).not.toBeNull();
  expect((await synod.get("poller/last"))?.text()).toBe(await leaderOf(synod));
  expect(regions).toContain(await leaderOf(synod));
  expect((await synod.electionInfo("poller")).leader?.token).toBeGreaterThan(before.leader?.token ?? Infinity);
}, 240_000);
