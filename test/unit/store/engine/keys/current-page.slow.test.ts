/** A page that merges the table with the delayed rows equals one that is read after they were written. */
import { expect, it, vi } from "vitest";
import { currentPage } from "../../../../../src/store/engine/keys/current-page.ts";
import type { Entry } from "../../../../../src/store/shared/entry.ts";
import type { Keys } from "../../../../../src/store/engine/keys/keys.ts";
import { Store } from "../../../../../src/store/store.ts";
import { integerBetween, seededRandom } from "../../../../../src/support/random.ts";
import { Driver, key, put, remove } from "../../../../support/store/driver.ts";

class OpenStore extends Store {
  get keys(): Keys {
    return this.tables.keys;
  }
}

function opened(): readonly [Driver, OpenStore] {
  const driver = new Driver();
  const store = new OpenStore(driver.sql);
  driver.store = store;
  return [driver, store];
}

const plain = ({ key: name, value, modRevision, createRevision, version, lease }: Entry): object => ({
  name,
  value: [...value].join(),
  modRevision,
  createRevision,
  version,
  lease,
});

it("[L13] a page is the same whichever of its rows are delayed, and writes none", () => {
  let merged = 0;
  for (let seed = 1; seed <= 200; seed += 1) {
    const random = seededRandom(seed);
    const upTo = (most: number): number => integerBetween(random, 0, most);
    const [driver, first] = opened();
    let store = first;
    for (let change = 0; change < 30; change += 1) {
      const [name, value] = [`k${upTo(9)}`, "v".repeat(upTo(40))];
      // Only plain puts are delayed.
      const others = [remove(name), put(name, value, { lease: `l${change}` })];
      driver.one(others[upTo(4)] ?? put(name, value));
      if (upTo(11) === 0) store.keys.flush();
    }
    // A restart also restores delayed rows that are in the table.
    if (upTo(1) === 0) store = new OpenStore(driver.sql);
    const span = { from: key(`k${upTo(3)}`), exclusive: upTo(1) === 0, until: upTo(1) === 0 ? null : key("k8") };
    const bounds = { limit: 1 + upTo(8), maxBytes: upTo(200) };
    merged += Number(store.keys.delayedEntries(span)?.length !== 0);
    const before = driver.sql.changes;
    const { rows, more } = currentPage(store.keys, span, store.revision, bounds);
    expect(driver.sql.changes).toBe(before);
    const written = store.keys.page(span, store.revision, bounds);
    expect([rows.map(plain), more], `seed ${seed}`).toEqual([written.rows.map(plain), written.more]);
  }
  expect(merged).toBeGreaterThan(100);
});

const all = { from: key(""), exclusive: false, until: null };

it("[L13] a page reads no large value that a delayed row has replaced, or that lies beyond its end", () => {
  const [driver, store] = opened();
  for (const name of ["a", "b", "c", "d"]) driver.one(put(name, "v".repeat(5000)));
  for (const name of ["a", "b", "c"]) driver.one(put(name, "small"));
  const statements = vi.spyOn(driver.sql, "all");
  const { rows, more } = currentPage(store.keys, all, store.revision, { limit: 4, maxBytes: 1000 });
  expect([rows.map(({ value }) => value.length), more]).toEqual([[5, 5, 5], true]);
  expect(statements).toHaveBeenCalledTimes(1);
});

it.for<readonly [string, readonly number[]]>([
  ["value = x'00'", [1]],
  ["version = 0", []],
])("[L13] a page shows damage to a row that a restart has also restored as a delayed one: %s", ([damage, sizes]) => {
  const [driver, store] = opened();
  driver.one(put("a", "sound"));
  store.keys.flush();
  driver.sql.all(`UPDATE entries SET ${damage}`);
  const { keys, revision } = new OpenStore(driver.sql);
  expect(keys.delayedEntries(all)).toHaveLength(1);
  const { rows } = currentPage(keys, all, revision, { limit: 1, maxBytes: 1000 });
  expect(rows.map(({ value }) => value.length)).toEqual(sizes);
});
