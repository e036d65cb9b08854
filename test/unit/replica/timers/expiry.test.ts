/** The commands proposed for due leases, how many at once, and when. */
import { describe, expect, it } from "vitest";
import { instant, leaseId } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { grant, put, renew } from "../../../support/store/driver.ts";
import { Expiring } from "./expiring.ts";

const guard = { percent: 85, atLeast: 10, holdTtls: 3 };

describe("the end of a lease", () => {
  it.each([
    ["of a lease group", { group: "west" }, guard, { guard }],
    ["of a lease group, where nothing is guarded", { group: "west" }, null, {}],
    ["of no lease group", {}, guard, {}],
  ])("[H1] %s is proposed with the conditions for its expiry", (_, parts, given, expected) => {
    const replica = new Expiring(given);
    replica.driver.one(put("a", "1", { lease: "L", ttlMs: 8_000, ...parts }));
    const proposed = [4_000, 7_000, 8_500].flatMap((ms) => replica.eventAt(ms));
    expect(proposed).toEqual([{ type: "expire", lease: "L", renewal: 1, ...expected }]);
  });

  it("[H1] that was held is proposed without them, and without a grace", () => {
    const replica = new Expiring({ ...guard, atLeast: 1 });
    replica.driver.one(put("a", "1", { lease: "L", ttlMs: 8_000, group: "west" }));
    for (const ms of [4_000, 7_000, 8_500]) replica.eventAt(ms);
    expect(replica.eventAt(100_000)).toEqual([{ type: "expire", lease: "L", renewal: 1 }]);
  });
});

describe("leases that are due together", () => {
  const { expiriesPerBatch: most, expiredKeysPerBatch: mostKeys } = limits.store;
  const [soon, later] = [0, limits.log.silenceMaxMs];

  it.each([
    ["few: all of them, and no hurry", 3, 1, 3, later],
    ["more than a batch takes: the rest soon", most + 1, 1, most, soon],
    ["with very many keys: as many as a batch may end", 100, mostKeys / 4, 4, soon],
    ["with one that has more keys than that: it alone", 2, 2 * mostKeys, 1, soon],
    ["only one, with more keys than that: the rest of them soon", 1, 2 * mostKeys, 1, soon],
  ])("%s", (_, leases, keys, expected, againInMs) => {
    const replica = new Expiring();
    const { driver } = replica;
    for (let n = 0; n < leases; n += 1) driver.one(grant(`L${n}`, 8_000));
    driver.store.leaseKeys = (__, limit) => Array.from({ length: Math.min(keys, limit) }, () => "k" as never);
    const proposed = [4_000, 7_000, 8_500].flatMap((ms) => replica.eventAt(ms));
    replica.drive();
    expect([proposed.length, replica.expiry.takeFrom - driver.now]).toEqual([expected, againInMs]);
  });
});

describe("an alarm that rang without a lease to be seen", () => {
  it("fires again until a majority confirms that no lease exists", () => {
    const replica = new Expiring();
    const { expiry } = replica;
    expect([replica.drive(), replica.nextInMs]).toEqual([[], Infinity]);
    expiry.alarmFired(replica.times, false);
    expect([replica.drive(), replica.nextInMs]).toEqual(["confirm", Infinity]);
    expiry.postponed(replica.times.now);
    expect([replica.drive(), replica.nextInMs]).toEqual([[], limits.log.silenceMaxMs]);
    replica.eventAt(limits.log.silenceMaxMs);
    expect([replica.barriers, replica.nextInMs]).toEqual([1, Infinity]);
  });
});

