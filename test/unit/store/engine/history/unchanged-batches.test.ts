/** Batches that change no key, such as renewals, are deleted early. Only their log entries are lost. */
import { expect, test } from "vitest";
import { startOf, type StoreEvent } from "../../../../../src/store/engine/history/events.ts";
import { prefixRange } from "../../../../../src/store/shared/transaction.ts";
import { SnapshotServer } from "../../../../../src/replica/sync/snapshot-server.ts";
import { instant, slot } from "../../../../../src/support/brand.ts";
import { seededRandom } from "../../../../../src/support/random.ts";
import { Driver, grant, key, loadFrom, put, renew } from "../../../../support/store/driver.ts";

const long = { historyMs: 1_000_000, historyRevisions: 1_000, keptSlots: 4, commandLifeMs: 5, stampAheadMs: 5 };
const rounds = 20;

/** Each round writes one key and renews a lease nine times, a millisecond apart. */
function grown(unchangedBatchMs: number, keptSlots = 4): Driver {
  const driver = new Driver({ limits: { ...long, unchangedBatchMs, keptSlots } });
  driver.one(grant("L", 1_000_000));
  for (let round = 0; round < rounds; round += 1) {
    driver.one(put("a", String(round)));
    for (let n = 0; n < 9; n += 1) {
      driver.now += 1;
      driver.one(renew("L"));
    }
  }
  return driver;
}

const rowsOf = ({ sql }: Driver): unknown => sql.all("SELECT count(*) AS n FROM batches")[0]?.["n"];

function changesOf({ store }: Driver): readonly StoreEvent[] {
  const query = { range: prefixRange(key("a")), from: startOf(2), puts: true, deletes: true, previous: true };
  const found = store.events(query, { events: 100, bytes: 100_000, changes: 1_000 });
  if (found.type !== "events") throw new Error(found.type);
  return found.events;
}

test("[L9] batches without changes are cleared early, and every revision and event stays", () => {
  const [kept, cleared] = [grown(1_000_000), grown(20)];
  expect([rowsOf(kept), Number(rowsOf(cleared)) < 50]).toEqual([1 + 10 * rounds, true]);
  for (const driver of [cleared, loadFrom(cleared)]) {
    expect(driver.store.digest()).toBe(kept.store.digest());
    expect(changesOf(driver)).toEqual(changesOf(kept));
    expect(changesOf(driver)).toHaveLength(rounds);
    driver.reopen();
    expect([driver.store.compactedRevision, changesOf(driver)]).toEqual([0, changesOf(kept)]);
  }
});

test("[L7] a replica that needs one of them is told to load a snapshot, also after a restart", () => {
  const driver = grown(20);
  for (let times = 0; times < 2; times += 1) {
    const { store } = driver;
    expect(store.firstKeptSlot).toBeGreaterThan(100);
    expect(store.batchesFrom(slot(store.firstKeptSlot - 1), 100_000, 1_000)).toBe("gone");
    const batches = store.batchesFrom(store.firstKeptSlot, 100_000, 1_000);
    const slots = batches === "gone" ? [] : batches.map((one) => one.slot as number);
    expect(slots).toEqual(slots.map((_, n) => store.firstKeptSlot + n));
    expect(slots.at(-1)).toBe(store.appliedSlot);
    driver.reopen();
  }
});

test("[L7] the batches after a snapshot are kept for as long as a peer reads it", () => {
  const driver = grown(20);
  const needed = driver.store.appliedSlot;
  const renewOften = (isRead: boolean): void => {
    for (let n = 0; n < 100; n += 1) {
      driver.store.holdHistory(isRead ? needed : Infinity);
      driver.now += 1;
      driver.one(renew("L"));
    }
  };
  renewOften(true);
  expect(driver.store.firstKeptSlot).toBe(needed);
  renewOften(false);
  expect(driver.store.firstKeptSlot).toBeGreaterThan(needed + 1);
});

test("[L7] a peer gets a new snapshot if the history of the shared one is gone", () => {
  const driver = grown(20);
  const snapshots = new SnapshotServer(driver.store);
  const open = (): unknown =>
    snapshots.page({ type: "snapshot", id: null, cursor: null }, instant(1), seededRandom(1), "weur");
  open();
  for (let n = 0; n < 100; n += 1) {
    driver.one(put("a", "new"));
    driver.one({ type: "compact", revision: driver.store.revision });
  }
  expect(open()).toMatchObject({ type: "snapshot-page", slot: driver.store.appliedSlot });
});

test("costs no further written rows, but for one in every tenth of the slots that are kept", () => {
  const [kept, cleared] = [grown(1_000_000, 50), grown(20, 50)];
  const gone = Number(rowsOf(kept)) - Number(rowsOf(cleared));
  // Each row is deleted once in any case.
  expect(cleared.sql.changes - kept.sql.changes).toBeLessThanOrEqual(Math.ceil(1.2 * gone));
});

test.each([0, 10, 300])("a replica that restarts after each batch deletes them too, behind %i puts", (puts) => {
  const driver = new Driver({ limits: { ...long, unchangedBatchMs: 20, keptSlots: 60, unwrittenRows: 3 } });
  driver.one(grant("L", 1_000_000));
  for (let n = 0; n < puts; n += 1) driver.one(put("a", String(n)));
  for (let n = 0; n < 200; n += 1) {
    driver.reopen();
    driver.now += 1;
    driver.one(renew("L"));
  }
  expect(rowsOf(driver)).toBeLessThan(puts + 70);
});
