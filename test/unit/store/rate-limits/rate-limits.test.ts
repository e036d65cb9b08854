/** Rate limits in the store: the rule against a list of all permits, and their rows. */
import { describe, expect, test } from "vitest";
import { formatOf } from "../../../../src/backup/manifest.ts";
import { growthOf } from "../../../../src/replica/writes/growth.ts";
import type { Operation } from "../../../../src/store/shared/command.ts";
import { fitTables } from "../../../../src/store/tables/page-digest.ts";
import { limits } from "../../../../src/support/limits.ts";
import { integerBetween, seededRandom } from "../../../../src/support/random.ts";
import { Driver, loadFrom, put, smallLimits } from "../../../support/store/driver.ts";
import { backUp, newStore, restore } from "../restore/driver.ts";

type Take = Extract<Operation, { readonly type: "take-permits" }>;

const taking = (parts: Partial<Take> = {}): Take => ({
  ...{ type: "take-permits", name: "login/ada", limit: 5, perMs: 60_000, cost: 1, extra: 0, holdMs: 0 },
  ...parts,
});

function take(driver: Driver, parts: Partial<Take> = {}, id?: string) {
  const outcome = driver.one(taking(parts), id === undefined ? {} : { id });
  if (outcome.type !== "permits") throw new Error(outcome.type);
  return { ...outcome, allowed: outcome.retryAfterMs === 0 };
}

const names = ({ sql }: Driver) => sql.all("SELECT id FROM rate_limits").map((row) => row["id"]);

describe("the rule", () => {
  test("[K11] permits return one by one, so the edge of a window allows no second burst", () => {
    const driver = new Driver();
    take(driver);
    driver.now += 59_000;
    expect(take(driver, { cost: 4 })).toMatchObject({ allowed: true, remaining: 0 });
    expect(take(driver)).toMatchObject({ allowed: false, retryAfterMs: 1_000, resetAfterMs: 60_000 });
    expect(take(driver, { cost: 2 })).toMatchObject({ retryAfterMs: 60_000 });
    driver.now += 999;
    expect(take(driver).allowed).toBe(false);
    driver.now += 1;
    expect([take(driver).allowed, take(driver).allowed]).toEqual([true, false]);
  });

  test.each([
    [5, 1, 400],
    [42, 1, 40],
    [300, 3, 10],
    [1_000_000, 9_000, 10],
  ])("[K11] a limit of %i is never exceeded, and delays a permit by at most 5 %%", (limit, mostCost, mostStepMs) => {
    const [driver, random, perMs] = [new Driver(), seededRandom(limit), 1_000];
    const taken: (readonly [at: number, cost: number])[] = [];
    const within = (ms: number) => taken.reduce((sum, [at, cost]) => sum + (at + ms > driver.now ? cost : 0), 0);
    const lateMs = limit <= limits.rateLimits.entries ? 0 : perMs / 20;
    let refusals = 0;
    for (let call = 0; call < 1_500; call += 1) {
      driver.now += integerBetween(random, 0, call % 500 < 400 ? mostStepMs / 2 : mostStepMs * 4);
      const parts = { limit, perMs, cost: integerBetween(random, 1, mostCost) };
      let result = take(driver, parts);
      if (!result.allowed) {
        refusals += 1;
        expect(within(perMs + lateMs) + parts.cost).toBeGreaterThan(limit);
        if (refusals % 3 > 0) continue;
        driver.now += result.retryAfterMs;
        result = take(driver, parts);
        expect(result.allowed, "retryAfter is never too early").toBe(true);
      }
      taken.push([driver.now, parts.cost]);
      expect(within(perMs)).toBeLessThanOrEqual(limit);
    }
    expect(refusals).toBeGreaterThan(10);
  });

  test("[K11] each call is judged by its own limit and period, and a short period erases no permits", () => {
    const driver = new Driver();
    take(driver, { cost: 5 });
    expect(take(driver, { limit: 3 })).toMatchObject({ allowed: false, remaining: 0 });
    expect(take(driver, { limit: 6 }).allowed).toBe(true);
    driver.now += 1_000;
    expect(take(driver, { perMs: 1_000 })).toMatchObject({ allowed: true, remaining: 4 });
    driver.now += 5_000;
    expect(take(driver, { perMs: 1_000 }).allowed).toBe(true);
    expect(take(driver)).toMatchObject({ allowed: false, retryAfterMs: 54_000 });
  });

  test("[K12] a reserve takes what is left, and counts from the end of its time", () => {
    const driver = new Driver();
    take(driver);
    expect(take(driver, { extra: 9, holdMs: 6_000 })).toMatchObject({ reserved: 3, remaining: 0 });
    driver.now += 60_000;
    expect(take(driver, { cost: 2 })).toMatchObject({ allowed: false, retryAfterMs: 6_000 });
    expect(take(driver, { extra: 9, holdMs: 6_000 })).toMatchObject({ reserved: 0, resetAfterMs: 60_000 });
  });

  test("[K17] a refund frees the newest permits, and never more than were taken", () => {
    const driver = new Driver();
    const refund = (count: number): Operation => ({ type: "refund-permits", name: "login/ada", count });
    take(driver, { cost: 3 });
    driver.now += 10_000;
    take(driver, { cost: 2 });
    driver.one(refund(3));
    expect(take(driver, { cost: 4 })).toMatchObject({ allowed: false, remaining: 3, resetAfterMs: 50_000 });
    expect([driver.one(refund(9)), driver.one(refund(1))]).toMatchObject([{ existed: true }, { existed: false }]);
    expect(take(driver)).toMatchObject({ remaining: 4 });
  });

  test("a reset frees all permits, also within a batch", () => {
    const driver = new Driver();
    const reset = { type: "reset-limit", name: "login/ada" } as const;
    take(driver, { cost: 5 });
    const outcomes = driver.apply(...[reset, taking(), reset, reset].map((one) => driver.command(one)));
    expect(outcomes).toMatchObject([{ existed: true }, { remaining: 4 }, { existed: true }, { existed: false }]);
    expect(names(driver)).toEqual([]);
  });
});

