/** The buffers of several replicas that share the memory of one isolate. */
import { expect, it, onTestFinished, vi } from "vitest";
import { ServiceCache, type ServiceSnapshot } from "../../../src/services/cache.ts";
import type { ServiceName } from "../../../src/services/model.ts";
import { commandKey, PendingCommands } from "../../../src/replica/writes/pending-commands.ts";
import { SnapshotServer } from "../../../src/replica/sync/snapshot-server.ts";
import { Step } from "../../../src/replica/step.ts";
import { instant, logTime, requestId } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { KiB, MiB } from "../../../src/support/limits/sizes.ts";
import { MemoryBudget } from "../../../src/support/memory/memory-budget.ts";
import { seededRandom } from "../../../src/support/random.ts";
import { ObjectTimers } from "../../../workers/adapters/timers.ts";
import { Unanswered } from "../../../workers/adapters/unanswered.ts";
import { lower } from "../../support/lower-limits.ts";
import { Driver, put } from "../../support/store/driver.ts";

const now = instant(1_800_000_000_000);

it("the queues of many replicas share one limit, and each accepts some commands", () => {
  const budget = new MemoryBudget(4 * MiB);
  const command = { encoded: "x".repeat(64 * KiB), semantics: 1 };
  const queues = Array.from({ length: 5 }, (_, n) => new PendingCommands(budget.share(`replica-${n}`, now)));
  for (const queue of queues) {
    for (let n = 0; n < 100; n += 1)
      queue.addClient(commandKey({ id: requestId(`c${n}`), deadline: logTime(now) }), command, now, null);
  }
  expect(queues.map(({ size }) => size)).toEqual([65, 5, 5, 5, 5]);
  for (const queue of queues) queue.failAll(new Step(now, now), "no-quorum", "");
  expect(budget.bytes).toBe(0);
});

it.each([1, -1])("an evicted replica loses its share, and an idle one gets it back (direction of time: %i)", (sign) => {
  const budget = new MemoryBudget(MiB);
  const [silent, busy] = [budget.share("silent", now), budget.share("busy", now)];
  for (const share of [silent, busy]) share.hold("commands", MiB);
  busy.renew(now + sign * limits.memory.memoryShareMs);
  expect(busy.isExceeded("commands")).toBe(true);
  const later = now + sign * 2 * limits.memory.memoryShareMs;
  busy.renew(later);
  expect(busy.isExceeded("commands")).toBe(false);
  silent.renew(later);
  expect(budget.bytes).toBe(2 * MiB);
});

it("a restarted replica replaces its share at once", () => {
  const budget = new MemoryBudget(MiB);
  const earlier = budget.share("replica", now);
  earlier.hold("calls", 100);
  budget.share("replica", now).hold("calls", 7);
  earlier.hold("calls", 50);
  earlier.renew(now);
  expect(budget.bytes).toBe(7);
});

it("[L3] a store without memory writes its rows earlier, with the same outcomes and rows", { tags: "long" }, () => {
  const [none, ample] = [new MemoryBudget(0), new MemoryBudget(Infinity)];
  const short = new Driver({ memory: none.share("a", now) });
  const free = new Driver({ memory: ample.share("a", now) });
  for (let round = 0; round < 30; round += 1) {
    const text = free.batch(Array.from({ length: 50 }, (_, n) => free.command(put(`k${n}`, "v".repeat(100)))));
    expect(short.applyText(text)).toEqual(free.applyText(text));
    expect(none.bytes).toBeLessThan(2 * limits.memory.reservedRowBytes);
  }
  expect(ample.bytes).toBeGreaterThan(4 * limits.memory.reservedRowBytes);
  while (free.store.mayRest) free.store.rest();
  expect(ample.bytes).toBe(0);
  short.reopen();
  expect(short.store.digest()).toBe(free.store.digest());
});

it.each([
  [0, "no-snapshot"],
  [MiB, "snapshot-page"],
])("[L7] with a budget of %i bytes, a snapshot with many copied rows answers %s", (bytes, type) => {
  onTestFinished(lower({ reservedSnapshotBytes: 100 }));
  const [budget, driver, random] = [new MemoryBudget(bytes), new Driver(), seededRandom(1)];
  driver.one(put("a", "1"));
  const snapshots = new SnapshotServer(driver.store, budget.share("a", now));
  const first = snapshots.page({ type: "snapshot", id: null, cursor: null }, now, random, "weur");
  if (first.type !== "snapshot-page") throw new Error("the snapshot did not open");
  for (let n = 0; n < 5; n += 1) driver.one(put("a", "2"), { fingerprint: "f" });
  expect(snapshots.page({ type: "snapshot", id: first.id, cursor: null }, now, random, "weur").type).toBe(type);
  expect(budget.bytes).toBeLessThanOrEqual(bytes);
});

it("without memory, a region that hangs gets no more calls, and the others do", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const budget = new MemoryBudget(0);
  const unanswered = new Unanswered(new ObjectTimers().after, budget.share("a", now));
  const call = async (region: string, answer: Promise<string>): Promise<string | null> =>
    unanswered.call("peer", { namespace: "n", region }, MiB, 100, async () => answer);
  const late = Promise.withResolvers<string>();
  void call("enam", late.promise);
  await vi.advanceTimersByTimeAsync(100);
  const answers = ["enam", "weur", "weur"].map(async (region) => call(region, Promise.resolve("here")));
  expect(await Promise.all(answers)).toEqual([null, "here", "here"]);
  late.resolve("late");
  await vi.advanceTimersByTimeAsync(0);
  expect(budget.bytes).toBe(0);
});

it("the caches of services share one limit, and no entries", () => {
  const web = "web" as ServiceName;
  const large = { bytes: 0, found: { length: limits.services.instancesPerService } } as ServiceSnapshot;
  const [one, two] = [new ServiceCache(), new ServiceCache()];
  one.set(web, large);
  expect([one.get(web), two.get(web)]).toEqual([large, null]);
  two.set(web, large);
  expect([one.get(web), two.get(web)]).toEqual([null, large]);
});

it("a service that is larger than the whole cache is cached alone", () => {
  const [web, small] = ["web" as ServiceName, "small" as ServiceName];
  const large = { bytes: limits.services.cachedInstances * 1024, found: { length: 1 } } as ServiceSnapshot;
  const cache = new ServiceCache();
  cache.set(small, { ...large, bytes: 0 });
  cache.set(web, large);
  expect([cache.get(web), cache.get(small)]).toEqual([large, null]);
});
