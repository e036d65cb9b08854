import { describe, expect, test } from "vitest";
import { operationCodec } from "../../../../src/store/commands/operation-table.ts";
import { startOf } from "../../../../src/store/engine/history/events.ts";
import { ageOf, jobName, leaseOfClaim, recordKey } from "../../../../src/store/jobs/storage/keys.ts";
import { electionPrefix, userRange } from "../../../../src/store/shared/key-space.ts";
import type { RestoreCommand } from "../../../../src/store/restore/command.ts";
import { tableNames } from "../../../../src/store/engine/schema.ts";
import { answer } from "../../../../src/replica/reads/query.ts";
import { instant, leaseId, revision, slot } from "../../../../src/support/brand.ts";
import { utf8 } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import {
  compact,
  enqueue,
  expire,
  grant,
  key,
  loadFrom,
  put,
  queue,
  remove,
  smallLimits,
} from "../../../support/store/driver.ts";
import type { Driver } from "../../../support/store/driver.ts";
import type { Jobs } from "../../../support/store/job-driver.ts";
import { backUp, commandsOf, newStore, restore, restoring, rowsOf, run, step } from "./driver.ts";
import { day, filled } from "./filled.ts";

const rowsIn = ({ sql, store }: Driver, statement: string) => (store.digest(), sql.all(statement));
const stagedTables = (driver: Driver) =>
  driver.sql.all("SELECT name FROM sqlite_master WHERE name GLOB '*staged_*' OR name GLOB '*restore_pages'");
const eventsFrom = ({ store }: Driver, from: number) =>
  store.events(
    { range: userRange, from: startOf(from), puts: true, deletes: true, previous: false },
    { events: 10, bytes: 1000, changes: 1000 },
  );

describe("what a backup contains", () => {
  const current = "version > 0 AND mod = (SELECT max(mod) FROM entries AS newer WHERE newer.key = entries.key)";
  /** By table: the rows that a restore must reproduce, or null for history. A new table needs a line here. */
  const kept: Readonly<Record<string, string | null>> = {
    entries: `SELECT key, mod, create_revision, version, lease, value, size FROM entries WHERE ${current}`,
    large_values: "SELECT value FROM large_values",
    batches: null,
    changes: null,
    leases: "SELECT id, ttl_ms, granted, herd FROM leases",
    key_leases: "SELECT id, expires, ttl_ms FROM key_leases",
    lease_keys: "SELECT * FROM lease_keys",
    job_rows: "SELECT * FROM job_rows",
    job_order: "SELECT queue, list, grp, entries FROM job_order",
    stored_outcomes: "SELECT * FROM stored_outcomes WHERE fingerprint IS NOT NULL",
    sessions: "SELECT * FROM sessions",
    rate_limits: "SELECT * FROM rate_limits",
    store_meta: "SELECT * FROM store_meta WHERE name = 'semantics'",
  };

  test.each(tableNames)("[Y8] a restore reproduces the table %s, unless it is history", (table) => {
    const statement = kept[table];
    if (statement === undefined) throw new Error(`add the table ${table} to backups, and to this test`);
    if (statement === null) return;
    const source = filled();
    const target = restore(newStore(), backUp(source));
    expect(rowsIn(source, statement)).not.toEqual([]);
    expect(rowsIn(target, statement)).toEqual(rowsIn(source, statement));
  });

  test("[Y8] a backup is the state at its revision, whatever is written meanwhile", () => {
    const [quiet, busy] = [filled(), filled()];
    let round = 0;
    const backup = backUp(busy, () => {
      round += 1;
      busy.one(put("plain", `later ${round}`), { order: { session: "s", sequence: round + 1 } });
      busy.one(put(`zebra ${round}`, "x", { lease: `new ${round}` }));
      busy.apply(busy.command(remove("large")), busy.command(remove("leased")));
      busy.add({ data: round });
      busy.claim();
    });
    const distinct = ({ pages }: typeof backup) =>
      new Set(pages.flat().flatMap((line) => (line.type === "outcome" ? [] : [JSON.stringify(line)])));
    expect(round).toBeGreaterThan(5);
    expect(distinct(backup)).toEqual(distinct(backUp(quiet)));
  });

  test("a namespace that was never written has an empty backup, and gets no table", () => {
    const source = newStore();
    expect(backUp(source)).toEqual({ revision: 1, time: 0, pages: [[]] });
    expect(source.store.exists).toBe(false);
    expect(source.store.backupPage("reader", "[]")).toBeNull();
  });

  test("a backup is gone after a silence, after too many others, and after a compaction beyond it", () => {
    const { store } = filled();
    const begin = (id: string) => store.backupPage(id, null)?.next ?? "";
    const cursor = begin("a");
    store.backups.closeUnused(limits.backup.backupUnreadMs);
    expect(store.backupPage("a", cursor)).not.toBeNull();
    store.backups.closeUnused(2 * limits.backup.backupUnreadMs + 1);
    expect(store.backupPage("a", cursor)).toBeNull();
    for (let reader = 0; reader <= limits.backup.openBackups; reader += 1) begin(String(reader));
    expect([store.backupPage("0", cursor), store.backupPage("1", cursor)?.slot]).toEqual([null, store.appliedSlot]);
    const source = filled();
    const compacting = () => {
      source.one(put("plain", "later"));
      source.one(compact(source.store.revision));
    };
    expect(() => backUp(source, compacting)).toThrow("gone");
  });

  test("the jobs that are stored as keys keep their order", () => {
    const source = newStore().beforeUpgrade();
    source.add({ data: 1 }, { data: 2, priority: 9 }, { data: 3, group: "g" });
    const target = restore(newStore(), backUp(source));
    expect(target.taken(3)).toEqual(source.upgrade().taken(3));
  });
});

