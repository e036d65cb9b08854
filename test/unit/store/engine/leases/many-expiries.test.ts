/** The command that ends many key leases, and what keeps the end of many other leases from searching again and again. */
import { describe, expect, it } from "vitest";
import { decodeCommand, encodeCommand } from "../../../../../src/store/commands/command-codec.ts";
import { storeFormatOf } from "../../../../../src/store/engine/meta/applied-semantics.ts";
import type { Operation } from "../../../../../src/store/shared/command.ts";
import { logSemantics } from "../../../../../src/store/shared/semantics.ts";
import { instant, leaseId } from "../../../../../src/support/brand.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { readableFormat } from "../../../../../src/support/storage/formats.ts";
import { compact, Driver, expire, grant, key, loadFrom, put, renew } from "../../../../support/store/driver.ts";

const oldest: Operation = { type: "expire-keys", leases: [] };
const namesOf = (count: number, prefix = "k"): string[] => Array.from({ length: count }, (_, at) => prefix + at);
const leaseOf = (driver: Driver, name: string): string => driver.store.get(key(name))?.lease ?? "";
const keysIn = (driver: Driver): readonly string[] => driver.page("", 10_000).entries.map((entry) => entry.key);

function applyAll(driver: Driver, operations: readonly Operation[]): void {
  for (let at = 0; at < operations.length; at += 1_000)
    driver.apply(...operations.slice(at, at + 1_000).map((operation) => driver.command(operation)));
}

function withKeys(names: readonly string[], options: Driver["options"] = {}): Driver {
  const driver = Object.assign(new Driver(options), { semantics: logSemantics.rulesOf0160 });
  applyAll(
    driver,
    names.map((name) => put(name, "v", { ttl: 100 })),
  );
  return driver;
}

describe("[E21] expire-keys", () => {
  it.each(["named", "oldest"])("ends the %s leases, but none that has changed since its proposal", (kind) => {
    const names = ["due", "rewritten", "renewed", "shared", "\0ü,", "kept"];
    const driver = withKeys(names);
    driver.one(put("early", "", { ttl: 101 }));
    const leases = kind === "named" ? [...names, "early"].map((name) => leaseOf(driver, name)) : [];
    driver.now += 50;
    driver.one(put("rewritten", ""));
    driver.one(renew(leaseOf(driver, "renewed")));
    driver.one(put("further", "", { tie: leaseOf(driver, "shared") }));
    driver.one({ ...put("kept", "new"), keepsLease: true } as Operation);
    driver.now += 50;
    const revision = driver.store.revision + 4;
    expect(driver.one({ type: "expire-keys", leases })).toMatchObject({ deletedKeys: 5, revision });
    expect(driver.one({ type: "expire-keys", leases })).toMatchObject({ deletedKeys: 0, revision });
    expect(keysIn(driver)).toEqual(["early", "renewed", "rewritten"].map(key));
    expect(driver.store.leases("", 10)).toHaveLength(2);
  });

  it("has the effect of one `expire` for each lease", () => {
    const [together, singly] = [withKeys(namesOf(30)), withKeys(namesOf(30))];
    for (const driver of [together, singly]) driver.now += 100;
    together.one(oldest);
    applyAll(
      singly,
      singly.store.expiredKeyLeases(singly.now, 30).map(({ id, renewal }) => expire(id, renewal)),
    );
    const changesOf = ({ sql }: Driver): unknown => sql.all("SELECT changes FROM batches");
    expect(changesOf(together)).toEqual(changesOf(singly));
    for (const table of ["lease_keys", "key_leases"]) expect(together.sql.all(`SELECT * FROM ${table}`)).toEqual([]);
  });

  it("sees a write of the same batch", () => {
    const driver = withKeys(["a"]);
    driver.now += 100;
    const commands = [put("b", "", { ttl: 100 }), put("a", "new"), oldest].map((one) => driver.command(one));
    expect(driver.apply(...commands).at(-1)).toMatchObject({ deletedKeys: 0 });
    expect(driver.value("a")).toBe("new");
  });

  it("ends 1,000 leases at most, the oldest first, and nothing in a full batch", () => {
    const driver = withKeys(namesOf(1_000));
    driver.now += 1;
    applyAll(
      driver,
      namesOf(11_000, "later").map((name) => put(name, "", { ttl: 100 })),
    );
    driver.now += 100;
    expect(driver.one(oldest)).toMatchObject({ deletedKeys: 1_000 });
    expect(driver.page("k").entries).toEqual([]);
    const outcomes = driver.apply(...namesOf(11).map(() => driver.command(oldest)));
    expect(outcomes.slice(-2)).toMatchObject([{ deletedKeys: 1_000 }, { deletedKeys: 0 }]);
  });

  it("reads no value beyond the platform's limit for 1,000 of the longest keys", () => {
    const driver = withKeys([]);
    for (const name of namesOf(1_000)) driver.one(put(name.padEnd(1_024, "-"), "", { ttl: 100 }));
    const all = driver.sql.all.bind(driver.sql);
    let longest = 0;
    driver.sql.all = (...statement) => {
      const rows = all(...statement);
      for (const value of rows.flatMap((row) => Object.values(row))) longest = Math.max(longest, String(value).length);
      return rows;
    };
    driver.now += 100;
    expect(driver.one(oldest)).toMatchObject({ deletedKeys: 1_000 });
    expect(longest).toBeLessThan(1_000_000);
  });

  it("ends only the named leases", () => {
    const driver = withKeys(["a", "b"]);
    driver.now += 100;
    driver.one({ type: "expire-keys", leases: [leaseOf(driver, "b")] });
    expect(keysIn(driver)).toEqual([key("a")]);
  });

  it("[L15] has the semantics of 0.16.0, whose store 0.15.0 refuses", () => {
    const driver = Object.assign(new Driver(), { semantics: logSemantics.rulesOf0150 });
    driver.one(put("a", "", { ttl: 100 }));
    expect(storeFormatOf(driver.sql)).toBe(12);
    driver.one(oldest);
    expect(() => readableFormat(driver.sql, { name: "store", format: 12 })).toThrow(/format 13, written by Synod 0/);
  });

  it.each([[["lock/a"]], [[1]], [namesOf(1_001, "")]])("is malformed with the leases %#", (leases) => {
    const command = new Driver().command({ type: "expire-keys", leases: leases as string[] });
    expect(decodeCommand(encodeCommand(command))).toMatchObject({ type: "malformed" });
  });
});

