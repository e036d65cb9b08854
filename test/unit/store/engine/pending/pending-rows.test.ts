import { expect, it, vi } from "vitest";
import { PendingRows } from "../../../../../src/store/engine/pending/pending-rows.ts";
import { logSemantics } from "../../../../../src/store/shared/semantics.ts";
import { instant, leaseId, logTime } from "../../../../../src/support/brand.ts";
import { NewerFormat, readableFormat } from "../../../../../src/support/storage/formats.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { compact, enqueue, grant, put, renew, revoke, smallLimits } from "../../../../support/store/driver.ts";
import { done, Jobs } from "../../../../support/store/job-driver.ts";

const count = ({ sql }: Jobs, from: string): unknown => sql.all(`SELECT count(*) AS n FROM ${from}`)[0]?.["n"];
const storing = (jobs: Jobs): unknown => count(jobs, "batches WHERE pending IS NOT NULL");
const openAsFormat8 = ({ sql }: Jobs): number => readableFormat(sql, { name: "store", format: 8 });
const direct = (): Jobs => new Jobs({ limits: { pendingCommandCharacters: 0 } });

function runJob(jobs: Jobs): void {
  const [job = ""] = jobs.add({});
  const { token } = jobs.claim();
  jobs.store.dueLeases(instant(jobs.now + 100_000), 1);
  jobs.store.jobs({ queue: jobs.queue, which: "running", after: null, limit: 9 });
  jobs.report(job, token, done());
}

function lock(jobs: Jobs): void {
  jobs.one(enqueue("door", "l"));
  jobs.one(revoke("l"));
}

function limit(jobs: Jobs): void {
  jobs.one({ type: "take-permits", name: "n", limit: 99, perMs: 1000, cost: 1, extra: 0, holdMs: 0 });
}

it.for([
  { name: "a job", work: runJob, rows: 3 },
  { name: "a lock", work: lock, rows: 4 },
  { name: "a limit", work: limit, rows: 1 },
])("[L28] $name writes only its batches and keys, also after a restart", ({ work, rows }) => {
  const jobs = new Jobs().upgrade();
  work(jobs);
  expect(jobs.rowsWritten(() => work(jobs))).toBe(rows);
  jobs.reopen();
  expect(jobs.rowsWritten(() => work(jobs))).toBe(rows);
});

it("[L15] [L28] a store has pending rows only from format 9 on", () => {
  const jobs = new Jobs().upgrade(logSemantics.jobRulesOf040);
  const older = jobs.store.openSnapshot().page(null);
  runJob(jobs);
  expect([openAsFormat8(jobs), storing(jobs)]).toEqual([8, 0]);
  runJob(jobs.upgrade());
  expect(storing(jobs)).toBe(3);
  expect(() => openAsFormat8(jobs)).toThrow(NewerFormat);
  jobs.store.beginLoad();
  expect(older.type === "page" && jobs.store.loadPage(older.rows)).toBeNull();
  expect(jobs.store.provenSemantics).toBe(logSemantics.jobRulesOf040);
  jobs.reopen();
  expect(() => openAsFormat8(jobs)).toThrow(NewerFormat);
});

it("[L15] a store keeps format 9 until its log has newer semantics", () => {
  const jobs = new Jobs().upgrade(logSemantics.rulesOf050);
  const openAsFormat9 = (): number => readableFormat(jobs.sql, { name: "store", format: 9 });
  runJob(jobs);
  expect(openAsFormat9()).toBe(9);
  runJob(jobs.upgrade());
  jobs.reopen();
  expect(openAsFormat9).toThrow(NewerFormat);
});

it("[L28] adds the column to a store of format 8 with half a snapshot", () => {
  const jobs = new Jobs().upgrade(logSemantics.jobRulesOf040);
  runJob(jobs);
  const digest = jobs.store.digest();
  jobs.store.beginLoad();
  for (const table of ["batches", "before_batches"]) jobs.sql.all(`ALTER TABLE ${table} DROP COLUMN pending`);
  jobs.reopen();
  expect([jobs.store.digest(), openAsFormat8(jobs)]).toEqual([digest, 8]);
});

it("[L29] a statement that does not merge sees the pending rows", () => {
  const jobs = new Jobs().upgrade();
  limit(jobs);
  expect(count(jobs, "rate_limits")).toBe(0);
  expect(jobs.store.rateLimits.page("", null, 9, jobs.now).rows).toHaveLength(1);
});

