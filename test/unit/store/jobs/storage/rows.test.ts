/** Rows without history in snapshots, watches and reads. */
import { describe, expect, it, vi } from "vitest";
import { startOf } from "../../../../../src/store/engine/history/events.ts";
import { recordKey, settingsKey, signals, stateKey, wakeKey } from "../../../../../src/store/jobs/storage/keys.ts";
import { readJob, readQueue } from "../../../../../src/store/jobs/storage/record.ts";
import { allOf } from "../../../../../src/store/engine/keys/ranges.ts";
import { decodeRows } from "../../../../../src/store/snapshot/snapshot-rows.ts";
import type { Snapshot } from "../../../../../src/store/snapshot/snapshot.ts";
import type { Store } from "../../../../../src/store/store.ts";
import { prefixRange, type KeyRange } from "../../../../../src/store/shared/transaction.ts";
import { logTime, slot } from "../../../../../src/support/brand.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { key, put, smallLimits } from "../../../../support/store/driver.ts";
import { done, Jobs, newJob } from "../../../../support/store/job-driver.ts";
import { copyOf, keysIn, progress } from "../stored.ts";

const queue = "encode";
const plain = (length: number) => Array.from({ length }, () => ({}));

it("[J27] a job's life changes no key", () => {
  const jobs = new Jobs();
  jobs.set({ attempts: 3 });
  const [job = ""] = jobs.add({ key: "k", group: "g" });
  const { token } = jobs.claim();
  for (const update of [progress, done()]) jobs.report(job, token, update);
  expect([jobs.sql.all("SELECT key FROM entries"), keysIn(jobs, "job"), jobs.store.revision]).toEqual([[], 0, 6]);
});

it("[L3] a batch with more rows than the cache holds gives the same rows as many batches", () => {
  const [one, many] = [new Jobs(), new Jobs()];
  const add = { type: "add", queue, jobs: plain(800).map(() => newJob({ data: "x".repeat(1000) })) } as const;
  const claim = { type: "claim", queue, max: 100, worker: null, leaseGroup: null } as const;
  const commands = [add, add, claim, add, claim].map((command) => one.command({ type: "jobs", command }));
  for (let at = 0; at < commands.length; at += 1) many.apply(...commands.slice(at, at + 1));
  // One batch may have only 1 MiB of text, so the commands bypass their encoding.
  one.store.apply(slot(1), "", { semantics: one.semantics, stamp: logTime(one.now), commands });
  const rows = ({ sql }: Jobs): string => JSON.stringify(sql.all("SELECT hex(key), mod, value FROM job_rows"));
  expect([rows(one) === rows(many), one.state]).toMatchObject([true, { waiting: 2200, running: 200 }]);
});

it("[L3] reading ahead does not replace a row that the batch has changed", () => {
  const jobs = new Jobs();
  const names = jobs.add({}, {}, {});
  jobs.reopen();
  const cancel = (job: string) => jobs.command({ type: "jobs", command: { type: "cancel", queue, job } });
  jobs.apply(...names.toReversed().map(cancel));
  jobs.reopen();
  expect(names.map((job) => jobs.job(job).state)).toEqual(["cancelled", "cancelled", "cancelled"]);
});

it.for(["mod = mod + 1", "value = value || ' '"])("[L2] the digest notices a row with %s", (change) => {
  const jobs = new Jobs();
  jobs.add({});
  const digest = jobs.store.digest();
  jobs.sql.all(`UPDATE job_rows SET ${change}`);
  expect(jobs.store.digest()).not.toBe(digest);
});

it("[L3] groups with unusual characters keep their order after a restart and a snapshot", () => {
  const jobs = new Jobs();
  const groups = ["a\0b", "a\0c", "a", "\ufeffa", "\u{1f600}", "\uffff", "a b"];
  jobs.add(...groups.flatMap((group) => [{ group, key: group }, { group }]));
  const copy = copyOf(jobs);
  copy.reopen();
  const claimed = jobs.claim(14).jobs;
  expect([claimed.length, copy.claim(14).jobs]).toEqual([14, claimed]);
});

it("a batch that has changed many rows refuses further commands of jobs", () => {
  const jobs = new Jobs();
  const add = { type: "add", queue, jobs: plain(1000).map(newJob) } as const;
  const outcomes = jobs.apply(...plain(11).map(() => jobs.command({ type: "jobs", command: add })));
  expect(outcomes.slice(9)).toMatchObject([{ type: "jobs" }, { type: "refused", why: "busy" }]);
});