describe("revisions", () => {
  test("[Y2] the same backup gets a higher revision each time, also where nothing is known of the earlier ones", () => {
    const backup = backUp(filled());
    const first = restore(newStore(), backup);
    for (let write = 0; write < 50; write += 1) first.one(put("k", "v"));
    const elsewhere = newStore();
    elsewhere.now = first.now + 1;
    expect(restore(elsewhere, backup).store.revision).toBeGreaterThan(first.store.revision);
  });

  test("[Y2] the revision is above those of the store and of the backup, even if the clock is behind them", () => {
    const first = restore(newStore(), backUp(filled()));
    first.one(put("k", "v"));
    const later = backUp(first);
    expect(restore(newStore(), later).store.revision).toBeGreaterThan(later.revision + 1);
    expect(restore(first, backUp(filled())).store.revision).toBeGreaterThan(later.revision + 1);
    expect(eventsFrom(first, later.revision + 1).type).toBe("compacted");
  });

  test("[Y2] everything before is compacted, and every index has risen", () => {
    const target = filled();
    const before = target.store.revision;
    target.store.takeTouched();
    const { store } = restore(target, backUp(target));
    const compacted = { type: "compacted", compactedRevision: store.revision };
    expect([eventsFrom(target, before + 1), store.getAt(key("plain"), before)]).toEqual([compacted, compacted]);
    expect([store.takeTouched(), store.takeChangedQueues()]).toEqual([null, null]);
    expect(store.lastChange({ key: key("absent"), end: null })).toBe(store.revision);
    target.one(put("next", "x"));
    expect(eventsFrom(target, compacted.compactedRevision)).toMatchObject({
      events: [{ entry: { key: key("next") } }],
    });
  });

  test("clearing the history from before a restore deletes no restored key", () => {
    const target = newStore(smallLimits);
    target.one(put("k", "first"));
    const backup = backUp(target);
    target.one(put("k", "second"));
    restore(target, backup);
    for (let write = 0; write < 30; write += 1, target.now += 100) target.one(put("other", "x"));
    target.reopen();
    expect(target.value("k")).toBe("first");
  });

  test("jobs that are added after a restore are younger than the restored ones", () => {
    const ages = [1, 1e11 - 1, 1e11, 1.8e14, 1.8e14 + 1].map((at) => ageOf(jobName(revision(at), 9999)));
    expect(ages.every((age, at) => Number.isSafeInteger(age) && age > (ages[at - 1] ?? 0))).toBe(true);
  });
});

