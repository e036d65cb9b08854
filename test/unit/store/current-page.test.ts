/** A page that merges the table with the delayed rows equals one that is read after they were written. */
import { expect, it } from "vitest";
import { currentPage } from "../../../src/store/keys/current-page.ts";
import type { Entry } from "../../../src/store/keys/entry.ts";
import type { Keys } from "../../../src/store/keys/keys.ts";
import { Store } from "../../../src/store/store.ts";
import { integerBetween, seededRandom } from "../../../src/support/random.ts";
import { Driver, key, put, remove } from "./driver.ts";

class OpenStore extends Store {
  get keys(): Keys {
    return this.tables.keys;
  }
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
    const driver = new Driver();
    const store = new OpenStore(driver.sql);
    driver.store = store;
    for (let change = 0; change < 30; change += 1) {
      const [name, value] = [`k${upTo(9)}`, "v".repeat(upTo(40))];
      // Only plain puts are delayed.
      const others = [remove(name), put(name, value, { lease: `l${change}` })];
      driver.one(others[upTo(4)] ?? put(name, value));
      if (upTo(11) === 0) store.keys.flush();
    }
    const span = { from: key(`k${upTo(3)}`), exclusive: upTo(1) === 0, until: upTo(1) === 0 ? null : key("k8") };
    const bounds = { limit: 1 + upTo(8), maxBytes: upTo(200) };
    merged += Number(store.keys.delayedEntries(span).length > 0);
    const before = driver.sql.changes;
    const { rows, more } = currentPage(store.keys, span, store.revision, bounds);
    expect(driver.sql.changes).toBe(before);
    const written = store.keys.page(span, store.revision, bounds);
    expect([rows.map(plain), more], `seed ${seed}`).toEqual([written.rows.map(plain), written.more]);
  }
  expect(merged).toBeGreaterThan(100);
});
