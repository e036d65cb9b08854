/** Key leases in large numbers, and in snapshots and backups. `test/sim/property/key-ttl.test.ts` has their model. */
import { expect, test, vi } from "vitest";
import { instant, leaseId } from "../../../../../src/support/brand.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import {
  Driver,
  grant,
  key,
  keyExpires,
  loadFrom,
  put,
  remove,
  renew,
  smallLimits,
  txn,
} from "../../../../support/store/driver.ts";
import { deleteStep, exists, rangeFrom, transaction } from "../../../../support/store/transactions.ts";
import { backUp, newStore, restore } from "../../restore/driver.ts";

const leaseOf = ({ store }: Driver, name: string) => store.get(key(name))?.lease ?? leaseId("none");
const create = (name: string) => put(name, "new", { condition: { type: "absent" } });
const clear = (from: string, to: string) =>
  txn({ compares: [], success: [{ type: "delete", range: rangeFrom(from, to), previous: false }], failure: [] });

test("[E16] many expired keys delay only the commands that cover them, and no statement reads them all", () => {
  const driver = new Driver();
  for (const part of ["a", "b", "c"])
    driver.apply(...Array.from({ length: 400 }, (_, at) => driver.command(put(`m${part}${at}`, "", { ttl: 100 }))));
  driver.one(put("z", "", { ttl: 200 }));
  driver.one(grant("7", 300));
  driver.now += 1000;
  const statements = vi.spyOn(driver.sql, "all");
  driver.reopen();
  expect(driver.store.dueLeases(instant(driver.now), 2)).toMatchObject([{ id: "7" }, { ofKey: true }]);
  expect(driver.one(create("mc399"))).toMatchObject({ version: 1 });
  expect(driver.one(clear("y", "zz"))).toMatchObject({ responses: [{ deleted: 0 }] });
  expect(driver.one(clear("m", "n"))).toMatchObject({ why: "busy" });
  expect(driver.one(clear("m", "n"))).toMatchObject({ responses: [{ deleted: 1 }] });
  const used = new Map(
    statements.mock.calls.filter(([text]) => text.includes("FROM key_leases")).map((call) => [call[0], call]),
  );
  expect(used.size).toBeGreaterThan(3);
  for (const [text, ...bindings] of used.values()) {
    const plan = driver.sql.all(`EXPLAIN QUERY PLAN ${text}`, ...bindings).map((row) => String(row["detail"]));
    for (const line of plan) expect(line, text).toMatch(text.endsWith("LIMIT 1") ? /USING COVERING INDEX/ : /^SEARCH/);
  }
});

test("[E17] a read of a large range waits only for its own expired keys", () => {
  const driver = new Driver();
  const fill = (prefix: string, options = {}): unknown =>
    driver.apply(...Array.from({ length: 1000 }, (_, at) => driver.command(put(`${prefix}${at}`, "", options))));
  for (let part = 0; part < 11; part += 1) fill(`a${part}/`);
  for (const part of ["b", "c"]) fill(part, { ttl: 100 });
  driver.one(put("az", "", { ttl: 200 }));
  const awaited = (ms: number) => driver.store.expiredAmong([rangeFrom("a", "b")], driver.now + ms).map(({ id }) => id);
  expect([awaited(100), awaited(200)]).toEqual([[], [leaseOf(driver, "az")]]);
  for (const ranges of [
    [rangeFrom("a", "az"), rangeFrom("az", "b")],
    [rangeFrom("a0", "b"), rangeFrom("0", "1")],
  ])
    expect(driver.store.expiredAmong(ranges, driver.now + 200)).toMatchObject([{ id: leaseOf(driver, "az") }]);
  // L3: a command still ends the other keys first, as under semantics 8.
  driver.now += 100;
  const before = driver.store.revision;
  driver.one(clear("a", "b"));
  expect(driver.store.revision - before).toBe(1000);
});

