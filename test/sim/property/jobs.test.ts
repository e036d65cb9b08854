/**
 * Random histories of one queue, against a plain list of jobs: which worker gets which job, which reports count, and
 * that no job is lost or runs after its end. Restarts and snapshots in between must change nothing.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { defaultSettings, type JobRecord, type QueueSettings } from "../../../src/store/jobs/storage/record.ts";
import { noCounts } from "../../../src/store/jobs/queues/throughput.ts";
import { slot } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { loadFrom, smallLimits } from "../../support/store/driver.ts";
import { Jobs } from "../../support/store/job-driver.ts";
import type { AttemptUpdate } from "../../../src/store/jobs/queues/job-commands.ts";

interface PlainJob {
  readonly name: string;
  readonly group: string;
  readonly priority: number;
  state: JobRecord["state"];
  readyAt: number;
  token: number;
  key: string | null;
  /** The key with which it was added. */
  readonly firstKey: string | null;
  /** The lease of its claim. */
  leaseMs: number;
  /** When its attempt is told to stop, or must end if it was told so. */
  deadline: number;
  stoppedBy: "timeout" | "cancel" | null;
  /** When its last attempt began, whether a client has cancelled that attempt, and whether its worker gave it back. */
  startedAt: number;
  isCancelled: boolean;
  isReleased: boolean;
  isDeleted: boolean;
}

const beyondEveryLeaseMs = 120_000;
const leaseMs = 10_000;
const perMs = 3000;
const groups = ["", "a", "b", "c"];
const saids: readonly AttemptUpdate[] = [
  { type: "beat", progress: null, checkpoint: null },
  { type: "beat", progress: 0.5, checkpoint: '"x"' },
  { type: "done", result: "1" },
  { type: "failed", message: "no", retry: true, afterMs: null },
  { type: "failed", message: "no", retry: true, afterMs: 0, stack: "at send" },
  { type: "failed", message: "no", retry: false, afterMs: null },
  { type: "released" },
  { type: "released", isUnstarted: true },
  { type: "snoozed", afterMs: 2000 },
];

const job = fc.record({
  group: fc.constantFrom(...groups),
  priority: fc.constantFrom(1, 5, 9),
  delayMs: fc.constantFrom(0, 0, 0, 500, 5000),
  key: fc.constantFrom(null, null, null, "k", "l"),
});
const step = fc.oneof(
  {
    weight: 2,
    arbitrary: fc.record({ type: fc.constant("add" as const), jobs: fc.array(job, { minLength: 1, maxLength: 5 }) }),
  },
  { weight: 3, arbitrary: fc.record({ type: fc.constant("claim" as const), max: fc.integer({ min: 1, max: 4 }) }) },
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant("report" as const),
      which: fc.nat(50),
      update: fc.constantFrom(...saids),
      isOld: fc.constantFrom(false, false, true),
    }),
  },
  fc.record({
    type: fc.constant("bulk" as const),
    action: fc.constantFrom("retry" as const, "retry" as const, "delete" as const),
    state: fc.constantFrom(...(["waiting", "running", "dead", "cancelled"] as const)),
  }),
  fc.record({
    type: fc.constantFrom("cancel" as const, "retry" as const, "promote" as const, "abort" as const),
    which: fc.nat(50),
  }),
  fc.record({
    type: fc.constant("wait" as const),
    ms: fc.constantFrom(1, 600, 2400, 4000, 11_000, beyondEveryLeaseMs),
  }),
  fc.record({
    type: fc.constant("settings" as const),
    changes: fc.record({
      concurrency: fc.constantFrom(null, 2, 5),
      perGroup: fc.constantFrom(null, 1, 2),
      ordered: fc.constantFrom(true, true, false),
      paused: fc.constantFrom(false, false, false, false, true),
      rate: fc.constantFrom(null, null, { jobs: 3, perMs }, { jobs: 6, perMs }),
      ratePerGroup: fc.constantFrom(null, null, { jobs: 1, perMs }, { jobs: 2, perMs }),
      timeoutMs: fc.constantFrom(null, 3000),
    }),
  }),
  fc.record({ type: fc.constantFrom("restart" as const, "snapshot" as const) }),
);
type Step = typeof step extends fc.Arbitrary<infer One> ? One : never;

class Judge {
  jobs = new Jobs({ limits: { ...smallLimits, endedJobs: 8 } });
  readonly plain = new Map<string, PlainJob>();
  settings: QueueSettings = defaultSettings;
  #claims = 0;
  readonly #total = { added: 0, done: 0, dead: 0, failed: 0 };
  #starts: number[] = [];
  #groupStarts: { readonly group: string; readonly at: number }[] = [];
  /** By group: the job whose retry holds it up. */
  readonly #holds = new Map<string, PlainJob>();