describe("a snapshot", () => {
  function filled(snapshotPageBytes = smallLimits.snapshotPageBytes): Jobs {
    const jobs = new Jobs({
      limits: { ...smallLimits, snapshotPageBytes, endedJobs: 3, historyMs: 1e9, unchangedBatchMs: 1e9 },
    });
    for (const name of ["a", "encode"]) {
      jobs.queue = name;
      jobs.add(...plain(30).map((_, at) => ({ group: `g${at % 2}`, delayMs: (at % 3) * 10, key: `k${at}` })));
      jobs.claim(2);
    }
    return jobs;
  }

  function work(jobs: Jobs, name: string): void {
    Object.assign(jobs, { queue: name, now: jobs.now + 5 });
    const { jobs: names, token } = jobs.claim(2);
    for (const job of names) jobs.report(job, token, done());
    jobs.add({});
  }

  it.for([0, 1, 5, 30])("[L7] has the rows of its slot while the queues work from page %i on", (first) => {
    const jobs = filled();
    copyOf(jobs, (page) => (page >= first && page < first + 20 ? work(jobs, page % 2 ? "a" : "encode") : undefined));
  });

  it("[L7] has the state of a queue before its jobs, although a job changed first", () => {
    const jobs = new Jobs({ limits: { ...smallLimits, snapshotPageBytes: 1 } });
    for (jobs.queue of ["a", "encode"]) jobs.add({ delayMs: 5 }, { delayMs: 5, key: "k" });
    jobs.now += 5;
    jobs.claim();
    copyOf(jobs, (page) => (page === 0 ? jobs.claim() : undefined));
  });

  /** @returns the cursor of each page. */
  function read(snapshot: Snapshot, between: () => void): readonly (string | null)[] {
    const cursors: (string | null)[] = [null];
    for (;;) {
      const page = snapshot.page(cursors.at(-1) ?? null);
      if (page.type !== "page") throw new Error(page.type);
      if (page.next === null) return cursors;
      between();
      expect(snapshot.page(cursors.at(-1) ?? null).type).toBe("page");
      cursors.push(page.next);
    }
  }

  it("[L7] drops the copies that a peer has received once they are many, and then serves no slower peer", () => {
    const jobs = filled();
    const snapshot = jobs.store.openSnapshot();
    const waiting = jobs.store.jobs({ queue, which: "waiting", after: null, limit: 99 }).jobs.map((one) => one.key);
    let [most, page] = [0, 0];
    const cursors = read(snapshot, () => {
      const job = (page += 1) > 3 ? waiting.pop()?.slice(-20) : undefined;
      if (job !== undefined) jobs.change("cancel", job);
      most = Math.max(most, snapshot.copiedBytes);
    });
    expect(waiting).toEqual([]);
    expect(most).toBeGreaterThan(smallLimits.snapshotPageBytes);
    expect(most).toBeLessThan(8 * smallLimits.snapshotPageBytes);
    expect([null, cursors[3] ?? null].map((cursor) => snapshot.page(cursor).type)).toEqual(["overtaken", "overtaken"]);
  });

  it("[L7] serves a second peer while it has few copies, and copies nothing once it is closed", () => {
    const jobs = filled(1000);
    const snapshot = jobs.store.openSnapshot();
    jobs.add({ priority: 1 });
    const pages = read(snapshot, () => undefined).length;
    const bytes = snapshot.copiedBytes;
    expect([bytes > 0, read(snapshot, () => undefined).length]).toEqual([true, pages]);
    snapshot.close();
    work(jobs, queue);
    expect(snapshot.copiedBytes).toBe(bytes);
  });

  it("[L7] needs no memory for claims that began after it, and has those that ended or were renewed since", () => {
    const jobs = new Jobs({ limits: smallLimits });
    const [first = "", second = ""] = jobs.add({}, {}, {});
    const [ending, renewed] = [jobs.claim(), jobs.claim(), jobs.claim()];
    const snapshot = jobs.store.openSnapshot();
    jobs.add({});
    const bytes = snapshot.copiedBytes;
    for (let round = 0; round < 3; round += 1) work(jobs, "other");
    jobs.queue = queue;
    expect(snapshot.copiedBytes).toBe(bytes);
    copyOf(jobs, (page) => {
      if (page > 0) return;
      jobs.report(first, ending.token, done());
      for (const update of [progress, progress]) jobs.report(second, renewed.token, update);
      jobs.claim();
    });
  });

  it("[L7] has four times as many rows of jobs in a page as other rows", () => {
    const jobs = new Jobs({ limits: { snapshotPageRows: 3 } });
    jobs.add(...plain(20));
    const page = jobs.store.openSnapshot().page(null);
    expect(page.type === "page" && decodeRows(page.rows)).toHaveLength(12);
  });

  it("[L7] is closed when its copies exceed their limit", () => {
    const jobs = filled();
    const snapshot = jobs.store.openSnapshot();
    const limit = vi.spyOn(limits.store, "snapshotChangeBytes", "get").mockReturnValue(500 as never);
    for (const { key: job } of jobs.store.jobs({ queue, which: "waiting", after: null, limit: 5 }).jobs)
      jobs.change("cancel", job.slice(-20));
    limit.mockRestore();
    expect(snapshot.page(null)).toEqual({ type: "gone" });
  });

  it("refuses rows and cursors that no replica writes", () => {
    const rows = [
      ["j", "jja\0b", 1, "{}"],
      ["j", "ka", 1, "{}"],
      ["j", "jja\0b", 0, "{}"],
      ["j", "jja\0b", 1, null],
    ];
    expect(rows.map((row) => decodeRows(JSON.stringify([row]))?.length)).toEqual([1, undefined, undefined, undefined]);
    const snapshot = filled().store.openSnapshot();
    const cursors = [
      ["j", 1, 0, "jb"],
      ["j", 2, 0, "jb"],
      ["x", 1, 0, "jb"],
      ["j", 1, 0, 7],
      ["j", 1, 1, "jb"],
    ];
    const types = cursors.map((cursor) => snapshot.page(JSON.stringify(cursor)).type);
    expect(types).toEqual(["page", "malformed", "malformed", "malformed", "overtaken"]);
  });
});

