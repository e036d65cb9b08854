/** The cases of `npm run bench -- readers`, with a budget and crowds of their real size. All times are virtual. */
import { expect, it } from "vitest";
import * as cases from "../../../bench/readers/cases.ts";
import { fast, followEvents, slow, stalled } from "../../../bench/readers/clients.ts";
import { Site } from "../../../bench/readers/site.ts";
import { limits } from "../../../src/support/limits.ts";

/** More watchers than the streams have room for. */
const watchers = 70;
const untroubled = { refusals: 0, cutOff: 0 };

it("[L45] slow watchers leave room for large puts", async () => {
  const site = new Site();
  expect(await site.run(async () => cases.putsBeside(site, watchers))).toBeLessThan(1_000);
  expect(site.observed).toEqual({ ...untroubled, connections: 80 });
  expect(site.others.refusals).toBeGreaterThan(0);
});

it.for(["synod", "etcd"] as const)("[L45] slow watchers do not delay a fast one of %s's API", async (api) => {
  const site = new Site();
  expect(await site.run(async () => cases.watcherBeside(site, { watchers, pace: slow, api, kB: 200 }))).toBeLessThan(
    500,
  );
  expect(site.observed).toEqual({ ...untroubled, connections: 1 });
});

it.for(["synod", "etcd"] as const)(
  "[L45] stalled watchers of %s's API leave room for a new large change",
  async (api) => {
    const site = new Site();
    const beside = { watchers: 40, pace: stalled, api, kB: 600 };
    expect(await site.run(async () => cases.watcherBeside(site, beside))).toBeLessThan(500);
    expect(site.observed).toEqual({ ...untroubled, connections: 1 });
  },
);

it("[L45] a refused watcher of the library pauses, and gets the room of stalled ones", async () => {
  const site = new Site();
  const delayMs = await site.run(async () => {
    await cases.startCrowd(site, 40, stalled);
    return cases.catchUp(site, 1, 20);
  });
  expect(delayMs).toBeLessThan(2 * limits.memory.readerStallMs);
  expect(site.observed.refusals).toBeGreaterThan(0);
  expect(site.observed.refusals).toBeLessThanOrEqual((delayMs ?? 0) / 1000);
});

it("[L45] a follower of a small service is served while the streams have no room", async () => {
  const site = new Site();
  await site.run(async () => {
    await cases.register(site, 10);
    await cases.startCrowd(site, 1, stalled);
    site.budget.gateway.hold("decodedBodies", limits.memory.isolateBufferBytes);
    await followEvents(site, { tally: site.observed, pace: fast }, "/services/web/events", (text) =>
      /ready|error/.test(text),
    );
  });
  expect(site.observed).toEqual({ ...untroubled, connections: 1 });
});

/** With it, the state of 100 instances has 1 MB. */
const meta = Object.fromEntries(Array.from({ length: 20 }, (_, index) => [`name-${index}`, "x".repeat(500)]));

it("[L45] followers of a service that connect at once are all served", async () => {
  const site = new Site();
  await site.run(async () => cases.register(site, 100, meta));
  expect(await site.run(async () => cases.followAtOnce(site, 100))).toBeLessThan(1_000);
  expect(site.observed).toEqual({ ...untroubled, connections: 100 });
});

it("[L45] followers of a service are refused while stalled ones fill the room", async () => {
  const site = new Site();
  await site.run(async () => {
    await cases.register(site, 100, meta);
    for (let count = 0; count < watchers; count += 1) {
      site.background(followEvents(site, { tally: site.others, pace: stalled }, "/services/web/events"));
      await site.sleep(50);
    }
  });
  expect(site.others.refusals).toBeGreaterThan(0);
  expect(site.budget.bytes).toBeLessThan(limits.memory.isolateBufferBytes);
});

it.for([
  ["consumers that pause within a large change", cases.pausingConsumers],
  ["a download that pauses beside slow watchers", cases.pausingDownload],
  ["a busy pipeline beside slow watchers", cases.busyPipeline],
] as const)("[L45] Synod neither refuses nor cuts off %s", async ([, run]) => {
  const site = new Site();
  expect(await site.run(run)).not.toBeNull();
  expect(site.observed).toMatchObject(untroubled);
});
