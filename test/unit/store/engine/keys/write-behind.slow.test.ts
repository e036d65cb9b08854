/** Write-behind of key rows is invisible to readers, even if the process crashes at any point. */
import { describe, expect, test } from "vitest";
import type { Operation } from "../../../../../src/store/shared/command.ts";
import { userKey } from "../../../../../src/store/shared/key-space.ts";
import { logTime, requestId, revision } from "../../../../../src/support/brand.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import { compact, Driver, key, loadFrom, put, remove, smallLimits } from "../../../../support/store/driver.ts";

const limits = { ...smallLimits, historyRevisions: 100_000 };
const names = Array.from({ length: 90 }, (_, n) => `k${String(n).padStart(2, "0")}`);

/** Two stores that apply the same commands, with and without write-behind. */
class Pair {
  readonly atOnce = new Driver({ limits: { ...limits, unwrittenRows: 0 } });
  readonly behind: Driver;

  constructor(unwrittenRows: number) {
    this.behind = new Driver({ limits: { ...limits, unwrittenRows } });
  }

  apply(...operations: readonly Operation[]): void {
    const text = this.atOnce.batch(operations.map((one) => this.atOnce.command(one)));
    const outcomes = this.atOnce.applyText(text);
    expect(outcomes.map(({ type }) => type)).not.toContain("deadline-too-far");
    expect(this.behind.applyText(text)).toEqual(outcomes);
  }

  /** Compares one key at every revision, and all keys at the current revision. */
  compare(name: string): void {
    const read = ({ store }: Driver) =>
      Array.from({ length: store.revision }, (_, n) => store.getAt(key(name), revision(n + 1)));
    expect(read(this.behind)).toEqual(read(this.atOnce));
    expect(this.behind.store.digest()).toBe(this.atOnce.store.digest());
  }
}

const rowCount = ({ sql }: Driver): unknown => sql.all("SELECT count(*) AS n FROM entries")[0]?.["n"];

