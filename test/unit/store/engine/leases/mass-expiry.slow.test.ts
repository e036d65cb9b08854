/** H1: if most leases of a group miss their renewals together, they are held for a limited time. */
import { describe, expect, test } from "vitest";
import type { Operation, Outcome } from "../../../../../src/store/shared/command.ts";
import { instant, leaseId, revision } from "../../../../../src/support/brand.ts";
import { integerBetween, seededRandom, type Random } from "../../../../../src/support/random.ts";
import {
  Driver,
  enqueue,
  expire,
  key,
  loadFrom,
  put,
  renew,
  smallLimits,
  startTime,
} from "../../../../support/store/driver.ts";
import { rangeFrom } from "../../../../support/store/transactions.ts";

const guard = { percent: 85, atLeast: 10, holdTtls: 3 };
const ttlMs = 100;
const names = (count: number): readonly string[] => Array.from({ length: count }, (_, n) => `n${n}`);
const leaseOf = (driver: Driver, name: string) => driver.store.lease(leaseId(name));

const join = (name: string, value = "here"): Operation =>
  put(name, value, { lease: name, ttlMs, group: "west", keepIfEqual: true });

/** One batch. */
function all(driver: Driver, operations: readonly Operation[]): readonly Outcome[] {
  return driver.apply(...operations.map((operation) => driver.command(operation)));
}

/** A lease group in which each lease has one key. */
function leaseGroupOf(count: number): Driver {
  const driver = new Driver({ limits: smallLimits });
  all(
    driver,
    names(count).map((name) => join(name)),
  );
  return driver;
}

/** An expiry as a leader proposes it: without a guard if the lease is already held. */
function expiryOf(driver: Driver, name: string): Operation {
  const lease = leaseOf(driver, name);
  return expire(name, lease?.renewal ?? 1, lease?.heldUntil === null ? guard : undefined);
}

/** Applies an expiry for every due lease, as a leader would. */
function endDue(driver: Driver): readonly string[] {
  const due = driver.store.dueLeases(instant(driver.now), 1_000);
  return all(
    driver,
    due.map(({ id }) => expiryOf(driver, id)),
  ).map(({ type }) => type);
}

const suspects = (driver: Driver): readonly string[] =>
  driver.store
    .leases("", 1_000)
    .filter(({ heldUntil }) => heldUntil !== null)
    .map(({ id }) => id);

const changed = (driver: Driver, at: number): readonly string[] => {
  const query = { range: rangeFrom("", "~"), from: { revision: revision(at), index: 0 } };
  const page = driver.store.events(
    { ...query, puts: true, deletes: true, previous: false },
    { events: 100, bytes: 100_000, changes: 1000 },
  );
  if (page.type !== "events") throw new Error(page.type);
  return page.events.map(({ type, entry }) => `${type} ${entry.key.slice(1)}@${entry.modRevision}`);
};