describe("a holder that dies", () => {
  function dead(): Expiring {
    const replica = new Expiring();
    replica.driver.one(grant("L", 6_000));
    return replica;
  }

  it("[E2] keeps its lease until the acceptors' clocks have passed its end, although the leader's estimate is ahead", () => {
    const replica = new Expiring();
    replica.driver.one(grant("L", 8_000));
    const dueAt = replica.driver.now + 8_000 + limits.store.maxSkewMs;
    // These barriers show that the owner could have renewed, so the lease gets no grace.
    for (const ms of [4_000, 7_000]) replica.eventAt(ms);
    const proposeAfterBarrier = (aheadMs: number, passed: number): unknown => {
      const estimate = instant(dueAt + aheadMs);
      replica.expiry.confirmed();
      return replica.expiry.dueCommands({ now: estimate, logNow: estimate }, true, passed);
    };
    expect(proposeAfterBarrier(60_000, dueAt - 1)).toEqual([]);
    expect(proposeAfterBarrier(61_000, dueAt)).toMatchObject([{ operation: { type: "expire", lease: "L" } }]);
  });

  it("[E4] loses its lease in time if alarms are punctual", () => {
    const [leader, follower] = [dead(), Object.assign(dead(), { leading: false })];
    expect([leader.ringAll(), follower.ringAll()]).toEqual([["expire 6500"], ["expire 8500"]]);
    expect(leader.barriers).toBe(3);
  });

  it.each([2_000, 5_000, 60_000])("[E4] gets one grace if all alarms are %i ms late", (lateMs) => {
    const proposed = dead()
      .ringAll(lateMs)
      .map((one) => one.split(" "));
    expect(proposed.map(([type]) => type)).toEqual(["grace", "expire"]);
    expect(Number(proposed[1]?.[1])).toBeLessThan(2 * 6_000 + 10_000 + 2 * lateMs);
  });

  it("[E4] gets no second grace from a replica that has restarted", () => {
    const replica = dead();
    replica.eventAt(60_000);
    replica.restart();
    expect(replica.eventAt(120_000)).toMatchObject([{ type: "expire" }]);
  });

  it("[E4] gets its grace only after the other replicas had their turn", () => {
    const replica = dead();
    const followersMs = 6_000 + limits.store.maxSkewMs + limits.store.expiryFallbackMs;
    expect([replica.eventAt(followersMs), replica.ringAll()]).toEqual([[], ["grace 9500", "expire 16000"]]);
  });
});

it("[E4] an owner that has renewed gets a grace after the next outage too", () => {
  const replica = new Expiring();
  replica.driver.one(grant("L", 6_000));
  replica.eventAt(60_000);
  replica.driver.one(renew("L"));
  expect(replica.eventAt(120_000)).toEqual([{ type: "grace", lease: leaseId("L"), renewal: 3 }]);
});

it("[E4] a lease ends after its grace, although the replica has recorded a later outage", () => {
  const replica = new Expiring();
  replica.driver.one(grant("L", 6_000));
  replica.eventAt(60_000);
  replica.driver.one(grant("M", 4_000));
  expect(replica.eventAt(120_000)).toMatchObject([
    { type: "grace", lease: "M" },
    { type: "expire", lease: "L" },
  ]);
});

it("[E4] a new lease has its checkpoints before those of an older and longer one", () => {
  const replica = new Expiring();
  replica.driver.one(grant("long", 600_000));
  expect(replica.nextInMs).toBe(300_000);
  replica.driver.one(grant("short", 6_000));
  expect(replica.nextInMs).toBe(3_000);
});

it("[E6] the pause after barriers without a majority ends when the log advances", () => {
  const replica = new Expiring();
  const { driver, expiry } = replica;
  driver.one(grant("L", 6_000));
  for (let attempt = 0; attempt < 6; attempt += 1) {
    driver.now += replica.nextInMs;
    expect(replica.drive()).toBe("confirm");
    expiry.postponed(replica.times.now);
  }
  driver.now += 1_000;
  expect(replica.drive()).toEqual([]);
  expiry.progressed();
  expect(replica.drive()).toBe("confirm");
});

it("[E18] a key with a ttl sets one alarm, and ends after an outage that gives a lease a grace", () => {
  const replica = new Expiring();
  replica.driver.one(put("code", "1", { ttl: 20_000 }));
  expect(replica.nextInMs).toBe(20_000 + limits.store.maxSkewMs);
  replica.driver.one(grant("L", 20_000));
  expect(replica.eventAt(25_000)).toMatchObject([{ type: "grace", lease: "L" }, { type: "expire" }]);
  expect(replica.driver.value("code")).toBeNull();
});