describe("[L9] keys written behind their batches", () => {
  test("[L9] read the same at every revision, with a restart after any batch", () => {
    for (const every of [1, 2, 5]) {
      const pair = new Pair(200);
      for (let round = 0; round < 14; round += 1) {
        const some = names.filter((_, n) => (n + round) % 3 > 0);
        pair.apply(...some.map((name) => put(name, `${name} ${round}`)));
        if (round % 4 === 1) pair.apply(remove("k07"), put("k08", "leased", { lease: "L" }));
        if (round % every === 0) pair.behind.reopen();
        if (round % 6 === 5) pair.compare(names[round] ?? "");
        if (round % 6 === 5) pair.behind.reopen();
      }
      for (const name of ["k00", "k07", "k08", "k89"]) pair.compare(name);
    }
  });

  test("[L9, X1] also with an idempotency key, and a retry after a restart is not applied again", () => {
    const { behind } = new Pair(200);
    const keyed = (id: string, value: string, fingerprint = "f") => ({
      ...behind.command(put("a", value)),
      id: requestId(id),
      fingerprint,
    });
    const commands = [keyed("batch/key/0", "first"), keyed("batch/key/1", "second")];
    const outcomes = behind.apply(...commands);
    expect(rowCount(behind)).toBe(0);
    behind.reopen();
    expect(behind.apply(...commands, keyed("batch/key/1", "other", "g"))).toEqual([...outcomes, { type: "id-reused" }]);
    expect(behind.store.get(key("a"))).toMatchObject({ version: 2, value: utf8("second") });

    // Of two commands with one id, the first is refused without a trace. A restart must not take its value.
    behind.apply({ ...keyed("batch/key/2", "late"), deadline: logTime(1) }, keyed("batch/key/2", "third", "g"));
    behind.reopen();
    expect(behind.store.get(key("a"))).toMatchObject({ version: 3, value: utf8("third") });
  });

  test("[L9] are flushed in key order with later batches, and leave the buffer", () => {
    const { behind } = new Pair(200);
    for (let round = 0; round < 2; round += 1) behind.apply(...names.map((name) => behind.command(put(name, "1"))));
    expect(rowCount(behind)).toBe(0);
    behind.apply(...names.map((name) => behind.command(put(name, "2"))));
    expect(rowCount(behind)).toBeGreaterThan(0);
    expect(rowCount(behind)).toBeLessThan(3 * names.length);
    behind.apply();
    behind.apply();
    expect(rowCount(behind)).toBe(3 * names.length);
    behind.reopen();
    expect(behind.rowsWritten(() => behind.page("k"))).toBe(0);
  });

  test("[L9] no batch writes very many of them, not even of a single key", () => {
    const pair = new Pair(400);
    const most = Array.from({ length: 120 }, (_, round) =>
      pair.behind.rowsWritten(() => pair.apply(...Array.from({ length: 10 }, (_, n) => put("a", `${round} ${n}`)))),
    );
    // A batch's own row, the mark, and 64 others.
    expect(Math.max(...most)).toBeGreaterThan(60);
    expect(Math.max(...most)).toBeLessThanOrEqual(66);
    pair.behind.reopen();
    pair.compare("a");
  });

  test("[L9] keep every byte of a key and of what it holds", () => {
    const { behind } = new Pair(1_000);
    const bytes = [[0], [0x61, 0, 0x62], [0x7f, 0x80, 0xff], [0xc3, 0xa9], [0xef, 0xbb, 0xbf, 0x61], []] as const;
    const all = bytes.flatMap((name) =>
      bytes.map((value, n) => [userKey(Uint8Array.of(...name, 0x30 + n)), value] as const),
    );
    const read = () => all.map(([name]) => [...(behind.store.get(name)?.value ?? [1])]);
    for (const [name, value] of all) {
      behind.one({ type: "put", key: name, value: Uint8Array.from(value), condition: { type: "always" } });
    }
    expect(rowCount(behind)).toBe(0);
    expect(read()).toEqual(all.map(([, value]) => value));
    // After this flush, a restart replays no batch, so the reads come from the table.
    while (behind.store.mayRest) behind.store.rest();
    expect(rowCount(behind)).toBe(all.length);
    behind.reopen();
    expect(read()).toEqual(all.map(([, value]) => value));
  });

  test("[L9] are written when their span of keys is read, and the others stay buffered", () => {
    const pair = new Pair(1_000);
    for (let round = 0; round < 3; round += 1)
      pair.apply(...["a", "ab", "b", "c"].map((name) => put(name, `${round}`)));
    for (const { store } of [pair.behind, pair.atOnce]) expect(store.count(key("x"), 10)).toBe(0);
    expect(rowCount(pair.behind)).toBe(0);
    expect(pair.behind.page("a").entries).toEqual(pair.atOnce.page("a").entries);
    expect(rowCount(pair.behind)).toBe(6);
    expect(pair.behind.page("").entries).toEqual(pair.atOnce.page("").entries);
    expect(rowCount(pair.behind)).toBe(12);
  });

  test("[L9] leave when nothing more comes, some at a time, and a restart finds them all", () => {
    const { behind } = new Pair(1_000);
    for (let round = 0; round < 4; round += 1) {
      behind.apply(...names.map((name) => behind.command(put(name, String(round)))));
    }
    behind.store.rest();
    expect(rowCount(behind)).toBe(125);
    while (behind.store.mayRest) behind.store.rest();
    expect(rowCount(behind)).toBe(4 * names.length);
    behind.reopen();
    expect(behind.store.mayRest).toBe(false);
    expect(behind.rowsWritten(() => behind.page(""))).toBe(0);
  });

  test("[L9] stay buffered if there are only a few", () => {
    const { behind } = new Pair(1_000);
    for (const name of ["a", "b", "c"]) behind.one(put(name, "1"));
    expect(behind.store.mayRest).toBe(false);
    expect(behind.rowsWritten(() => behind.store.rest())).toBe(0);
    behind.one(put("d", "1"));
    expect(behind.store.mayRest).toBe(true);
  });

  test("[L9] a key that was deleted stays so after a restart, whether its rows had left or not", () => {
    for (const rests of [false, true]) {
      const { behind } = new Pair(1_000);
      for (let n = 0; n < 8; n += 1) behind.one(put("a", String(n)));
      while (rests && behind.store.mayRest) behind.store.rest();
      behind.one(remove("a"));
      behind.reopen();
      expect(behind.store.get(key("a"))).toBeNull();
      expect(behind.one(put("a", "again"))).toMatchObject({ version: 1 });
    }
  });

  test("[L9] what was removed is not made again", () => {
    const pair = new Pair(10_000);
    for (let n = 0; n < 10; n += 1) pair.apply(put("a", String(n)));
    pair.apply(put("b", "1"));
    for (const { store } of [pair.behind, pair.atOnce]) store.digest();
    pair.apply(compact(9));
    for (let n = 0; n < 4; n += 1) pair.apply();
    pair.behind.reopen();
    pair.compare("a");
    expect(rowCount(pair.behind)).toBe(rowCount(pair.atOnce));
  });

  test("[X1] [L9] are delayed also if their outcome has a row of its own", () => {
    const { behind } = new Pair(10_000);
    behind.one(put("plain", "x"));
    behind.one(put("keyed", "x"), { fingerprint: "f" });
    behind.one(put("far", "x"), { deadline: behind.now + 5_000 });
    expect(rowCount(behind)).toBe(0);
    behind.reopen();
    expect(["plain", "keyed", "far"].map((name) => behind.value(name))).toEqual(["x", "x", "x"]);
  });

  test("[X1] [L9] a command that came again makes no row", () => {
    const { behind } = new Pair(10_000);
    const first = (deadline: number) => behind.command(put("a", "0"), { id: "again", deadline });
    behind.apply(first(behind.now + 10));
    for (let n = 1; n < 5; n += 1) behind.one(put("a", String(n)));
    behind.one(compact(6));
    for (let n = 0; n < 4; n += 1) behind.apply();
    const [outcome] = behind.apply(first(behind.now + 50), behind.command(put("b", "1")));
    expect(outcome).toMatchObject({ type: "put", revision: 2 });
    behind.page("a");
    const before = rowCount(behind);
    behind.reopen();
    behind.page("a");
    expect(rowCount(behind)).toBe(before);
  });

  test("[X1] [L9] a command that appears twice in one batch puts nothing back", () => {
    const { behind } = new Pair(10_000);
    const first = behind.command(put("a", "0"), { id: "twice", deadline: behind.now + 10 });
    const again = behind.command(put("a", "0"), { id: "twice", deadline: behind.now + 40 });
    behind.apply(first, behind.command(put("a", "1")), again);
    behind.reopen();
    expect(behind.value("a")).toBe("1");
    expect(behind.one(put("a", "2"))).toMatchObject({ version: 3 });
  });

  test("[L9] are made again only where they waited, and written once however often the process dies", () => {
    const { behind } = new Pair(10_000);
    behind.one(put("small", "x"));
    for (let n = 0; n < 5; n += 1) behind.one(put(`large-${n}`, "x".repeat(1_000)));
    expect(rowCount(behind)).toBe(5);
    behind.reopen();
    // The one row, and the mark.
    expect(behind.rowsWritten(() => behind.page(""))).toBe(2);
    behind.reopen();
    expect(behind.rowsWritten(() => behind.page(""))).toBe(0);
  });

  test("[L9] a restart reads no more than some megabytes of batches again", () => {
    const { behind } = new Pair(1_000_000);
    behind.one(put("small", "x"));
    for (let n = 0; n < 40; n += 1) behind.one(put("large", "x".repeat(500_000)));
    const real = behind.sql.all.bind(behind.sql);
    let read = 0;
    behind.sql.all = (statement, ...bindings) => {
      const found = real(statement, ...bindings);
      if (statement.includes("value, outcomes FROM batches")) read += String(found[0]?.["value"]).length;
      return found;
    };
    behind.reopen();
    expect(read).toBeLessThan(17_000_000);
    expect(behind.value("small")).toBe("x");
  });

  test("[L9] are written before their batch is cleared", () => {
    const driver = new Driver({ limits: { ...smallLimits, clearedBatchesPerApply: 1, unwrittenRows: 10_000 } });
    driver.one(put("old", "kept"));
    for (let n = 0; n < 30; n += 1) {
      driver.now += 50;
      driver.one(put("new", String(n), { lease: "L", ttlMs: 100_000 }));
      driver.reopen();
      expect(driver.value("old")).toBe("kept");
    }
    expect(driver.store.firstKeptSlot).toBeGreaterThan(5);
  });

  test("[L7] [L9] are included in a snapshot, and are not replayed after loading it", () => {
    const pair = new Pair(10_000);
    for (const name of names) pair.apply(put(name, name));
    const target = loadFrom(pair.behind);
    target.reopen();
    expect(target.store.digest()).toBe(pair.atOnce.store.digest());
    target.one(put("k00", "after"), { id: "later" });
    target.reopen();
    expect(target.value("k00")).toBe("after");
    expect(target.value("k89")).toBe("k89");
  });
});