describe("when most of a lease group is missing", () => {
  test("[E2] [H1] a delayed expire command from before the hold does not end the lease", () => {
    const driver = leaseGroupOf(10);
    driver.now += ttlMs + 10;
    const [first, late] = [expiryOf(driver, "n0"), expiryOf(driver, "n0")];
    expect(driver.one(first)).toMatchObject({ type: "suspected" });
    driver.now += 3 * ttlMs;
    expect(driver.one(late)).toMatchObject({ type: "expired", deletedKeys: 0 });
    expect(suspects(driver)).toEqual(["n0"]);
    expect(driver.one(expiryOf(driver, "n0"))).toMatchObject({ type: "expired", deletedKeys: 1 });
  });

  test("[H1] its leases are held instead of ended, and end when the hold is over", () => {
    const driver = leaseGroupOf(10);
    driver.now += ttlMs + 10;
    const held = driver.now + 3 * ttlMs;
    expect(driver.one(expiryOf(driver, "n0"))).toEqual({ type: "suspected", heldUntil: held, revision: 12 });
    expect(leaseOf(driver, "n0")).toEqual({
      ...{ id: "n0", ttlMs, renewal: 1, renewedAt: startTime, granted: false },
      ...{ group: "west", heldUntil: held },
    });
    // The next command, which saw the same renewal, comes too early.
    expect(driver.one(expiryOf(driver, "n0"))).toEqual({ type: "expired", deletedKeys: 0, revision: 12 });
    driver.now = held - 1;
    expect(driver.one(expiryOf(driver, "n0"))).toEqual({ type: "expired", deletedKeys: 0, revision: 12 });
    driver.now = held;
    expect(driver.one(expiryOf(driver, "n0"))).toEqual({ type: "expired", deletedKeys: 1, revision: 13 });
    expect(driver.value("n0")).toBeNull();
  });

  test("[H1] in a cut-off region that renews every third of the TTL, all leases are missing when the first is due", () => {
    const driver = new Driver({ limits: smallLimits });
    for (const name of names(12)) {
      driver.one(join(name));
      driver.now += Math.floor(ttlMs / 3 / 12);
    }
    driver.now = startTime + ttlMs + 10;
    expect(endDue(driver)).toEqual(["suspected"]);
    driver.now += ttlMs;
    expect(endDue(driver)).toEqual(Array(11).fill("suspected"));
    expect(suspects(driver).length).toBe(12);
  });

  test("[H1] watchers get all keys of a held lease in one revision, otherwise unchanged", () => {
    const driver = leaseGroupOf(10);
    driver.one(put("n0/more", "also", { tie: "n0" }));
    driver.now += 2 * ttlMs;
    driver.one(expiryOf(driver, "n0"));
    expect(changed(driver, 13)).toEqual(["put n0@13", "put n0/more@13"]);
    expect(driver.store.get(key("n0"))).toMatchObject({ createRevision: 2, version: 2, lease: "n0" });
    expect([driver.value("n0"), driver.value("n0/more")]).toEqual(["here", "also"]);
  });

  test("[H1] one without keys is held without a revision", () => {
    const driver = leaseGroupOf(10);
    driver.one({ type: "grant", lease: leaseId("empty"), ttlMs });
    driver.one(put("e", "", { lease: "empty", ttlMs, group: "west" }));
    driver.one(put("e", ""));
    driver.now += 2 * ttlMs;
    const before = driver.store.revision;
    expect(driver.one(expiryOf(driver, "empty"))).toMatchObject({ type: "suspected", revision: before });
  });

  test("[H1] the decision accounts for earlier commands of the same batch", () => {
    const driver = leaseGroupOf(10);
    driver.now += 2 * ttlMs;
    const outcomes = all(driver, [
      join("n9"),
      expiryOf(driver, "n0"),
      join("n8"),
      expiryOf(driver, "n1"),
      // Seven of nine are missing.
      expiryOf(driver, "n2"),
    ]);
    expect(outcomes.map(({ type }) => type)).toEqual(["put", "suspected", "put", "expired", "expired"]);
    expect([driver.value("n0"), driver.value("n1"), driver.value("n2")]).toEqual(["here", null, null]);
    // The next batch evaluates the group again.
    driver.now += 2 * ttlMs;
    expect(driver.one(expiryOf(driver, "n3"))).toMatchObject({ type: "expired", deletedKeys: 1 });
    all(
      driver,
      ["m0", "m1", "m2", "m3"].map((name) => join(name)),
    );
    driver.now += 2 * ttlMs;
    expect(driver.one(expiryOf(driver, "n4"))).toMatchObject({ type: "suspected" });
  });

  test.each([
    ["the lease group is small", (driver: Driver) => driver.one(put("n0", "here")), "n1"],
    ["enough of it is there", (driver: Driver) => all(driver, [join("n8"), join("n9")]), "n1"],
    [
      "the lease is of another lease group",
      (driver: Driver) => driver.one(put("x", "", { lease: "x", ttlMs, group: "east" })),
      "x",
    ],
    ["the lease is of none", (driver: Driver) => driver.one(put("x", "", { lease: "x", ttlMs })), "x"],
    ["the lease was taken out of it", (driver: Driver) => driver.one(put("n0", "here", { lease: "n0", ttlMs })), "n0"],
  ])("[H1] a lease expires normally if %s", (_, change, name) => {
    const driver = leaseGroupOf(10);
    driver.now += 60;
    change(driver);
    // Short enough that the live leases do not count as missing.
    driver.now += name === "n1" ? 40 : 2 * ttlMs;
    expect(driver.one(expiryOf(driver, name))).toMatchObject({ type: "expired", deletedKeys: 1 });
  });

  test("[H1] a command without a guard holds no lease", () => {
    const driver = leaseGroupOf(10);
    driver.now += 2 * ttlMs;
    expect(driver.one(expire("n0", 1))).toMatchObject({ type: "expired", deletedKeys: 1 });
  });
});

