/** A list among many deleted keys takes another way through the table, and must have the result of the plain way. */
import * as fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { answer } from "../../../src/replica/reads/query.ts";
import { instant, revision } from "../../../src/support/brand.ts";
import { lower } from "../../support/lower-limits.ts";
import { Driver, key, put, remove } from "../../support/store/driver.ts";

const name = fc.tuple(fc.constantFrom("a", "b", "b", "b", "c"), fc.nat(30)).map((parts) => parts.join(""));
const change = fc.record({
  name,
  isDeleted: fc.boolean(),
  versions: fc.constantFrom(1, 1, 1, 2, 40),
  size: fc.nat(30),
});
const list = fc.record({
  after: fc.option(name),
  limit: fc.integer({ min: 1, max: 12 }),
  past: fc.option(fc.double({ min: 0, max: 1, noNaN: true })),
  sparseRows: fc.constantFrom(1, 2, 7, 33, 1_000),
  pageBytes: fc.constantFrom(40, 10_000),
});

it("[L11] a sparse list equals the plain one, with any size of its turns", async () => {
  let sparse = 0;
  const lists = fc.array(list, { minLength: 5, maxLength: 5 });
  await fc.assert(
    fc.property(fc.array(change, { size: "large", maxLength: 80 }), lists, (changes, wanted) => {
      const driver = new Driver();
      for (const { name: one, isDeleted, versions, size } of changes) {
        const puts = Array.from({ length: versions }, () => put(one, "v".repeat(size)));
        driver.apply(...[...puts, ...(isDeleted ? [remove(one)] : [])].map((operation) => driver.command(operation)));
      }
      const { store } = driver;
      for (const { after, limit, past, sparseRows, pageBytes } of wanted) {
        const at = past === null ? null : revision(Math.ceil(past * store.revision));
        const query = {
          type: "list",
          prefix: key("b"),
          after: after === null ? null : key(after),
          limit,
          revision: at,
        } as const;
        const listing = {
          prefix: query.prefix,
          limit,
          maxBytes: pageBytes,
          ...(query.after && { after: query.after }),
          ...(at !== null && { revision: at }),
        };
        const restore = lower({ denseDeletedKeys: 0, sparseRows, pageBytes });
        try {
          expect(answer(store, query, instant(driver.now))).toEqual(store.list(listing));
          sparse += Number(!store.isDense(listing));
        } finally {
          restore();
        }
      }
    }),
  );
  expect(sparse).toBeGreaterThan(50);
});

it("[L11] a sparse list passes long histories by name, and is refused beyond its limit of keys", () => {
  onTestFinished(lower({ denseDeletedKeys: 0, sparseRows: 160, rangeKeys: 200 }));
  const driver = new Driver();
  const erase = (from: number, count: number): void => {
    for (let at = from; at < from + count; at += 1) {
      const operations = [...Array.from({ length: 100 }, () => put(`k${at}`, "")), remove(`k${at}`)];
      driver.apply(...operations.map((operation) => driver.command(operation)));
    }
  };
  const query = { type: "list", prefix: key("k"), after: null, limit: 1, revision: null } as const;
  const { sql } = driver;
  const all = sql.all.bind(sql);
  let turns = 0;
  sql.all = (statement, ...bindings) => {
    turns += Number(statement.includes("AS living FROM (SELECT key AS name"));
    return all(statement, ...bindings);
  };
  erase(0, 200);
  expect(answer(driver.store, query, instant(driver.now))).toMatchObject({ type: "page", entries: [], more: false });
  // Without the search by name, each turn would pass only two keys.
  expect(turns).toBe(19);
  erase(200, 1);
  expect(answer(driver.store, query, instant(driver.now))).toMatchObject({ why: "too-many-keys" });
});