describe("fencing tokens", () => {
  test("[Y3] the holder of a lock or an election as of the backup holds nothing", () => {
    const source = newStore();
    source.one(enqueue("lock", "holder"));
    const guard = { key: queue("lock"), token: source.store.revision };
    const election = electionPrefix(utf8("e"));
    source.one({ type: "join", waitList: election, value: utf8(""), lease: { id: leaseId("leader"), ttlMs: 9 } });
    const backup = backUp(source);
    expect(backup.pages.flat().filter(({ type }) => type === "record")).toHaveLength(2);
    const target = restore(newStore(), backup);
    expect(target.one(put("k", "v"), { guard })).toMatchObject({ why: "lock-lost" });
    expect([target.store.count(election, 9), target.store.leases("", 9)]).toEqual([0, []]);
    target.one(enqueue("lock", "next"));
    expect(target.one(put("k", "v"), { guard: { ...guard, token: target.store.revision } }).type).toBe("put");
  });

  test("[Y3] an attempt from before the restore can do nothing, and its job runs again after its lease", () => {
    const source = newStore();
    const [job = ""] = source.add({ data: 1 });
    const { token } = source.claim();
    const target = restore(newStore(), backUp(source));
    const guard = { key: recordKey(target.queue, job), token: revision(token), attempt: true } as const;
    expect(target.one(put("k", "v"), { guard })).toMatchObject({ why: "attempt-lost" });
    expect(target.report(job, token, { type: "done", result: null })).toBe("lost");
    expect(target.store.claimedJobs(target.queue, [job], token)).toEqual([]);
    const lease = target.store.lease(leaseOfClaim(target.queue, revision(token)));
    target.now += day;
    target.one(expire(lease?.id ?? "", lease?.renewal ?? 0));
    target.now += day;
    const next = target.claim();
    expect([next.jobs, next.token > token]).toEqual([[job], true]);
    expect(target.report(job, next.token, { type: "done", result: null })).toBe("ok");
  });

  test("[J38] the successor of a deleted job still waits for that job's attempt, and then runs", () => {
    const source = newStore();
    const [old = ""] = source.add({ key: "k" });
    source.claim();
    source.bulk("delete", "all");
    const successor = source.add({ key: "k" });
    const target = restore(newStore(), backUp(source));
    expect([target.claimableIn, target.claim().jobs]).toEqual([null, []]);
    target.expireAfterLease();
    expect([target.find(old), target.claim().jobs]).toEqual([null, successor]);
  });
});

describe("time", () => {
  test("[Y4] a lease begins its full term at the switch, and an earlier command does not end it", () => {
    const source = filled();
    const before = source.store.lease(leaseId("own"));
    const commands = commandsOf(backUp(source));
    run(source, commands.slice(0, -1));
    source.now += day;
    run(source, commands.slice(-1));
    expect(source.store.lease(leaseId("own"))).toEqual({
      ...before,
      renewal: source.store.appliedSlot,
      renewedAt: source.now,
    });
    expect(source.store.dueLeases(instant(source.now + 999), 9)).toEqual([]);
    source.now += 1000;
    source.one(expire("own", before?.renewal ?? 0));
    expect(source.value("leased")).toBe("x");
  });

  test("a lease that had ended with keys left stays ended", () => {
    const source = newStore();
    for (const name of ["a", "b"]) source.one(put(name, "x", { lease: "l" }));
    source.one({ type: "revoke", lease: leaseId("l"), atMost: 1 });
    const target = restore(newStore(), backUp(source));
    expect([target.store.lease(leaseId("l")), target.value("b")]).toEqual([null, "x"]);
    expect(target.store.dueLeases(instant(target.now + 1000), 9)).toHaveLength(1);
  });

  test("[Y4] log time does not go back, and a backup from the future is refused", () => {
    const backup = backUp(filled());
    const [near, far] = [newStore(), newStore()];
    near.now -= limits.store.stampAheadMs;
    const commands = commandsOf(backup);
    run(near, commands.slice(0, -1));
    near.one(restoring(commands.at(-1) ?? { type: "close" }), { deadline: backup.time });
    expect(near.store.logTime).toBe(backup.time);
    far.now -= limits.store.stampAheadMs + 1;
    expect(() => restore(far, backup)).toThrow("begin: from-the-future");
  });

  test("[Y5] a retry gets its first outcome, and a session continues, however old the backup is", () => {
    const target = newStore();
    target.now += 30 * day;
    const { revision: restored } = restore(target, backUp(filled())).store;
    const retry = target.one(put("plain", "new"), { id: "keyed", fingerprint: "f" });
    expect([retry, target.store.revision]).toMatchObject([{ type: "put", revision: 3 }, restored]);
    const outcome = target.one(put("k", "v"), { order: { session: "s", sequence: 1 } });
    expect(outcome).toEqual({ type: "out-of-order", expected: 2 });
  });
});