it("[L29] a page is full although its first rows are deleted", () => {
  const jobs = new Jobs().upgrade();
  for (const name of ["a", "b"]) jobs.one(put(name, "", { lease: "l" }));
  jobs.store.digest();
  jobs.one(put("a", ""));
  expect(jobs.store.leaseKeys(leaseId("l"), 1)).toHaveLength(1);
});

it.for(["\ufffd", "a\0b", "a\nb", "12"])("[L29] reads the lease %j as its table would", (id) => {
  const [found, expected] = [new Jobs(), direct()].map((jobs) => {
    jobs.upgrade().one(grant(id));
    return [jobs.one(renew(id)), jobs.store.dueLeases(instant(jobs.now + 100_000), 9)];
  });
  expect(found).toEqual(expected);
});

it("[L29] text that SQLite would change is written directly", () => {
  const jobs = new Jobs().upgrade();
  const pending = new PendingRows(jobs.sql, true);
  pending.beginBatch(logTime(jobs.now), true);
  pending.rateLimits.put([["\ud800", 1, "[]"]]);
  expect(count(jobs, "rate_limits")).toBe(1);
});

it.for(["INTO job_order", "INTO leases", "UPDATE batches"])("[L30] loses nothing if a flush stops at %s", (text) => {
  const [jobs, expected] = [new Jobs().upgrade(), direct().upgrade()];
  const apply = jobs.applyText.bind(jobs);
  jobs.applyText = (batch) => (expected.applyText(batch), apply(batch));
  jobs.add({}, {});
  jobs.claim();
  const all = jobs.sql.all.bind(jobs.sql);
  const failing = vi.spyOn(jobs.sql, "all").mockImplementation((statement, ...bindings) => {
    if (statement.includes(text)) throw new Error("stopped");
    return all(statement, ...bindings);
  });
  expect(() => jobs.store.digest()).toThrow("stopped");
  failing.mockRestore();
  jobs.reopen();
  expect(jobs.store.digest()).toBe(expected.store.digest());
});

it("[L30] a restart does not read changes that were flushed", () => {
  const jobs = new Jobs().upgrade();
  jobs.one(grant("l"));
  jobs.store.digest();
  jobs.reopen();
  expect(jobs.rowsWritten(() => jobs.store.digest())).toBe(0);
});

it("[L30] clearing batches neither loses a change nor brings an old one back", () => {
  const jobs = new Jobs({ limits: smallLimits }).upgrade();
  // The first of these batches stays, because it changes a key.
  jobs.apply(jobs.command(put("k", "")), jobs.command(grant("old")));
  jobs.one(revoke("old"));
  jobs.store.digest();
  jobs.one(grant("new"));
  for (let batch = 0; batch < 10; batch += 1) {
    jobs.now += 1000;
    jobs.apply();
    jobs.reopen();
    expect(["old", "new"].map((id) => jobs.store.lease(leaseId(id))?.id)).toEqual([undefined, "new"]);
  }
});

it("[L30] freeing space at the quota loses no change", () => {
  let usedBytes = 0;
  const jobs = new Jobs({ usedBytes: () => usedBytes }).upgrade();
  jobs.one(grant("l"));
  const granted = jobs.store.appliedSlot;
  jobs.one(put("k", ""));
  jobs.one(compact(jobs.store.revision));
  usedBytes = limits.store.defaultQuotaBytes;
  jobs.store.rest();
  expect(jobs.store.firstKeptSlot).toBeGreaterThan(granted);
  jobs.reopen();
  expect(jobs.store.lease(leaseId("l"))).not.toBeNull();
});

it("[L31] a restart reads a limited number of batches", () => {
  const jobs = new Jobs().upgrade();
  jobs.one(grant("l"));
  for (let batch = 0; batch < 100; batch += 1) jobs.apply();
  expect([storing(jobs), count(jobs, "leases")]).toEqual([limits.store.pendingBatches, 1]);
});

it("[L31] a large batch writes directly", () => {
  const jobs = new Jobs().upgrade();
  jobs.add({ data: "x".repeat(limits.store.pendingCommandCharacters) });
  expect(storing(jobs)).toBe(0);
});
