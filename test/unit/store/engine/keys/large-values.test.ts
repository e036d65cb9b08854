/** Large values are stored apart from their keys. This does not affect writes, reads, cleanup or migration. */
import { describe, expect, it } from "vitest";
import { largeValueBytes } from "../../../../../src/store/engine/keys/large-values.ts";
import { storeKind } from "../../../../../src/store/engine/schema.ts";
import { Store } from "../../../../../src/store/store.ts";
import { migrate } from "../../../../../src/support/storage/formats.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import { numberIn } from "../../../../../src/support/storage/sql.ts";
import type { NodeSql } from "../../../../support/node-sql.ts";
import { backToFormat1 } from "../../../../support/older-formats.ts";
import { Driver, key, put, smallLimits } from "../../../../support/store/driver.ts";

const large = (letter: string, more = 1): string => letter.repeat(largeValueBytes + more);
const apart = (sql: NodeSql): number => numberIn(sql.all("SELECT count(*) AS n FROM large_values")[0] ?? {}, "n");
const lengthOf = (store: Store, name: string): number | undefined => store.get(key(name))?.value.length;

describe("large values", () => {
  it("are read back at every revision, beside small ones", () => {
    const driver = new Driver();
    driver.one(put("a", large("a")));
    driver.one(put("b", "small"));
    driver.one(put("a", large("b", 2)));
    expect(apart(driver.sql)).toBe(2);
    for (const store of [driver.store, new Store(driver.sql, driver.options)]) {
      expect(lengthOf(store, "a")).toBe(largeValueBytes + 2);
      expect(lengthOf(store, "b")).toBe(5);
      const at = store.getAt(key("a"), driver.store.get(key("a"))?.createRevision ?? driver.store.revision);
      expect(at).toMatchObject({ value: { length: largeValueBytes + 1 } });
    }
  });

  it("go with the history that held them", () => {
    const driver = new Driver({ limits: smallLimits });
    const passing = (name: string, value: string): void => {
      driver.now += 100;
      driver.one(put(name, value));
    };
    for (let round = 0; round < 40; round += 1) passing("a", large("a", round));
    expect(apart(driver.sql)).toBeLessThan(40);
    driver.one({ type: "delete", key: key("a"), condition: { type: "always" } });
    for (let round = 0; round < 40; round += 1) passing("b", "small");
    expect(apart(driver.sql)).toBe(0);
  });

  it("are compared inside the database without being read", () => {
    const driver = new Driver();
    const names = ["a", "b", "c", "d"];
    for (const name of names) driver.one(put(name, large("x")));
    const all = { key: key("a"), end: key("z") };
    const answers = (result: "equal" | "not-equal" | "greater" | "less", value: string): boolean => {
      const compare = { range: all, result, operand: { type: "value", value: utf8(value) } } as const;
      const outcome = driver.one({ type: "txn", transaction: { compares: [compare], success: [], failure: [] } });
      return outcome.type === "txn" && outcome.succeeded;
    };
    const handedOut = driver.sql.bytesReadBy(() => {
      expect(answers("equal", large("x"))).toBe(true);
      expect(answers("equal", large("x", 2))).toBe(false);
      expect(answers("not-equal", large("x"))).toBe(false);
      expect(answers("not-equal", large("y"))).toBe(true);
      expect(answers("greater", "w")).toBe(true);
      expect(answers("less", "w")).toBe(false);
      expect(answers("less", "y")).toBe(true);
    });
    expect(handedOut).toBeLessThan(largeValueBytes);
  });

  it("of a store of format 1 move out of their rows, and nothing else changes", () => {
    const driver = new Driver();
    driver.one(put("a", large("a")));
    driver.one(put("b", "small"));
    driver.one(put("c", large("c", 7), { lease: "l" }));
    driver.one(put("a", large("b", 2)));
    const digest = driver.store.digest();
    const rows = driver.sql.all("SELECT key, mod, create_revision, version, lease, value, size FROM entries");
    backToFormat1(driver.sql);
    const store = new Store(driver.sql, driver.options);
    expect(store.digest()).toBe(digest);
    expect(driver.sql.all("SELECT key, mod, create_revision, version, lease, value, size FROM entries")).toEqual(rows);
    expect(driver.sql.tables).not.toContain("kv");
    expect(migrate(driver.sql, storeKind)).toBe(false);
  });

  it("a store of format 1 in which a snapshot was half-loaded is what it was before the snapshot", () => {
    const driver = new Driver();
    driver.one(put("a", large("a")));
    const digest = driver.store.digest();
    backToFormat1(driver.sql);
    for (const { name } of driver.sql.all("SELECT name FROM sqlite_master WHERE type = 'table'")) {
      driver.sql.all(`ALTER TABLE ${String(name)} RENAME TO before_${String(name)}`);
    }
    driver.sql.all("CREATE TABLE store_meta (name TEXT PRIMARY KEY, value TEXT) WITHOUT ROWID");
    driver.sql.all("INSERT INTO store_meta VALUES ('loading', '1')");
    expect(new Store(driver.sql, driver.options).digest()).toBe(digest);
  });
});