describe("[L9] the delayed deletions of expired keys", () => {
  function expired(): Driver {
    const driver = withKeys(namesOf(20));
    driver.now += 100;
    driver.apply(...[put("x", "1"), oldest, put("k1", "again")].map((one) => driver.command(one)));
    expect(driver.sql.all("SELECT key FROM entries WHERE version = 0")).toEqual([]);
    return driver;
  }

  it("are restored after a restart, in order with the puts of their batch", () => {
    const driver = expired();
    driver.reopen();
    expect([driver.value("k0"), driver.value("k1")]).toEqual([null, "again"]);
    expect(keysIn(driver)).toEqual(["k1", "x"].map(key));
  });

  it("are in a snapshot and in the digest of a page", () => {
    const [driver, written] = [expired(), expired()];
    keysIn(written);
    const digestOf = ({ store }: Driver): unknown => store.pageDigest(store.rangesAfter([], 100), 100);
    expect(digestOf(driver)).toEqual(digestOf(written));
    expect(keysIn(loadFrom(expired()))).toEqual(["k1", "x"].map(key));
  });

  it("are not restored after a compaction has removed them", () => {
    const driver = expired();
    driver.one(put("y", ""));
    driver.one(compact(driver.store.revision));
    for (let batch = 0; batch < 3; batch += 1) driver.apply();
    driver.reopen();
    expect(keysIn(driver)).toEqual(["k1", "x", "y"].map(key));
    expect(driver.sql.all("SELECT key FROM entries")).toHaveLength(3);
  });
});

it("[L7] a snapshot keeps the leases that expire-keys ends while it is read", () => {
  const driver = withKeys(namesOf(20), { limits: { snapshotPageRows: 3 } });
  const digest = driver.store.digest();
  driver.now += 100;
  expect(loadFrom(driver, () => void driver.one(oldest)).store.digest()).toBe(digest);
});

