import { describe, expect, it } from "vitest";
import { startOf } from "../../../../src/store/engine/history/events.ts";
import { stateOf, usageText } from "../../../../src/store/settings/usage.ts";
import { leaseId, revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { NodeSql } from "../../../support/node-sql.ts";
import { compact, Driver, grant, key, loadFrom, put, remove, renew, txn } from "../../../support/store/driver.ts";
import { backUp, commandsOf, newStore, step } from "../restore/driver.ts";
import { deleteStep, rangeFrom, transaction } from "../../../support/store/transactions.ts";
import { SEMANTICS } from "../../../../src/store/shared/semantics.ts";

const quotaBytes = 1_000_000;

const usedPages = "SELECT (SELECT * FROM pragma_page_count) - (SELECT * FROM pragma_freelist_count) AS n";
const bytesOf = (sql: NodeSql): number => 4096 * Number(sql.all(usedPages)[0]?.["n"]);

function measured(bytes = quotaBytes): Driver {
  const sql = new NodeSql();
  const driver = new Driver({ usedBytes: () => bytesOf(sql) }, sql);
  driver.semantics = SEMANTICS;
  driver.one({ type: "quota", bytes });
  return driver;
}

function sized(usedBytes: number): Driver {
  const driver = new Driver({ usedBytes: () => usedBytes });
  driver.semantics = SEMANTICS;
  return driver;
}

function fill(driver: Driver, valueBytes: number, keys = Infinity): void {
  for (let at = 0; at < keys && stateOf(driver.store.usage) !== "exceeded"; at += 1)
    driver.one(put(`a${at}`, "x".repeat(valueBytes)));
}

function deleteAll(driver: Driver): void {
  driver.one(txn(transaction([], [deleteStep("a", "b")])));
  driver.one(compact(driver.store.revision));
}

/** @returns the number of steps. */
function rest({ store }: Driver): number {
  for (let steps = 0; steps < 1000; steps += 1) {
    if (!store.mayRest) return steps;
    store.rest();
  }
  throw new Error("the store never comes to rest");
}

describe("a store at its quota", () => {
  it.each([100, 1_000, 50_000])("[O5] shrinks after a deletion and a compaction, with values of %i bytes", (bytes) => {
    const driver = measured();
    fill(driver, bytes);
    driver.now += 60_000;
    deleteAll(driver);
    rest(driver);
    expect(driver.store.usage.usedBytes).toBeLessThan(quotaBytes / 8);
  });

  it("[O5] has room for a key that is rewritten for ever, and keeps the last hour of its history", () => {
    const driver = measured();
    for (let write = 0; write < 200; write += 1) {
      driver.now += limits.store.historyMs / 4;
      driver.one(put("a", "x".repeat(10_000)));
      driver.reopen();
      expect(stateOf(driver.store.usage)).not.toBe("exceeded");
      expect(driver.store.compactedRevision).toBeLessThanOrEqual(driver.store.revision - 3);
    }
  });

  it("[O5] keeps old history near the quota, and frees all of it beyond the quota", () => {
    const driver = measured(2 * quotaBytes);
    while (stateOf(driver.store.usage) === "ok") driver.one(put("a", "x".repeat(2_000)));
    driver.now += limits.store.historyMs;
    driver.apply();
    rest(driver);
    expect(driver.store.compactedRevision).toBe(0);
    driver.one({ type: "quota", bytes: 1.5 * quotaBytes });
    rest(driver);
    expect(driver.store.usage.usedBytes).toBeLessThan(quotaBytes / 8);
  });

  it("[Y12] holds a long restore about once", () => {
    const source = newStore();
    const [keys, valueBytes] = [400, 10_000];
    for (let at = 0; at < keys; at += 1) source.one(put(`a${at}`, "x".repeat(valueBytes)));
    const sql = new NodeSql();
    const usedBytes = (): number => limits.store.defaultQuotaBytes - 1_000_000 + bytesOf(sql);
    const target = new Driver({ limits: { keptRestorePages: 2 }, usedBytes }, sql);
    target.semantics = SEMANTICS;
    let most = 0;
    for (const command of commandsOf(backUp(source))) {
      target.now += limits.store.reclaimKeptMs / 2;
      expect(step(target, command)).toBe("ok");
      most = Math.max(most, bytesOf(sql));
    }
    expect(most / (keys * valueBytes)).toBeLessThan(1.4);
    expect(target.value("a399")).toHaveLength(valueBytes);
  });

  it("[O5] changes no logical row, and keeps recent outcomes over a restart and in a snapshot", () => {
    const [full, other] = [measured(), new Driver()];
    other.semantics = SEMANTICS;
    other.one({ type: "quota", bytes: quotaBytes });
    for (const driver of [full, other]) {
      driver.one(put("kept", "1"), { id: "first" });
      for (let at = 0; at < 12; at += 1) driver.one(put(`a${at}`, "x".repeat(50_000)));
      deleteAll(driver);
    }
    rest(full);
    full.reopen();
    expect([full.store.firstKeptSlot, other.store.firstKeptSlot]).toEqual([full.store.appliedSlot, 1]);
    expect([full.store.digest(), loadFrom(full).store.digest()]).toEqual([other.store.digest(), other.store.digest()]);
    expect(full.one(put("kept", "1"), { id: "first" })).toMatchObject({ version: 1, revision: 3 });
    expect(full.value("kept")).toBe("1");
  });

  it("[O5] keeps the history after the compacted revision", () => {
    const driver = measured();
    fill(driver, 50_000);
    driver.one(compact(5));
    rest(driver);
    const query = { range: rangeFrom("a", "b"), puts: true, deletes: true, previous: false };
    const eventsFrom = (at: number) =>
      driver.store.events({ ...query, from: startOf(at) }, { events: 1, bytes: 1, changes: 9 });
    expect(eventsFrom(5)).toEqual({ type: "compacted", compactedRevision: 6 });
    expect(eventsFrom(6)).toMatchObject({ events: [{ entry: { key: key("a3"), modRevision: revision(6) } }] });
  });

  it("[O5] shrinks while batches arrive, but keeps the latest ones for its peers", () => {
    const driver = measured();
    fill(driver, 50_000);
    deleteAll(driver);
    driver.now += limits.store.reclaimKeptMs - 1;
    driver.apply();
    expect(driver.store.firstKeptSlot).toBe(1);
    fill(driver, 50_000);
    deleteAll(driver);
    driver.now += limits.store.reclaimKeptMs;
    driver.apply();
    expect([driver.store.firstKeptSlot, stateOf(driver.store.usage)]).toEqual([driver.store.appliedSlot, "ok"]);
  });

  describe.each(["peer", "backup"] as const)("while the snapshot of a %s is read", (reader) => {
    function reading() {
      const driver = sized(limits.store.defaultQuotaBytes);
      driver.one(put("a", "1"));
      driver.one(compact(driver.store.revision));
      const snapshot = driver.store.openSnapshot(reader);
      snapshot.page(null);
      const after = (ms: number): string => {
        driver.now += ms;
        for (let batch = 0; batch < 3; batch += 1) driver.apply();
        rest(driver);
        return driver.store.firstKeptSlot <= snapshot.slot ? "kept" : "deleted";
      };
      return { driver, snapshot, after };
    }

    it("[O5] keeps the batches from its slot on, until the reader has been silent for a while", () => {
      const { snapshot, after } = reading();
      expect([after(limits.store.unchangedBatchMs - 1), snapshot.page(null).type]).toEqual(["kept", "page"]);
      expect([after(limits.store.unchangedBatchMs - 1), after(1)]).toEqual(["kept", "deleted"]);
    });

    it("[O5] frees the space of a later compaction", () => {
      const { driver, after } = reading();
      deleteAll(driver);
      expect(after(0)).toBe("deleted");
    });
  });

  it("[O5] deletes expired outcomes and sessions in bounded steps after one further batch", () => {
    const driver = measured();
    const deadline = driver.now + 60_000;
    for (let batch = 0; batch < 5; batch += 1) {
      const names = Array.from({ length: 1000 }, (_, at) => `${batch}-${at}`.padEnd(100));
      driver.apply(
        ...names.map((id) =>
          driver.command(remove("a"), { id, fingerprint: "f", deadline, order: { session: id, sequence: 1 } }),
        ),
      );
    }
    rest(driver);
    driver.now += 2 * limits.store.sessionLifeMs;
    driver.apply();
    expect(rest(driver)).toBeGreaterThan(2);
    const count = (table: string) => driver.sql.all(`SELECT count(*) AS n FROM ${table}`)[0]?.["n"];
    expect([count("stored_outcomes"), count("sessions")]).toEqual([0, 0]);
  });
});

it("a store far below its quota measures once for each batch", () => {
  let measurements = 0;
  const driver = new Driver({ usedBytes: () => (measurements += 1) });
  driver.semantics = SEMANTICS;
  for (let at = 0; at < 6; at += 1) driver.one(put("a", String(at)));
  expect([rest(driver), driver.store.usage.quotaBytes]).toEqual([0, limits.store.defaultQuotaBytes]);
  expect(measurements).toBe(7);
});

describe("an idle store far below its quota, after a compaction", () => {
  function filled(keys: number, valueBytes: number): Driver {
    const driver = measured(limits.store.defaultQuotaBytes);
    driver.store.peersSlot = Infinity;
    driver.one(put("kept", "1"));
    fill(driver, valueBytes, keys);
    driver.now += 60_000;
    return driver;
  }

  /** Compacts to the revision after the deletion, which shares its batch. That revision adds one row. */
  function deleteAndPass(driver: Driver): void {
    const deletion = txn(transaction([], [deleteStep("a", "b")]));
    driver.apply(driver.command(deletion), driver.command(put("later", "1")));
    driver.one(compact(driver.store.revision));
  }

  const rowsOf = ({ sql }: Driver): number => sql.all("SELECT key FROM entries").length;

  function eventsAt({ store }: Driver, at: number, previous: boolean) {
    const query = { range: rangeFrom("a", "b"), puts: true, deletes: true, previous, from: startOf(at) };
    return store.events(query, { events: 1, bytes: 1, changes: 9 });
  }

  it.each([
    [2_000, 200],
    [10, 100_000],
  ])("[O5] frees %i deleted values of %i bytes, with a restart after each step", (keys, valueBytes) => {
    const driver = filled(keys, valueBytes);
    deleteAndPass(driver);
    const digest = driver.store.digest();
    for (let step = 0; step < 40; step += 1) {
      driver.store.rest();
      driver.reopen();
      driver.store.peersSlot = Infinity;
    }
    expect([driver.store.mayRest, rowsOf(driver)]).toEqual([false, 3]);
    expect(driver.store.usage.usedBytes).toBeLessThan(150_000);
    expect([driver.store.digest(), loadFrom(driver).store.digest()]).toEqual([digest, digest]);
  });

  it("[V3] [N3] still serves the compacted revision, with the values that it has deleted", () => {
    const driver = filled(10, 10_000);
    deleteAll(driver);
    const compacted = driver.store.revision;
    driver.one(put("kept", "2"));
    rest(driver);
    for (const one of [driver, loadFrom(driver)]) {
      expect(one.store.compactedRevision).toBe(compacted);
      expect(eventsAt(one, compacted, false)).toMatchObject({ events: [{ type: "delete" }] });
      expect(eventsAt(one, compacted, true)).toMatchObject({ events: [{ previous: { key: key("a0") } }] });
    }
  });

  it("[O5] keeps the deleted values of the compacted revision, and of later revisions in its batch", () => {
    const driver = filled(2, 100_000);
    driver.one(put("a-small", "1"));
    driver.apply(...["a-small", "a0", "a1"].map((name) => driver.command(remove(name))));
    const first = driver.store.revision - 2;
    driver.one(compact(first));
    rest(driver);
    expect(eventsAt(driver, first, true)).toMatchObject({ events: [{ previous: { key: key("a-small") } }] });
    driver.one(compact(first + 1));
    rest(driver);
    expect(eventsAt(driver, first + 2, true)).toMatchObject({ events: [{ previous: { key: key("a1") } }] });
  });

  it("[L30] loses no pending row with the batches", () => {
    const driver = filled(1, 10);
    driver.one(grant("L", 60_000));
    for (let times = 0; times < 5; times += 1) driver.one(renew("L"));
    for (const value of ["2", "3"]) driver.one(put("kept", value));
    driver.one(compact(driver.store.revision));
    const lease = driver.store.lease(leaseId("L"));
    rest(driver);
    driver.reopen();
    expect(driver.store.lease(leaseId("L"))).toEqual(lease);
  });

  it("[O5] waits for an open snapshot", () => {
    const driver = filled(10, 10_000);
    const snapshot = driver.store.openSnapshot("backup");
    const page = snapshot.page(null);
    deleteAndPass(driver);
    rest(driver);
    const keysIn = (one: typeof page): unknown => one.type === "page" && one.rows.match(/ka\d/g);
    expect([keysIn(snapshot.page(null)), keysIn(page)]).toEqual([keysIn(page), expect.any(Array)]);
    snapshot.close();
    rest(driver);
    expect(rowsOf(driver)).toBe(3);
  });

  it("[O5] waits for a peer that needs the batches, and lets no deleted key reappear", () => {
    const driver = filled(10, 10_000);
    driver.store.holdHistory(driver.store.appliedSlot);
    fill(driver, 10_000, 10);
    deleteAndPass(driver);
    rest(driver);
    expect(driver.page("a").entries).toEqual([]);
    driver.store.holdHistory(Infinity);
    rest(driver);
    expect(rowsOf(driver)).toBe(3);
  });

  it("[O5] frees the keys at once, and each batch when all peers have it", () => {
    const driver = sized(0);
    for (let times = 0; times < 2; times += 1) fill(driver, 1_000, 100);
    deleteAndPass(driver);
    rest(driver);
    expect([rowsOf(driver), driver.store.firstKeptSlot]).toEqual([1, 1]);
    const digest = driver.store.digest();
    for (const peersSlot of [150, 200]) {
      driver.store.peersSlot = peersSlot;
      rest(driver);
      expect(driver.store.firstKeptSlot).toBe(peersSlot + 1);
    }
    expect(loadFrom(driver).store.digest()).toBe(digest);
  });
});

it.each([
  [limits.store.reloadableBytes, 5e9, true],
  [limits.store.reloadableBytes + 1, 5e9, false],
  [5e9, 5e9, true],
])("[O5] a store of %i bytes with a quota of %i deletes batches that peers may need: %s", (used, bytes, deletes) => {
  const driver = sized(used);
  driver.one({ type: "quota", bytes });
  driver.one(compact(driver.store.revision));
  rest(driver);
  expect(driver.store.firstKeptSlot > 1).toBe(deletes);
});

it("the quota can be set and reset", () => {
  const driver = measured(5_000_000);
  expect(loadFrom(driver).store.usage.quotaBytes).toBe(5_000_000);
  driver.one({ type: "quota", bytes: null });
  expect(driver.store.usage.quotaBytes).toBe(limits.store.defaultQuotaBytes);
});

it("the states of the usage begin at their bounds", () => {
  const usage = (usedBytes: number) => ({ usedBytes, quotaBytes });
  expect([799_999, 800_000, 999_999, 1_000_000].map(usage).map(stateOf)).toEqual(["ok", "near", "near", "exceeded"]);
  expect(usageText(usage(1_234_000_000))).toBe("the namespace stores 1.23 GB, and its quota is 1 MB");
});