describe("a watch", () => {
  const bounds = { events: 10, bytes: 1e6, changes: 100 };
  function eventsOf({ store }: { readonly store: Store }, range: KeyRange, from: number) {
    const found = store.events({ range, from: startOf(from), puts: true, deletes: true, previous: false }, bounds);
    if (found.type !== "events") throw new Error(found.type);
    return found;
  }

  it.for([true, false])("of a job gets its last change, and its deletion (a row from the start: %s)", (isCurrent) => {
    const jobs = isCurrent ? new Jobs() : new Jobs().beforeUpgrade();
    const [job = "", other = ""] = jobs.add({}, {});
    const range = { key: recordKey(queue, job), end: null };
    const { token } = jobs.upgrade().claim(2);
    jobs.report(other, token, done());
    expect(eventsOf(jobs, range, token + 1)).toMatchObject({ events: [], next: startOf(token + 2) });
    jobs.store.takeTouched();
    jobs.report(job, token, done());
    expect(jobs.store.takeTouched()).toContain(range.key);
    for (const from of [token, token + 2]) {
      const { events, next } = eventsOf(jobs, range, from);
      expect(events.map(({ type, entry }) => [type, readJob(entry.value).state])).toEqual([["put", "done"]]);
      expect(next).toEqual(startOf(token + 3));
    }
    jobs.bulk("delete", "done");
    expect(eventsOf(jobs, range, token + 3).events).toMatchObject([{ type: "delete" }]);
    expect(eventsOf(jobs, range, token + 4).events).toEqual([]);
  });

  it("of a queue's signals gets new jobs and settings", () => {
    const jobs = new Jobs();
    jobs.add({});
    jobs.set({ attempts: 2 });
    const changed = (from: number) => eventsOf(jobs, prefixRange(signals(queue)), from).events.map((e) => e.entry.key);
    expect([2, 3, 4].map(changed)).toEqual([[wakeKey(queue), settingsKey(queue)], [settingsKey(queue)], []]);
  });

  it("[N2] of a key passes over a limited number of batches that changed only rows", () => {
    const jobs = new Jobs();
    for (let at = 0; at < 15; at += 1) jobs.add({});
    jobs.one(put("a", "1"));
    const range = { key: key("a"), end: null };
    const first = eventsOf(jobs, range, 2);
    expect(first).toMatchObject({ events: [], next: startOf(13) });
    expect(eventsOf(jobs, range, first.next.revision).events).toHaveLength(1);
  });
});

it("a transaction reads the counts of a queue", () => {
  const jobs = new Jobs();
  jobs.one(put("a", "1"));
  jobs.add({}, {});
  const success = [settingsKey(queue), stateKey(queue), key("a")].map(
    (one) => ({ type: "range", query: allOf({ key: one, end: null }) }) as const,
  );
  const read = jobs.store.readTransaction({ compares: [], success, failure: [] });
  const ranges = typeof read === "string" ? [] : read.responses.filter((one) => one.type === "range");
  expect(ranges.map(({ count }) => count)).toEqual([0, 1, 1]);
  expect(ranges[1]?.entries.map(({ value }) => readQueue(value).waiting)).toEqual([2]);
});

it("a listing begins at its first page for the cursor of another state", () => {
  const jobs = new Jobs();
  const names = jobs.add(...plain(4));
  for (const job of names.slice(2)) jobs.change("cancel", job);
  const page = (which: "waiting" | "cancelled", after: string | null) =>
    jobs.store.jobs({ queue, which, after, limit: 1 });
  expect(page("cancelled", page("waiting", null).next)).toEqual(page("cancelled", null));
  expect(page("waiting", page("cancelled", null).next)).toEqual(page("waiting", null));
});