describe("[E22] many leases that are due together", () => {
  const guard = { percent: 50, atLeast: 2, holdTtls: 3 };

  function countSearches({ sql }: Driver): () => number {
    const all = sql.all.bind(sql);
    let searches = 0;
    sql.all = (statement, ...bindings) => {
      if (statement.startsWith("WITH merged")) searches += 1;
      return all(statement, ...bindings);
    };
    return () => searches;
  }

  it("are searched and counted once, in however many batches they end", () => {
    const driver = new Driver();
    applyAll(
      driver,
      namesOf(200).map((name) => put(name, "", { lease: name, group: "west" })),
    );
    driver.now += 2_000;
    const searches = countSearches(driver);
    for (let batch = 0; batch < 20; batch += 1, driver.now += 10) {
      const due = driver.store.dueLeases(instant(driver.now), 10);
      const outcomes = driver.apply(...due.map(({ id, renewal }) => driver.command(expire(id, renewal, guard))));
      expect(outcomes.map(({ type }) => type)).toEqual(Array(10).fill("suspected"));
    }
    expect(driver.store.dueLeases(instant(driver.now), 10)).toEqual([]);
    expect(searches()).toBeLessThanOrEqual(6);
  });

  it.each([
    ["was counted", false],
    ["was renewed after the count", true],
  ])("[H1] count a lease as missing from half its ttl on, if it %s", (_, isRenewedLater) => {
    const outcomes = [499, 500].map((afterMs) => {
      const driver = new Driver();
      for (const name of ["a", "b", "c"]) driver.one(put(name, "", { lease: name, group: "west", ttlMs: 10 }));
      for (const name of ["d", "e"]) driver.one(put(name, "", { lease: name, group: "west", ttlMs: 100_000 }));
      driver.one(put("f", "", { lease: "f", group: "west", ttlMs: isRenewedLater ? 100_000 : 1_019 }));
      driver.now += 10;
      expect(driver.one(expire("a", 1, guard)).type).toBe("expired");
      if (isRenewedLater) driver.one(put("f", "", { lease: "f", group: "west", ttlMs: 999 }));
      driver.now += afterMs;
      return driver.one(expire("b", 2, guard)).type;
    });
    expect(outcomes).toEqual(["expired", "suspected"]);
  });

  it("do not hide a lease that is granted, renewed or due later", () => {
    const driver = new Driver();
    const dueIn = (ms: number): readonly string[] =>
      driver.store.dueLeases(instant(driver.now + ms + limits.store.maxSkewMs), 10).map(({ id }) => id);
    applyAll(driver, [grant("a", 1_000), grant("b", 2_000), grant("c", 3_000), grant("far", 60_000)]);
    expect([dueIn(999), dueIn(1_000), dueIn(2_000)]).toEqual([[], ["a"], ["a", "b"]]);
    driver.now += 1_500;
    applyAll(driver, [renew("b"), grant("new", 100), expire("a", 1)]);
    expect(driver.store.nextDue()).toBe(driver.now + 100 + limits.store.maxSkewMs);
    expect([dueIn(500), dueIn(2_000)]).toEqual([["new"], ["new", "c", "b"]]);
    expect(dueIn(60_000)).toContain(leaseId("far"));
  });

  it("do not delay a lock that falls due while they are being ended, however many they are", () => {
    const driver = new Driver();
    applyAll(driver, [
      ...namesOf(limits.store.dueLeasesKept + 5).map((name) => grant(name)),
      ...["lock/a", "session/b", "election/c"].map((name) => grant(name, 60_000)),
    ]);
    const firstAt = (ms: number): readonly string[] =>
      driver.store.dueLeases(instant(driver.now + ms), 4).map(({ id }) => id);
    expect(firstAt(2_000)).toEqual(["k0", "k1", "k10", "k100"]);
    expect(firstAt(61_000)).toEqual(["election/c", "lock/a", "session/b", "k0"]);
    driver.now += 61_000;
    driver.one(expire("election/c", driver.store.appliedSlot));
    driver.one(renew("session/b"));
    expect(firstAt(0)).toEqual(["lock/a", "k0", "k1", "k10"]);
  });

  it("are all found, although they exceed what a search keeps", () => {
    const driver = new Driver();
    const count = limits.store.dueLeasesKept + 5;
    applyAll(
      driver,
      namesOf(count).map((name) => grant(name)),
    );
    driver.now += 2_000;
    const searches = countSearches(driver);
    for (let batch = 0; batch < count / 1_000; batch += 1)
      applyAll(
        driver,
        driver.store.dueLeases(instant(driver.now), 1_000).map(({ id, renewal }) => expire(id, renewal)),
      );
    expect([driver.store.nextDue(), searches() < 9]).toEqual([null, true]);
  });
});