describe("a suspect lease", () => {
  test.each<[string, Operation, readonly string[]]>([
    ["renew", renew("n0"), ["put n0@14", "put n0/more@14"]],
    ["the same put again", join("n0"), ["put n0@14", "put n0/more@14"]],
    ["another put", join("n0", "new"), ["put n0@14", "put n0/more@14"]],
    [
      "a put that needs it",
      put("other", "", { needs: { lease: "n0", renew: true } }),
      [...["put other@14", "put n0@14", "put n0/more@14"]],
    ],
    [
      "a put to another key",
      put("other", "", { lease: "n0", ttlMs, group: "west" }),
      [...["put other@14", "put n0@14", "put n0/more@14"]],
    ],
    ["a place in a queue", enqueue("q", "n0", { ttlMs }), ["put n0@14", "put n0/more@14"]],
  ])("[H1] is cleared when it is renewed by %s", (_, operation, told) => {
    const driver = leaseGroupOf(10);
    driver.one(put("n0/more", "also", { tie: "n0" }));
    driver.now += 2 * ttlMs;
    driver.one(expiryOf(driver, "n0"));
    driver.now += 10;
    driver.one(operation);
    const slot = driver.store.appliedSlot;
    expect(leaseOf(driver, "n0")).toMatchObject({
      ttlMs,
      renewal: slot,
      renewedAt: driver.now,
      group: "west",
      heldUntil: null,
    });
    expect([changed(driver, 14), driver.store.revision]).toEqual([told, 14]);
    // The next renewal writes the usual number of rows.
    expect(driver.rowsWritten(() => driver.one(renew("n0")))).toBe(2);
    driver.now += ttlMs;
    expect(driver.one(expiryOf(driver, "n0"))).toMatchObject({ type: "suspected" });
  });

  test("[H1] stays suspect if a put needs it without renewing it", () => {
    const driver = leaseGroupOf(10);
    driver.now += 2 * ttlMs;
    driver.one(expiryOf(driver, "n0"));
    driver.one(put("other", "", { needs: { lease: "n0", renew: false } }));
    expect(suspects(driver)).toEqual(["n0"]);
  });

  test("[H1] [E2] is due again when its hold ends, and not before", () => {
    const driver = leaseGroupOf(10);
    driver.now += ttlMs + 10;
    expect(endDue(driver)).toEqual(Array(10).fill("suspected"));
    const held = driver.now + 3 * ttlMs;
    expect(driver.store.dueLeases(instant(held + 9), 100)).toEqual([]);
    expect(driver.store.nextDue()).toBe(held + 10);
    driver.reopen();
    expect(driver.store.nextDue()).toBe(held + 10);
    expect(driver.store.dueLeases(instant(held + 10), 100).length).toBe(10);
  });

  test("[H1] [L7] stays suspect across restarts and snapshots", () => {
    let driver = leaseGroupOf(10);
    driver.now += 2 * ttlMs;
    driver.one(expiryOf(driver, "n0"));
    const known = leaseOf(driver, "n0");
    driver.reopen();
    expect(leaseOf(driver, "n0")).toEqual(known);
    const digest = driver.store.digest();
    driver = loadFrom(driver);
    expect([leaseOf(driver, "n0"), driver.store.digest()]).toEqual([known, digest]);
    driver.one(renew("n0"));
    expect(driver.store.digest()).not.toBe(digest);
    expect(suspects(driver)).toEqual([]);
  });

  test("[L2] is removed from its group when it ends", () => {
    const driver = leaseGroupOf(12);
    driver.now += ttlMs + 10;
    endDue(driver);
    driver.now += 4 * ttlMs;
    expect(endDue(driver)).toEqual(Array(12).fill("expired"));
    expect(driver.store.leases("", 100)).toEqual([]);
    all(
      driver,
      names(10).map((name) => join(name)),
    );
    driver.now += 2 * ttlMs;
    expect(driver.one(expiryOf(driver, "n0"))).toMatchObject({ type: "suspected" });
  });
});

test("renewing a lease in a group writes no extra rows", () => {
  const driver = leaseGroupOf(100);
  driver.now += 10;
  expect(
    driver.rowsWritten(() =>
      all(
        driver,
        names(100).map((name) => join(name)),
      ),
    ),
  ).toBe(2);
  expect(
    driver.rowsWritten(() =>
      all(
        driver,
        names(100).map((name) => renew(name)),
      ),
    ),
  ).toBe(2);
});

/** @returns what was broken, or null. */
function fleet(random: Random): string | null {
  const driver = new Driver({ limits: smallLimits });
  /** The log time of each lease's last applied renewal. Dead instances never renew again. */
  const seen = new Map<string, number>();
  const dead = new Set<string>();
  let [held, gone] = [0, 0];
  for (let round = 0; round < 60; round += 1) {
    driver.now += integerBetween(random, 5, Math.floor(ttlMs / 3));
    // Periodically, no renewal arrives for a while.
    const isDeaf = round % 20 > 11;
    const alive = names(20).filter((name) => !dead.has(name));
    if (!isDeaf) {
      all(
        driver,
        alive.map((name) => join(name)),
      );
      for (const name of alive) seen.set(name, driver.now);
    }
    if (round > 10 && dead.size < 15 && integerBetween(random, 1, 4) === 1)
      dead.add(`n${integerBetween(random, 0, 19)}`);
    const before = new Set(driver.store.leases("", 100).map(({ id }) => id as string));
    const outcomes = endDue(driver);
    held += outcomes.filter((type) => type === "suspected").length;
    const left = new Set(driver.store.leases("", 100).map(({ id }) => id as string));
    for (const name of before) {
      if (left.has(name)) continue;
      gone += 1;
      if (driver.now < (seen.get(name) ?? 0) + ttlMs) return `${name} went early`;
    }
    for (const name of left) {
      // The TTL, one hold, the skew for each, and two rounds until the expiry is proposed.
      if (driver.now > (seen.get(name) ?? 0) + (1 + guard.holdTtls) * ttlMs + 2 * 10 + 2 * ttlMs)
        return `${name} stays`;
    }
  }
  return held === 0 || gone === 0 ? `held ${held}, gone ${gone}` : null;
}

test("[H1] [E1] in random runs, no lease that is renewed in time ends early, and all dead ones end", () => {
  const seeds = Array.from({ length: 30 }, (_, n) => n + 1);
  expect(seeds.map((seed) => fleet(seededRandom(seed))).filter((broken) => broken !== null)).toEqual([]);
});