describe("half a restore", () => {
  test("[Y7] nothing of it is read, the store goes on, and another restore replaces it", () => {
    const target = newStore();
    target.one(put("mine", "1"));
    const abandoned = commandsOf(backUp(filled()));
    run(target, abandoned.slice(0, -1));
    target.reopen();
    expect(target.page("").entries.map((entry) => entry.key)).toEqual([key("mine")]);
    expect([target.claim().jobs, target.store.leases("", 9)]).toEqual([[], []]);
    const other = newStore();
    other.one(put("other", "2"));
    const commands = commandsOf(backUp(other));
    run(target, commands.slice(0, 1));
    expect(abandoned.slice(-2).map((command) => step(target, command))).toEqual(["not-running", "not-running"]);
    run(target, commands.slice(1));
    expect(target.page("").entries.map((entry) => entry.key)).toEqual([key("other")]);
    expect(stagedTables(target)).toEqual([]);
  });

  test("[Y7] it does not finish without all pages, and takes them only in order", () => {
    const target = newStore();
    const commands = commandsOf(backUp(filled()));
    run(target, commands.slice(0, -3));
    expect(commands.slice(-2).map((command) => step(target, command))).toEqual(["pages-missing", "pages-missing"]);
    expect(target.value("plain")).toBeNull();
  });

  test("repeated commands change nothing, also after the switch", () => {
    const target = newStore();
    const commands = commandsOf(backUp(filled()), "");
    for (let sent = 1; sent <= commands.length; sent += 1) run(target, commands.slice(0, sent));
    target.one(put("plain", "later"));
    run(target, commands);
    expect([target.value("plain"), stagedTables(target)]).toEqual(["later", []]);
  });

  test("a cancelled restore leaves no tables, and a late last command switches nothing", () => {
    const target = newStore();
    const commands = commandsOf(backUp(filled()));
    const last = commands.at(-1) as Extract<RestoreCommand, { type: "finish" }>;
    run(target, commands.slice(0, -1));
    expect(target.one(restoring(last), { deadline: target.now - 1 }).type).toBe("past-deadline");
    expect([step(target, { type: "cancel", id: last.id }), step(target, last)]).toEqual(["ok", "not-running"]);
    expect([target.value("plain"), stagedTables(target)]).toEqual([null, []]);
  });

  const entry = { type: "key", key: "k", value: "v", createRevision: 2, modRevision: 2, version: 1 };
  const job = { type: "job-row", space: "job", key: `q\0${"0".repeat(20)}`, value: "{}", modRevision: 2 };
  test.each([
    ["a row that is none", [["k"]]],
    ["a key above the backup's revision", rowsOf([{ ...entry, modRevision: 6 }])],
    ["a job above the backup's revision", rowsOf([{ ...job, modRevision: 6 }])],
    ["a deletion", [["k", "kk", 2, 0, 0, null, null]]],
    ["history", [["c", 2]]],
    ["a job that is no JSON", rowsOf([entry, { ...job, value: "{" }])],
  ])("[Y7] %s ends it, and does not stop the replica", (_, rows) => {
    const target = newStore();
    run(target, [{ type: "begin", id: "r", revision: revision(5), time: 0, vacant: "" }]);
    expect(step(target, { type: "rows", id: "r", page: 0, rows })).toBe("invalid-rows");
    expect([step(target, { type: "finish", id: "r", pages: 0 }), stagedTables(target)]).toEqual(["not-running", []]);
  });
});