describe("the rows", () => {
  test("[K13] a batch writes one row for a name, none for a refusal, and uses no revision", () => {
    const driver = new Driver();
    take(driver);
    const { revision } = driver.store;
    const batch = () => driver.apply(...Array.from({ length: 10 }, () => driver.command(taking())));
    expect([driver.rowsWritten(batch), driver.rowsWritten(batch)]).toEqual([2, 1]);
    expect(driver.store.revision).toBe(revision);
  });

  test("[K13] idle names are deleted, also by a replica that restarts before each batch", () => {
    const driver = new Driver({ limits: smallLimits });
    for (const name of ["a", "b", "c"]) take(driver, { name, perMs: 1e9 });
    for (const name of ["d", "e", "f", "g"]) take(driver, { name });
    driver.now += 60_000;
    expect(driver.store.rateLimits.page("", null, 10, driver.now).rows.map(({ id }) => id)).toEqual(["a", "b", "c"]);
    for (let batch = 0; batch < 8; batch += 1) {
      driver.reopen();
      driver.one(put("k", "v"));
    }
    expect(names(driver)).toEqual(["a", "b", "c"]);
  });

  test("[K13] a flood of new names does not outgrow the cleaning", () => {
    const driver = new Driver({ limits: smallLimits });
    for (let second = 0; second < 600; second += 1, driver.now += 1_000)
      driver.apply(...[1, 2, 3].map((at) => driver.command(taking({ name: `${at}/${second}`, perMs: 1_000 }))));
    expect(names(driver).length).toBeLessThan(400);
  });

  test("[O3] the quota counts a new or idle name as data, a name in use as progress, and a reset as nothing", () => {
    const driver = new Driver();
    const growth = (operation: Operation) => growthOf(driver.store, { operation }, 0);
    take(driver);
    expect([growth(taking({ name: "new" })), growth(taking())]).toEqual(["data", "progress"]);
    expect(growth({ type: "reset-limit", name: "login/ada" })).toBe("nothing");
    driver.now += 60_000;
    driver.one(put("k", "v"));
    expect(growth(taking())).toBe("data");
  });

  test("[K13] a restart and a snapshot keep the permits, whatever changes while it is read", () => {
    const source = new Driver({ limits: smallLimits });
    const all = ["a", "é/😀", "\ufeffz", "b", "c", "d"];
    for (const name of all) take(source, { name, cost: 4 });
    take(source, { name: "idle", perMs: 1 });
    source.now += 1;
    source.one(put("k", "v"));
    source.reopen();
    const digest = source.store.digest();
    const target = loadFrom(source, (page) => {
      take(source, { name: all[page % all.length] ?? "" });
      take(source, { name: `new ${page}` });
      source.one({ type: "reset-limit", name: "d" });
    });
    expect(target.store.digest()).toBe(digest);
    for (const name of all) expect(take(target, { name }, `after ${name}`).remaining).toBe(0);
  });

  test("[K13] a backup has one line for a name, and its permits return on time after a restore", () => {
    const [source, target] = [newStore(), newStore()];
    take(source, { cost: 5 });
    const backup = backUp(source);
    const entries = [[source.now, 5, source.now + 60_000]];
    expect(backup.pages.flat()).toEqual([{ type: "rate-limit", id: "login/ada", limit: 5, perMs: 60_000, entries }]);
    expect(backup.pages.flat().map(formatOf)).toEqual([2]);
    target.now = source.now + 20_000;
    expect(take(restore(target, backup))).toMatchObject({ allowed: false, retryAfterMs: 40_000 });
  });

  test("[L13] replicas compare the rows, but only from semantics 7 on", () => {
    const driver = new Driver();
    driver.one(put("k", "v"));
    const earlier = driver.store.rangesAfter([], 10);
    take(driver);
    const ranges = driver.store.rangesAfter([], 10);
    expect([earlier.length, ranges.length, fitTables(earlier), fitTables(ranges)]).toEqual([7, 8, true, true]);
    const { digest } = driver.store.pageDigest(ranges, 10);
    driver.sql.all("UPDATE rate_limits SET state = replace(state, '5', '6')");
    expect(driver.store.pageDigest(ranges, 10).digest).not.toBe(digest);
  });

  test("[L10] a store of format 7 gets the table, and only upgraded replicas get its commands and rows", () => {
    const driver = new Driver();
    driver.one(put("k", "v"));
    driver.sql.all("DROP TABLE rate_limits");
    driver.reopen();
    expect(take(driver).allowed).toBe(true);
  });
});
