/** The buffers and caches that share the memory of one isolate. */
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { ServiceCache, type ServiceSnapshot } from "../../../src/services/cache.ts";
import { wholeService } from "../../../src/services/lookup.ts";
import type { ServiceName } from "../../../src/services/model.ts";
import { registerAll } from "../../../src/services/register.ts";
import { commandKey, PendingCommands } from "../../../src/replica/writes/pending-commands.ts";
import { answer } from "../../../src/replica/reads/query.ts";
import { SnapshotServer } from "../../../src/replica/sync/snapshot-server.ts";
import { Step } from "../../../src/replica/step.ts";
import { EarlierRows } from "../../../src/store/tables/earlier-rows.ts";
import { Store } from "../../../src/store/store.ts";
import { instant, logTime, requestId } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { KiB, MiB } from "../../../src/support/limits/sizes.ts";
import type { Lru } from "../../../src/support/memory/lru.ts";
import { isolateBudget, MemoryBudget, type MemoryShare } from "../../../src/support/memory/memory-budget.ts";
import { seededRandom } from "../../../src/support/random.ts";
import { ObjectTimers } from "../../../workers/adapters/timers.ts";
import { Unanswered } from "../../../workers/adapters/unanswered.ts";
import { lower } from "../../support/lower-limits.ts";
import { Driver, put } from "../../support/store/driver.ts";
import { checks, nodeOf, recordOf, refOf, register } from "../../support/store/service-examples.ts";

const now = instant(1_800_000_000_000);

