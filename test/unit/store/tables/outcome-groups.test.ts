/** A store that groups the outcomes of a request behaves like one that gives each a row. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { outcomeGroups } from "../../../../src/store/engine/schema.ts";
import type { Command } from "../../../../src/store/shared/command.ts";
import { logSemantics, SEMANTICS } from "../../../../src/store/shared/semantics.ts";
import type { RowCursor } from "../../../../src/store/tables/page-digest.ts";
import { requestId } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { hasTable } from "../../../../src/support/storage/sql.ts";
import { Driver, loadFrom, put, smallLimits } from "../../../support/store/driver.ts";
import { backUp, newStore, restore } from "../restore/driver.ts";

function open(semantics: number = SEMANTICS): Driver {
  const driver = new Driver({ limits: { ...smallLimits, historyRevisions: 1_000, keptSlots: 100, unwrittenRows: 20 } });
  driver.semantics = semantics;
  driver.one(put("first", "1"));
  return driver;
}

/** The writes of a `POST /batch`, from a position on. */
const request = (
  driver: Driver,
  key: string,
  count: number,
  { first = 0, lifeMs = 1_000, fingerprint = "f" } = {},
): Command[] =>
  Array.from({ length: count }, (_, at) =>
    driver.command(put(`k${first + at}`, fingerprint), {
      id: `batch/${key}/${first + at}`,
      deadline: driver.now + lifeMs,
      fingerprint,
    }),
  );

const rowsIn = ({ sql }: Driver, table: string): number =>
  hasTable(sql, table) ? sql.all(`SELECT id FROM ${table}`).length : 0;
const rowCounts = (driver: Driver): readonly number[] => [
  rowsIn(driver, "stored_outcomes"),
  rowsIn(driver, outcomeGroups),
];

/** The digests of all pages of each store, in the ranges that the first one chooses. */
function pageDigests(...drivers: readonly Driver[]): readonly (readonly string[])[] {
  const stores = drivers.map(({ store }) => store);
  let cursors: readonly RowCursor[] = [];
  const pages = Array.from({ length: 16 }, () => {
    const ranges = stores[0]?.rangesAfter(cursors, 20) ?? [];
    const digests = stores.map((store) => store.pageDigest(ranges, 20));
    cursors = digests[0]?.next ?? [];
    return digests.map((one) => JSON.stringify(one));
  });
  return stores.map((_, at) => pages.map((page) => page[at] ?? ""));
}

test("[X7] the largest request gets one row, and its retry after a restart is not applied again", () => {
  const driver = open();
  const key = `${Number.MAX_SAFE_INTEGER} ${'"'.repeat(limits.requests.idempotencyKeyCharacters)}`;
  const attempt = () => request(driver, key, limits.requests.batchOperations, { fingerprint: "f".repeat(64) });
  const outcomes = driver.apply(...attempt());
  expect(rowCounts(driver)).toEqual([0, 1]);
  driver.reopen();
  driver.now += 10;
  expect(driver.apply(...attempt())).toEqual(outcomes);
  expect(driver.apply(...request(driver, key, 1, { first: 7 }))).toEqual([{ type: "id-reused" }]);
});

test("[X7, L15] a store that an older version may open has no groups", () => {
  const driver = open(logSemantics.rulesOf080);
  driver.apply(...request(driver, "a", 10));
  expect(rowCounts(driver)).toEqual([10, 0]);
});

test("[X7, X2] a group is deleted when its last outcome has expired, also during a snapshot", () => {
  const driver = open();
  driver.apply(
    ...request(driver, "a", 5),
    ...request(driver, "b", 5),
    ...request(driver, "b", 1, { first: 5, lifeMs: 9_000 }),
  );
  const before = driver.store.digest();
  const loaded = loadFrom(driver, (page) => {
    if (page > 0) return;
    driver.now += 3_600_000;
    driver.one(put("later", "1"));
  });
  expect(rowCounts(driver)).toEqual([0, 0]);
  expect(loaded.store.digest()).toBe(before);
});

test("[X7, Y8] a backup has the outcomes of a group, and a restore drops the groups of its target", () => {
  const [source, target] = [newStore(), newStore()];
  const outcomes = source.apply(...request(source, "a", 12, { lifeMs: 60_000 }));
  const present = { condition: { type: "present" } } as const;
  target.apply(
    ...request(target, "b", 3, { lifeMs: 60_000 }).map((one) => ({ ...one, operation: put("none", "", present) })),
  );
  expect(rowCounts(target)).toEqual([0, 1]);
  const restored = restore(target, backUp(source));
  expect(restored.apply(...request(restored, "a", 12))).toEqual(outcomes);
  expect(restored.store.remembered(requestId("batch/b/0"))).toBeNull();
});

test.for(["'['", "replace(outcomes, '\"f\"', '\"g\"')", "json_remove(outcomes, '$[#-1]')"])(
  "[X7, L13] some page differs if a group's outcomes become %s",
  (damage) => {
    const [sound, damaged] = [open(), open()];
    for (const driver of [sound, damaged]) driver.apply(...request(driver, "a", 12));
    damaged.sql.all(`UPDATE ${outcomeGroups} SET outcomes = ${damage}`);
    const [expected, found] = pageDigests(sound, damaged);
    expect(found).not.toEqual(expected);
  },
);

const part = fc.record({
  key: fc.constantFrom("a", "a/1", "a0", "b", ..."c d e f g h i j k".split(" ")),
  count: fc.integer({ min: 1, max: 12 }),
  first: fc.constantFrom(0, 0, 8),
  lifeMs: fc.constantFrom(100, 1_000, 9_000),
  fingerprint: fc.constantFrom("f", "f", "g"),
});
const step = fc.record({
  parts: fc.array(part, { maxLength: 6 }),
  ms: fc.constantFrom(0, 10, 600),
  restarts: fc.boolean(),
});

test("[X7, L2, L7, L13] split, repeated and expired requests give the same outcomes, digests and snapshots as with rows", async () => {
  let groups = 0;
  const property = fc.property(fc.array(step, { minLength: 3, maxLength: 6 }), (steps) => {
    const [grouped, plain] = [open(), open(logSemantics.rulesOf080)];
    const apply = ({ parts, ms, restarts }: (typeof steps)[number], mayRestart: boolean): void => {
      plain.now = grouped.now += ms;
      if (restarts && mayRestart) grouped.reopen();
      const commands = parts.flatMap(({ key, count, ...rest }) => request(grouped, key, count, rest));
      expect(grouped.apply(...commands)).toEqual(plain.apply(...commands));
    };
    for (const one of steps) apply(one, true);
    // The digests include the semantics.
    plain.semantics = SEMANTICS;
    apply({ parts: [], ms: 0, restarts: false }, false);
    groups += rowsIn(grouped, outcomeGroups);

    const digest = plain.store.digest();
    expect(grouped.store.digest()).toBe(digest);
    for (const [first, second] of [pageDigests(grouped, plain), pageDigests(plain, grouped)])
      expect(first).toEqual(second);
    const loaded = loadFrom(grouped, (page) => steps.slice(page, page + 1).forEach((one) => apply(one, false)));
    expect(loaded.store.digest()).toBe(digest);
  });
  await fc.assert(property, { numRuns: 8 });
  expect(groups).toBeGreaterThan(8);
});