  do(one: Step): void {
    switch (one.type) {
      case "add":
        return this.#add(one.jobs);
      case "claim":
        return this.#claim(one.max);
      case "report":
        return this.#report(one.which, one.update, one.isOld);
      case "cancel":
      case "retry":
      case "promote":
      case "abort":
        return this.#change(one.type, this.#pick(one.which));
      case "bulk":
        return this.#bulk(one);
      case "wait":
        this.jobs.now += one.ms;
        this.jobs.expire();
        this.#tend();
        if (one.ms === beyondEveryLeaseMs) expect(this.jobs.state.running).toBe(0);
        return;
      case "settings":
        return this.#update({ ...one.changes, leaseMs });
      case "restart":
        return this.jobs.reopen();
      case "snapshot":
        return this.#carryOver();
    }
  }

  /** Each job with a key replaces the one that had it. */
  #add(jobs: Extract<Step, { type: "add" }>["jobs"]): void {
    const names = this.jobs.add(...jobs.map((one) => ({ ...one, replaces: true as const })));
    this.#total.added += jobs.length;
    for (const [index, { group, priority, delayMs, key }] of jobs.entries()) {
      const old = [...this.plain.values()].find((one) => key !== null && one.key === key);
      if (old !== undefined)
        Object.assign(old, { key: null, state: old.state === "waiting" ? "cancelled" : old.state });
      const [name = "", readyAt] = [names[index], delayMs === 0 ? 0 : this.jobs.now + delayMs];
      const attempt = { token: 0, leaseMs: 0, deadline: Infinity, stoppedBy: null, isDeleted: false };
      const unstarted = { ...attempt, startedAt: 0, isCancelled: false, isReleased: false };
      this.plain.set(name, { name, group, priority, key, firstKey: key, state: "waiting", readyAt, ...unstarted });
    }
    for (const { name, state } of this.plain.values()) expect(this.jobs.find(name)?.state ?? state).toBe(state);
  }

  #change(type: "cancel" | "retry" | "promote" | "abort", found: PlainJob | undefined): void {
    if (found === undefined) return;
    const isOpen = found.state === "waiting" || found.state === "running";
    found.isCancelled ||= type === "cancel" || type === "abort";
    if (type === "abort") return expect(this.jobs.abort(found.name)).toBe(isOpen ? "cancelled" : found.state);
    this.jobs.change(type, found.name);
    if (type === "cancel") this.#tellToStop(found, "cancel");
  }

  #tellToStop(one: PlainJob, cause: "timeout" | "cancel"): void {
    if (one.state !== "running" || one.stoppedBy !== null) return;
    one.stoppedBy = cause;
    one.deadline = this.jobs.now + one.leaseMs + limits.store.maxSkewMs;
  }

  /** Before its deadline, only the end of its lease ends an attempt. */
  #tend(): void {
    const running = [...this.plain.values()].filter(({ name }) => this.jobs.find(name)?.state === "running");
    this.jobs.tend();
    for (const one of running) {
      if (one.deadline <= this.jobs.now) this.#tellToStop(one, "timeout");
      expect(this.jobs.find(one.name)?.state === "running").toBe(this.jobs.now < one.deadline);
    }
  }

  #bulk({ action, state }: Extract<Step, { type: "bulk" }>): void {
    if (action === "retry" && state !== "dead" && state !== "cancelled") return;
    const chosen = [...this.plain.values()].filter((one) => one.state === state);
    const counted = chosen.filter((one) => action === "delete" || one.key === one.firstKey);
    expect(this.jobs.bulk(action, state)).toMatchObject({ jobs: counted.length, finished: true });
    for (const one of chosen) {
      const isKept = action === "retry" ? one.key !== one.firstKey : state === "running";
      expect(this.jobs.find(one.name)?.state).toBe(isKept ? state : action === "retry" ? "waiting" : undefined);
      if (action === "retry") continue;
      one.isDeleted = true;
      this.#tellToStop(one, "cancel");
    }
  }

  #update(changes: Partial<QueueSettings>): void {
    // Starts in the same ms as a higher rate still count, which the model leaves out.
    this.jobs.now += 1;
    this.#tend();
    this.look();
    const before = this.settings;
    this.settings = { ...before, ...changes };
    expect(this.jobs.update(changes)).toEqual(this.settings);
    if (this.settings.rate === null) this.#starts = [];
    if ((this.settings.ratePerGroup?.jobs ?? 0) > (before.ratePerGroup?.jobs ?? 0)) this.#groupStarts = [];
  }

  #pick(which: number): PlainJob | undefined {
    return [...this.plain.values()][which % Math.max(1, this.plain.size)];
  }

  #mayRun(): readonly PlainJob[] {
    const all = [...this.plain.values()];
    const busyKeys = new Set(all.flatMap((one) => (one.state === "running" ? (one.firstKey ?? []) : [])));
    return all.filter((one) => one.state === "waiting" && one.readyAt <= this.jobs.now && !busyKeys.has(one.key ?? ""));
  }

  #running(group?: string): number {
    const running = [...this.plain.values()].filter((one) => one.state === "running");
    return running.filter((one) => group === undefined || one.group === group).length;
  }

  /** Removes the jobs one by one, and checks that each was allowed to come next. */
  #claim(max: number): void {
    if (this.#free().length > 0) expect(this.jobs.claimableIn).toBe(0);
    const { jobs: names, token } = this.jobs.claim(max);
    for (const name of names) {
      const taken = this.plain.get(name);
      const others = this.#free();
      expect(others).toContain(taken);
      if (taken === undefined) return;
      const ofGroup = others.filter((one) => one.group === taken.group);
      const isTurnOfOldest = this.#claims % 10 === 9;
      const best = isTurnOfOldest ? others.map((one) => one.name).toSorted()[0] : first(ofGroup)?.name;
      expect(name).toBe(best);
      if (!isTurnOfOldest) expect(taken.priority).toBe(first(others)?.priority);
      taken.state = "running";
      taken.token = token;
      taken.leaseMs = this.settings.leaseMs;
      taken.stoppedBy = null;
      Object.assign(taken, { startedAt: this.jobs.now, isCancelled: false, isReleased: false });
      taken.deadline = this.jobs.now + (this.settings.timeoutMs ?? Infinity);
      if (this.#holds.get(taken.group) === taken) this.#holds.delete(taken.group);
      if (this.settings.rate !== null) this.#starts.push(this.jobs.now);
      this.#groupStarts.push({ group: taken.group, at: this.jobs.now });
      this.#claims += 1;
    }
    // No claim misses a runnable job.
    if (names.length < max) expect(this.#free()).toEqual([]);
    // No further claim is sent in vain.
    if (this.#free().length === 0) expect(this.jobs.claimableIn).not.toBe(0);
  }

  #free(): readonly PlainJob[] {
    const { paused, concurrency, rate } = this.settings;
    if (paused || this.#running() >= (concurrency ?? Infinity)) return [];
    if (this.#starts.filter((at) => at + perMs > this.jobs.now).length >= (rate?.jobs ?? Infinity)) return [];
    return this.#mayRun().filter(({ group }) => this.#isFree(group));
  }

  #isFree(group: string): boolean {
    const [{ perGroup, ordered, ratePerGroup }, { now }] = [this.settings, this.jobs];
    if (perGroup === 1 && ordered && (this.#holds.get(group)?.readyAt ?? 0) > now) return false;
    const starts = this.#groupStarts.filter((one) => one.group === group && one.at + perMs > now);
    return this.#running(group) < (perGroup ?? Infinity) && starts.length < (ratePerGroup?.jobs ?? Infinity);
  }

  #report(which: number, update: AttemptUpdate, isOld: boolean): void {
    const found = this.#pick(which);
    if (found === undefined || found.token === 0) return;
    const before = this.jobs.job(found.name);
    const answer = this.jobs.report(found.name, isOld ? found.token - 1 : found.token, update);
    if (isOld || found.state !== "running") {
      expect(this.jobs.job(found.name)).toEqual(before);
      if (isOld) expect(answer).toBe("lost");
      return;
    }
    const state = this.jobs.find(found.name)?.state;
    const isUnstarted = update.type === "released" && update.isUnstarted === true;
    const isGivenBack = update.type === "released" || update.type === "snoozed";
    found.isReleased = isUnstarted || (isGivenBack && found.stoppedBy !== "timeout");
    if (!found.isDeleted) {
      const { startedAt } = found;
      const entry = { attempt: before.attempts, at: this.jobs.now, reason: update.type, worker: "w", startedAt };
      const uncounted = [...before.uncounted, ...(found.isReleased && !isUnstarted ? [entry] : [])].slice(-10);
      const attempts = before.attempts - Number(found.isReleased);
      expect(this.jobs.find(found.name) ?? { uncounted, attempts }).toMatchObject({ uncounted, attempts });
    }
    if (update.type === "snoozed" && found.stoppedBy === null && found.key === found.firstKey) {
      const [readyAt, attempts] = [this.jobs.now + update.afterMs, before.attempts - 1];
      expect(this.jobs.job(found.name)).toMatchObject({ state: "waiting", readyAt, attempts, errors: before.errors });
    }
    const counts = update.type === "done" && found.stoppedBy !== "timeout" && !found.isDeleted;
    const stop = found.stoppedBy === "timeout" || found.isDeleted ? "voided" : "cancel";
    if (update.type === "beat") expect(answer).toBe(found.stoppedBy === null ? "ok" : stop);
    else expect(answer).toBe(update.type === "done" && !counts ? "lost" : "ok");
    expect([state === "running", state === "done"]).toEqual([update.type === "beat", counts]);
  }

  #carryOver(): void {
    if (this.jobs.store.appliedSlot === 0) return;
    const digest = this.jobs.store.digest();
    const loaded = loadFrom(this.jobs);
    expect(loaded.store.digest()).toBe(digest);
    this.jobs = Object.assign(new Jobs(this.jobs.options, loaded.sql), { now: this.jobs.now });
    expect(this.jobs.store.appliedSlot).toBe(slot(loaded.store.appliedSlot));
  }

  /** Updates the model from the records after each step, and checks the invariants. */
  look(): void {
    const counts = { waiting: 0, running: 0, done: 0, dead: 0, cancelled: 0 };
    for (const one of [...this.plain.values()]) {
      const isEnded = one.state === "done" || one.state === "dead" || one.state === "cancelled";
      const entry = this.jobs.find(one.name);
      if (entry === null) {
        expect(isEnded || one.isDeleted).toBe(true);
        this.plain.delete(one.name);
        continue;
      }
      if (one.state === "done") expect(entry.state).toBe("done");
      if (one.state === "running" && entry.state !== "running") this.#countEnd(one, entry);
      if (entry.state === "running") expect([one.state, entry.token]).toEqual(["running", one.token]);
      if (entry.state === "running") expect(this.jobs.now).toBeLessThan(one.deadline);
      expect(entry.key).toBe(one.key);
      if (one.isDeleted) expect(entry.state).toBe("running");
      if (one.key !== one.firstKey) expect(entry.state).not.toBe("waiting");
      const awaitsRetry = one.state === "running" && entry.state === "waiting" && entry.readyAt > this.jobs.now;
      if (awaitsRetry && this.settings.perGroup === 1 && this.settings.ordered) this.#holds.set(one.group, one);
      one.state = entry.state;
      one.readyAt = entry.readyAt;
      counts[entry.state] += 1;
    }
    for (const [group, { name }] of this.#holds)
      if (this.plain.get(name)?.state !== "waiting") this.#holds.delete(group);
    const withData = counts.waiting + counts.running + counts.dead;
    expect(this.jobs.state).toMatchObject({ ...counts, bytes: withData * "null".length });
    expect(this.jobs.state.throughput?.total ?? noCounts).toEqual(this.#total);
  }

  #countEnd({ startedAt, isCancelled, isReleased }: PlainJob, entry: JobRecord): void {
    if (entry.state === "done" || entry.state === "dead") this.#total[entry.state] += 1;
    if (entry.state === "done" || isCancelled || isReleased) return;
    this.#total.failed += 1;
    expect(entry.errors.findLast(({ worker }) => worker !== undefined)).toMatchObject({ worker: "w", startedAt });
  }
}

/** The highest priority first, then the oldest. */
const first = (jobs: readonly PlainJob[]): PlainJob | undefined =>
  jobs.toSorted((a, b) => b.priority - a.priority || (a.name < b.name ? -1 : 1))[0];

test("[J1] [J2] [J3] [J4] [J36] [J38] [J93] [J94] whatever happens, each job has one valid attempt at most, and none is lost", async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 60, size: "max" }), (steps) => {
      const judge = new Judge();
      for (const one of steps) {
        judge.do(one);
        judge.look();
      }
    }),
    // The mutants of jobs rely on these runs, so they are the same each time.
    { numRuns: 100, seed: 1 },
  );
});

// Random histories rarely have a report between a timeout and the end of its attempt.
test.each(saids)("[J94] a report after the timeout counts as the model says: %j", (update) => {
  const judge = new Judge();
  const limitless = { concurrency: null, perGroup: null, rate: null, ratePerGroup: null };
  const steps: readonly Step[] = [
    { type: "settings", changes: { ...limitless, ordered: true, paused: false, timeoutMs: 3000 } },
    { type: "add", jobs: [{ group: "", priority: 5, delayMs: 0, key: null }] },
    { type: "claim", max: 1 },
    { type: "wait", ms: 4000 },
    { type: "report", which: 0, update, isOld: false },
  ];
  for (const one of steps) {
    judge.do(one);
    judge.look();
  }
  expect(judge.jobs.state.running).toBe(Number(update.type === "beat"));
});