it("the queues of many replicas share one limit, and each accepts some commands", () => {
  const budget = new MemoryBudget(4 * MiB);
  const command = { encoded: "–".padEnd(32 * KiB, "x"), semantics: 1 };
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

it("[L3] a store without memory writes its rows earlier, with the same outcomes and rows", () => {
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

describe("the cache of services", () => {
  const [web, other] = ["web" as ServiceName, "other" as ServiceName];
  const snapshotWith = (instances: number, bytes = 0, nodeBytes = 0): ServiceSnapshot =>
    ({ bytes, nodeBytes, stored: { length: instances } }) as ServiceSnapshot;
  const leaveRoom = (bytes: number): void =>
    isolateBudget.gateway.hold("responses", limits.memory.isolateBufferBytes - bytes);
  afterEach(() => leaveRoom(limits.memory.isolateBufferBytes));

  it("has one limit for all stores, which share no entries", () => {
    const large = snapshotWith(limits.services.instancesPerService);
    const [one, two] = [new ServiceCache(null), new ServiceCache(null)];
    one.set(web, large);
    expect([one.get(web), two.get(web)]).toEqual([large, null]);
    two.set(web, large);
    expect([one.get(web), two.get(web)]).toEqual([null, large]);
  });

  it.each([
    ["instances", snapshotWith(1, limits.services.cachedServiceBytes / 2)],
    ["nodes", snapshotWith(1, 0, limits.services.cachedServiceBytes / 2)],
  ])("keeps a service alone if the texts of its %s may fill it with two bytes a character", (_, large) => {
    const cache = new ServiceCache(null);
    cache.set(other, snapshotWith(1));
    cache.set(web, large);
    expect([cache.get(web), cache.get(other)]).toEqual([large, null]);
  });

  it("has one copy of a service, however often its replica starts", () => {
    const budget = new MemoryBudget(Infinity);
    const driver = new Driver();
    driver.one(register({ ref: refOf("web", "a"), record: recordOf({}), initial: {}, indexed: false }));
    const start = (object: string): Store => new Store(driver.sql, { memory: budget.share(object, 0) });
    const lookUp = (store: Store): unknown => {
      const result = answer(store, { type: "instances", lookup: wholeService(web) }, now);
      return result.type === "instances" ? result.instances[0] : expect.unreachable();
    };
    const [evicted, neighbour] = [start("a"), start("b")];
    const [first, neighbours] = [lookUp(evicted), lookUp(neighbour)];
    expect(lookUp(evicted)).toBe(first);
    expect(lookUp(start("a")), "the next start reads the service itself").not.toBe(first);
    expect(lookUp(evicted), "the earlier copy is gone").not.toBe(first);
    expect(lookUp(neighbour)).toBe(neighbours);
  });

  it.each([checks[0], checks[4]])("counts the output of a node's $kind check twice", (definition) => {
    const driver = new Driver();
    const [node, output] = [nodeOf("host"), "x".repeat(4_000)];
    driver.one(
      registerAll({
        node,
        checks: [{ definition, state: { status: "passing", output } }],
        registrations: [{ ref: refOf("web", "a", node), record: recordOf({}), initial: {}, indexed: false }],
      }),
    );
    const lookUp = (): unknown => {
      const result = answer(driver.store, { type: "instances", lookup: wholeService(web) }, now);
      return result.type === "instances" ? result.instances[0] : expect.unreachable();
    };
    onTestFinished(lower({ reservedCacheBytes: 0 }));
    // Other test files may have filled other caches of the isolate.
    leaveRoom(0);
    leaveRoom(3 * output.length);
    expect(lookUp()).toBe(lookUp());
    leaveRoom(2 * output.length);
    expect(lookUp()).not.toBe(lookUp());
  });

  it("gives way to the buffers of replicas, down to its reserve", () => {
    const memory = isolateBudget.share("a", 0);
    onTestFinished(() => memory.hold("snapshot", 0));
    const [large, small] = [snapshotWith(limits.services.instancesPerService), snapshotWith(1_000)];
    const cache = new ServiceCache("a");
    const fill = (): void => {
      cache.set(web, large);
      cache.set(other, small);
    };
    const cached = (): unknown[] => [cache.get(web), cache.get(other)];
    fill();
    memory.hold("snapshot", limits.store.snapshotChangeBytes);
    expect(cached()).toEqual([large, small]);
    memory.hold("events", limits.watches.watchAllUnackedBytes + limits.watches.watchReserveBytes);
    expect(cached()).toEqual([null, small]);
    fill();
    expect(cached()).toEqual([null, small]);
    memory.hold("events", 0);
    fill();
    expect(cached()).toEqual([large, small]);
  });
});

describe("[L45] the caches of a budget", () => {
  const fill = (cache: Lru<number>, entries: number): void => {
    for (let entry = 0; entry < entries; entry += 1) cache.set(String(entry), entry, MiB);
  };

  it("give way to each other by their memory, and the largest loses its oldest entries", () => {
    const budget = new MemoryBudget(16 * MiB);
    const small = budget.createCache<number>(Infinity, Infinity, 1);
    const wide = budget.createCache<number>(Infinity, Infinity, 2);
    fill(wide, 7);
    fill(small, 6);
    expect({ small: small.size, wide: wide.size, oldest: wide.get("1") }).toEqual({ small: 6, wide: 5, oldest: null });
  });

  it("give way to the buffers of replicas and of the gateway, down to their reserve", () => {
    const budget = new MemoryBudget(16 * MiB);
    const small = budget.createCache<number>(Infinity, Infinity, 1);
    const large = budget.createCache<number>(Infinity, Infinity, 1);
    fill(small, 1);
    fill(large, 15);
    budget.share("replica", now).hold("snapshot", 4 * MiB);
    expect(budget.cachedBytes).toBe(12 * MiB);
    budget.gateway.hold("bodies", 100 * MiB);
    expect(budget.cachedBytes).toBe(limits.memory.reservedCacheBytes);
    expect(small.size).toBe(1);
  });
});

it("[L45] the buffers of the gateway and of replicas limit each other", () => {
  const budget = new MemoryBudget(64 * MiB);
  const replica = budget.share("replica", now);
  replica.hold("commands", 16 * MiB);
  budget.gateway.hold("responses", 32 * MiB);
  expect(budget.gateway.roomFor("bodies")).toBe(16 * MiB);
  expect(replica.isExceeded("commands")).toBe(false);
  budget.gateway.hold("unreadMessages", 17 * MiB);
  expect(replica.isExceeded("commands")).toBe(true);
  expect(budget.gateway.roomFor("bodies")).toBe(limits.memory.reservedBodyBytes);
});

describe("[L45] a text with a character above U+00FF counts two bytes a character", () => {
  const characters = 20 * KiB;
  const measures: Record<string, (text: string, memory: MemoryShare) => void> = {
    "a waiting command": (encoded, memory) => {
      const key = commandKey({ id: requestId("c"), deadline: logTime(now) });
      new PendingCommands(memory).addClient(key, { encoded, semantics: 1 }, now, null);
    },
    "a row copied for a snapshot": (text, memory) => {
      const earlier = new EarlierRows();
      earlier.keep("session", "id", text);
      memory.hold("snapshot", earlier.bytes);
    },
  };

  it.each(Object.entries(measures))("in %s", (_, hold) => {
    const bytesWith = (first: string): number => {
      const budget = new MemoryBudget(Infinity);
      hold(first.padEnd(characters, "x"), budget.share("replica", now));
      return budget.bytes;
    };
    expect(bytesWith("é")).toBe(bytesWith("x"));
    expect(bytesWith("–")).toBe(bytesWith("x") + characters);
  });
});

it("[L45] the budget, its reserves and the small caches leave 16 MiB of the isolate for the code", () => {
  const { memory, gateway, tokens, watches, services, rateLimits } = limits;
  const reserves = {
    replica:
      memory.reservedCommandBytes + memory.reservedRowBytes + memory.reservedCallBytes + memory.reservedEventBytes,
    pushes: memory.reservedPushBytes,
    snapshotsAndBackups: 2 * memory.reservedSnapshotBytes,
    gateway: memory.reservedBodyBytes + 2 * memory.reservedGatewayBytes,
    backlogs: 4 * memory.reservedBacklogBytes,
    caches: memory.reservedCacheBytes,
  };
  // These caches are outside the budget. Each has a fixed limit.
  const smallEntryBytes = 200;
  const otherCaches = {
    encodedInstances: 2 * 2 * services.lookupBytes,
    waitLists: 2 * MiB,
    recentKeys: watches.recentKeyBytes,
    byToken: 5 * tokens.cachedTokens * smallEntryBytes,
    byRateLimit: 2 * rateLimits.rememberedNames * smallEntryBytes,
    byClient: 3 * gateway.rememberedObjects * smallEntryBytes,
  };
  const parts = [memory.isolateBufferBytes, ...Object.values(reserves), ...Object.values(otherCaches)];
  expect(parts.reduce((sum, bytes) => sum + bytes)).toBeLessThanOrEqual((128 - 16) * MiB);
});