describe("an empty namespace", () => {
  test.each<[string, (target: Jobs) => unknown]>([
    ["a key", (target) => target.one(put("k", "v"))],
    ["a job", (target) => target.add({})],
    ["a lease", (target) => target.one(grant("1"))],
  ])("[Y9] %s prevents a restore, also if it arrives meanwhile", (_, write) => {
    const [before, meanwhile] = [newStore(), newStore()];
    const commands = commandsOf(backUp(filled()), "");
    write(before);
    expect(() => run(before, commands)).toThrow("begin: not-empty");
    run(meanwhile, commands.slice(0, -1));
    write(meanwhile);
    expect(() => run(meanwhile, commands.slice(-1))).toThrow("finish: not-empty");
    expect([meanwhile.value("plain"), stagedTables(meanwhile)]).toEqual([null, []]);
  });

  test("deleted keys do not count, and with a prefix only its keys do", () => {
    const target = newStore();
    target.apply(target.command(put("k", "v")), target.command(remove("k")));
    const backup = backUp(filled());
    run(target, commandsOf(backup, ""));
    run(target, commandsOf(backup, key("q")));
    expect(() => run(target, commandsOf(backup, key("p")))).toThrow("not-empty");
  });

  test("a write in the batch of the switch is not lost", () => {
    const target = newStore();
    const commands = commandsOf(backUp(filled()), "").map((command) => target.command(restoring(command)));
    target.apply(...commands.slice(0, -1));
    target.apply(target.command(put("before", "1")), ...commands.slice(-1), target.command(put("after", "2")));
    target.reopen();
    expect(["before", "after", "plain"].map((name) => target.value(name))).toEqual(["1", "2", "new"]);
  });

  test("[Y1] a closed namespace refuses reads and writes until a restore has finished", () => {
    const target = newStore();
    const commands = commandsOf(backUp(filled()), "");
    run(target, [{ type: "close" }, ...commands.slice(0, -1)]);
    const closed = loadFrom(target);
    const read = () => answer(closed.store, { type: "get", key: key("plain") }, instant(0));
    const refused = { type: "refused", why: "awaits-restore" };
    expect([closed.one(enqueue("lock", "l")), read()]).toMatchObject([refused, refused]);
    run(closed, commands.slice(-1));
    expect([closed.one(enqueue("lock", "l")).type, read().type]).toEqual(["joined", "entry"]);
  });
});

describe("replicas", () => {
  test("[L7] one that abandons a snapshot keeps its staged rows", () => {
    const target = newStore();
    const commands = commandsOf(backUp(filled()));
    run(target, commands.slice(0, -1));
    target.store.beginLoad();
    target.reopen();
    run(target, commands.slice(-1));
    expect(target.value("plain")).toBe("new");
  });

  test("a snapshot is gone if its staged pages are", () => {
    const source = newStore({ snapshotPageRows: 1 });
    const backup = backUp(filled());
    run(source, commandsOf(backup).slice(0, -1));
    expect(() => loadFrom(source, () => run(source, commandsOf(backup).slice(0, 1)))).toThrow("gone");
  });

  test("[Y12] one that needs a snapshot during a long restore gets it after the switch", () => {
    const source = newStore({ keptRestorePages: 2 });
    const commands = commandsOf(backUp(filled()));
    run(source, commands.slice(0, 3));
    expect(loadFrom(source).store.restores.running?.pages).toBe(2);
    run(source, commands.slice(3, 4));
    expect(() => loadFrom(source)).toThrow("gone");
    expect(source.sql.all("SELECT page FROM restore_pages")).toEqual([{ page: 0 }, { page: 1 }]);
    expect(() => backUp(source)).not.toThrow();
    run(source, commands.slice(4));
    expect(loadFrom(source).store.digest()).toBe(source.store.digest());
  });

  test("one that is a little behind the switch still gets batches", () => {
    const target = newStore();
    for (let write = 0; write < 40; write += 1) target.one(put("k", "v"));
    const { store } = restore(target, backUp(target));
    const from = (behind: number) => store.batchesFrom(slot(store.appliedSlot - behind), Infinity, 99);
    expect(from(limits.backup.batchesKeptByRestore)).toHaveLength(limits.backup.batchesKeptByRestore + 1);
    expect(from(limits.backup.batchesKeptByRestore + 1)).toBe("gone");
  });

  test.each([
    [["b", "r", 0, 0, null]],
    [["b", "r", 1, 0, 5]],
    [["r", "r", -1, []]],
    [["r", "r", 0, {}]],
    [["f", "", 0]],
    [["c"]],
  ])("[W1] the command %j is malformed", (packed) => expect(operationCodec.read(["R", packed]).type).toBe("malformed"));
});
