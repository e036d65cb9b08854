/**
 * Random histories of one queue, against a plain list of jobs: which worker gets which job, which reports count, and
 * that no job is lost or runs after its end. Restarts and snapshots in between must change nothing.
 */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { AttemptUpdate } from "../../src/store/jobs/commands.ts";
import type { JobRecord } from "../../src/store/jobs/record.ts";
import { slot } from "../../src/support/brand.ts";
import { loadFrom, smallLimits } from "../unit/store/driver.ts";
import { Jobs } from "../unit/store/jobs/driver.ts";

interface PlainJob {
  readonly name: string;
  readonly group: string;
  readonly priority: number;
  state: JobRecord["state"];
  readyAt: number;
  token: number;
}

const beyondEveryLeaseMs = 120_000;
const groups = ["", "a", "b", "c"];
const saids: readonly AttemptUpdate[] = [
  { type: "beat", progress: null, checkpoint: null },
  { type: "beat", progress: 0.5, checkpoint: '"x"' },
  { type: "done", result: "1" },
  { type: "failed", message: "no", retry: true, afterMs: null },
  { type: "failed", message: "no", retry: true, afterMs: 0 },
  { type: "failed", message: "no", retry: false, afterMs: null },
  { type: "released" },
];

const job = fc.record({
  group: fc.constantFrom(...groups),
  priority: fc.constantFrom(1, 5, 9),
  delayMs: fc.constantFrom(0, 0, 0, 500, 5000),
});
const step = fc.oneof(
  fc.record({ type: fc.constant("add" as const), jobs: fc.array(job, { minLength: 1, maxLength: 5 }) }),
  fc.record({ type: fc.constant("claim" as const), max: fc.integer({ min: 1, max: 4 }) }),
  fc.record({
    type: fc.constant("report" as const),
    which: fc.nat(50),
    update: fc.constantFrom(...saids),
    isOld: fc.boolean(),
  }),
  fc.record({ type: fc.constantFrom("cancel" as const, "retry" as const), which: fc.nat(50) }),
  fc.record({ type: fc.constant("wait" as const), ms: fc.constantFrom(1, 600, 11_000, beyondEveryLeaseMs) }),
  fc.record({
    type: fc.constant("settings" as const),
    concurrency: fc.constantFrom(null, 2, 5),
    perGroup: fc.constantFrom(null, 1, 2),
  }),
  fc.record({ type: fc.constantFrom("restart" as const, "snapshot" as const) }),
);
type Step = typeof step extends fc.Arbitrary<infer One> ? One : never;

class Judge {
  jobs = new Jobs({ limits: { ...smallLimits, endedJobs: 8 } });
  readonly plain = new Map<string, PlainJob>();
  concurrency: number | null = null;
  perGroup: number | null = null;
  #claims = 0;

  do(one: Step): void {
    switch (one.type) {
      case "add": {
        const names = this.jobs.add(...one.jobs);
        for (const [index, name] of names.entries()) {
          const { group = "", priority = 5, delayMs = 0 } = one.jobs[index] ?? {};
          const readyAt = delayMs === 0 ? 0 : this.jobs.now + delayMs;
          this.plain.set(name, { name, group, priority, state: "waiting", readyAt, token: 0 });
        }
        return;
      }
      case "claim":
        return this.#claim(one.max);
      case "report":
        return this.#report(one.which, one.update, one.isOld);
      case "cancel":
      case "retry": {
        const found = this.#pick(one.which);
        if (found !== undefined) this.jobs.change(one.type, found.name);
        return;
      }
      case "wait":
        this.jobs.now += one.ms;
        this.jobs.expire();
        if (one.ms === beyondEveryLeaseMs) expect(this.jobs.state.running).toBe(0);
        return;
      case "settings":
        this.concurrency = one.concurrency;
        this.perGroup = one.perGroup;
        return this.jobs.set({ leaseMs: 10_000, concurrency: one.concurrency, perGroup: one.perGroup });
      case "restart":
        return this.jobs.reopen();
      case "snapshot":
        return this.#carryOver();
    }
  }

  #pick(which: number): PlainJob | undefined {
    return [...this.plain.values()][which % Math.max(1, this.plain.size)];
  }

  #mayRun(): readonly PlainJob[] {
    return [...this.plain.values()].filter((one) => one.state === "waiting" && one.readyAt <= this.jobs.now);
  }

  #running(group?: string): number {
    const running = [...this.plain.values()].filter((one) => one.state === "running");
    return running.filter((one) => group === undefined || one.group === group).length;
  }

  /** Removes the jobs one by one, and checks that each was allowed to come next. */
  #claim(max: number): void {
    const { jobs: names, token } = this.jobs.claim(max);
    for (const name of names) {
      const taken = this.plain.get(name);
      const others = this.#free();
      expect(others).toContain(taken);
      if (taken === undefined) return;
      const ofGroup = others.filter((one) => one.group === taken.group);
      const isTurnOfOldest = this.#claims % 10 === 9;
      const best = isTurnOfOldest ? ofGroup.map((one) => one.name).toSorted()[0] : first(ofGroup)?.name;
      expect(name).toBe(best);
      if (!isTurnOfOldest) expect(taken.priority).toBe(first(others)?.priority);
      taken.state = "running";
      taken.token = token;
      this.#claims += 1;
    }
    // No claim misses a runnable job.
    if (names.length < max) expect(this.#free()).toEqual([]);
  }

  #free(): readonly PlainJob[] {
    if (this.concurrency !== null && this.#running() >= this.concurrency) return [];
    return this.#mayRun().filter(({ group }) => this.perGroup === null || this.#running(group) < this.perGroup);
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
    expect(answer).toBe(before.cancelling && update.type === "beat" ? "cancel" : "ok");
    if (update.type === "beat") expect(this.jobs.job(found.name).state).toBe("running");
    if (update.type === "done") expect(this.jobs.job(found.name).state).toBe("done");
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
        expect(isEnded).toBe(true);
        this.plain.delete(one.name);
        continue;
      }
      if (one.state === "done") expect(entry.state).toBe("done");
      if (entry.state === "running") expect([one.state, entry.token]).toEqual(["running", one.token]);
      one.state = entry.state;
      one.readyAt = entry.readyAt;
      counts[entry.state] += 1;
    }
    expect(this.jobs.state).toMatchObject(counts);
  }
}

/** The highest priority first, then the oldest. */
const first = (jobs: readonly PlainJob[]): PlainJob | undefined =>
  jobs.toSorted((a, b) => b.priority - a.priority || (a.name < b.name ? -1 : 1))[0];

test("[J1] [J2] [J3] [J4] whatever happens, each job has one valid attempt at most, and none is lost", () => {
  fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 60, size: "max" }), (steps) => {
      const judge = new Judge();
      for (const one of steps) {
        judge.do(one);
        judge.look();
      }
    }),
    // The twins of jobs rely on these runs, so they are the same each time.
    { numRuns: 100, seed: 1 },
  );
});