test("[E15] [L9] a key that has kept its ttl still has it after a restart", () => {
  const driver = new Driver();
  driver.one(put("a", "1", { ttl: 100 }));
  const lease = leaseOf(driver, "a");
  const keeping = {
    type: "put",
    key: key("a"),
    value: utf8("2"),
    condition: { type: "always" },
    keepsLease: true,
  } as const;
  expect(driver.one(keeping)).toMatchObject({ version: 2 });
  driver.reopen();
  expect([leaseOf(driver, "a"), driver.store.keyExpiry(lease)]).toEqual([lease, driver.now + 100]);
  driver.now += 100;
  expect(driver.one(keeping)).toMatchObject({ why: "key-not-found" });
});

test("[E16] neither a comparison nor the branch of its failure sees an expired key", () => {
  const driver = new Driver();
  driver.apply(...["a", "b"].map((name) => driver.command(put(name, "", { ttl: 100 }))));
  driver.now += 100;
  expect(driver.one(txn(transaction([exists("a")], [], [deleteStep("b")])))).toMatchObject({
    responses: [{ deleted: 0 }],
  });
});

test("[E16] a later key with a longer ttl does not delay an expiry", () => {
  const driver = new Driver();
  driver.one(put("brief", "", { ttl: 100 }));
  driver.one(put("long", "", { ttl: 9000 }));
  driver.now += 100;
  expect(driver.one(create("brief")).type).toBe("put");
});

test("[E18] a key lease gets no grace until it is renewed, and takes further keys with it", () => {
  const driver = new Driver();
  driver.apply(...["a", "b"].map((name) => driver.command(put(name, "", { ttl: 100 }))));
  driver.one(renew(leaseOf(driver, "b")));
  driver.one(put("further", "", { tie: leaseOf(driver, "a") }));
  driver.now += 100;
  expect(driver.one({ type: "grace", lease: leaseOf(driver, "a"), renewal: 1 }).type).toBe("expired");
  expect(driver.one({ type: "grace", lease: leaseOf(driver, "b"), renewal: 2 }).type).toBe("renewed");
  expect(driver.one(put("late", "", { tie: leaseOf(driver, "a") }))).toMatchObject({ why: "lease-not-found" });
  expect(driver.page("").entries).toMatchObject([{ key: key("b") }]);
});

test("[L7] a snapshot has the key leases of its slot, whatever changes meanwhile", () => {
  const driver = new Driver({ limits: smallLimits });
  for (const name of ["a", "b", "c", "d"]) driver.one(put(name, "", { ttl: 100 }));
  for (const id of ["1", "7", "word"]) driver.one(grant(id));
  const leases = driver.store.leases("", 100);
  const changes = [remove("a"), put("b", "", { ttl: 500 }), renew(leaseOf(driver, "c"))];
  const loaded = loadFrom(driver, (page) => page === 0 && driver.apply(...changes.map((one) => driver.command(one))));
  expect([leases.length, loaded.store.leases("", 100)]).toEqual([7, leases]);
});

test("[E20] [L10] an instant of expiry needs the new semantics, and survives a restore", () => {
  const [source, target] = [newStore(), newStore()];
  const expires = source.now + 9_123;
  const write = { ...put("a", ""), ...keyExpires(expires) };

  source.one(write);
  target.now += 5000;
  restore(target, backUp(source));
  expect(target.store.firstKeyExpiry).toBe(expires);
});

test("[E19] a restore gives a key no new time", () => {
  const [source, target] = [newStore(), newStore()];
  source.one(put("brief", "", { ttl: 1000 }));
  source.one(put("long", "", { ttl: 9000 }));
  target.now += 5000;
  const backup = backUp(source);
  restore(target, backup);
  expect(["brief", "long"].map((name) => target.one(create(name)).type)).toEqual(["put", "condition-failed"]);
  expect(target.store.firstKeyExpiry).toBe(source.now + 9000);
});
