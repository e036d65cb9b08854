/**
 * Random requests with a few keys, against a plain map of those keys. The store keeps only one done job and one done run,
 * so most keys outlast theirs. Restarts, snapshots and restores in between must change nothing.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { jobId } from "../../../src/store/jobs/storage/keys.ts";
import { jobPrefixes } from "../../../src/store/shared/key-space.ts";
import { limits } from "../../../src/support/limits.ts";
import { loadFrom, smallLimits } from "../../support/store/driver.ts";
import { done, newJob } from "../../support/store/job-driver.ts";
import { Flows, queue, workflow } from "../../support/store/workflow-driver.ts";
import { rowsIn } from "../../unit/store/jobs/stored.ts";
import { backUp, restore } from "../../unit/store/restore/driver.ts";
import { withErrorInReport } from "../../support/properties.ts";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

/** The spellings in one list mean the same. */
const meanings = [
  ['{"a":1,"b":[2,3]}', '{"b":[2,3.0],"a":1}'],
  ['{"a":1,"b":[3,2]}'],
  ["12345678901234567890"],
  ["12345678901234567891"],
  ['"1"'],
  ["1", "1e0"],
];

const request = {
  key: fc.constantFrom("k", "l", "\ufeffü\0 m"),
  meaning: fc.oneof({ weight: 4, arbitrary: fc.constant(0) }, { weight: 2, arbitrary: fc.nat(meanings.length - 1) }),
  spelling: fc.nat(1),
  priority: fc.constantFrom(5, 5, 5, 5, 9),
};
const step = fc.oneof(
  {
    weight: 10,
    arbitrary: fc.record({ type: fc.constantFrom("add", "add", "replace", "follow", "start", "start"), ...request }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant("wait"),
      ms: fc.constantFrom(1, hourMs, dayMs - 1, dayMs, 6.5 * dayMs),
      isTended: fc.boolean(),
    }),
  },
  { weight: 3, arbitrary: fc.record({ type: fc.constantFrom("restart", "snapshot", "restore", "clear") }) },
);
type Step = typeof step extends fc.Arbitrary<infer One> ? One : never;
type Request = Extract<Step, { key: string }>;

interface PlainKey {
  readonly name: string;
  readonly meaning: number;
  readonly priority: number;
  /** The time from which the key is free. */
  until: number;
  isKept: boolean;
}

const textOf = ({ meaning, spelling }: Request): string =>
  meanings[meaning]?.[spelling] ?? meanings[meaning]?.[0] ?? "";
const isOther = (known: PlainKey, sent: Request): boolean =>
  known.meaning !== sent.meaning || known.priority !== sent.priority;

/** Each job and each run is done before the next step. */
class Judge {
  flows = new Flows({ limits: { ...smallLimits, endedJobs: 1 } }).define({ only: { queue } });
  readonly #jobs = new Map<string, PlainKey>();
  readonly #runs = new Map<string, PlainKey>();
  readonly seen: Set<string>;

  constructor(seen: Set<string>) {
    this.seen = seen;
  }

  do(one: Step): void {
    switch (one.type) {
      case "add":
      case "replace":
      case "follow":
        return this.#add(one);
      case "start":
        return this.#start(one);
      case "wait":
        this.flows.now += one.ms;
        return one.isTended ? void this.flows.tend() : undefined;
      case "clear":
        this.flows.bulk("delete", "done");
        return this.#jobs.clear();
      case "restart":
        return this.flows.reopen();
      case "snapshot":
        return this.#continueWith(new Flows(this.flows.options, loadFrom(this.flows).sql));
      case "restore": {
        const target = Object.assign(new Flows(this.flows.options), { now: this.flows.now });
        return this.#continueWith(restore(target, backUp(this.flows)));
      }
    }
  }

  #continueWith(flows: Flows): void {
    this.flows = Object.assign(flows, { now: this.flows.now });
  }

  #holder(keys: Map<string, PlainKey>, { type, key }: Request): PlainKey | null {
    const known = keys.get(key);
    if (known === undefined) return null;
    const isTaken = known.until > this.flows.now && type !== "replace";
    if (known.isKept) this.seen.add(`${type} ${isTaken ? "taken" : "free"}`);
    return isTaken ? known : null;
  }

  #took(keys: Map<string, PlainKey>, name: string, { key, meaning, priority }: Request): void {
    keys.set(key, { name, meaning, priority, until: this.flows.now + limits.jobs.endedJobsMs, isKept: false });
  }

  #add(sent: Request): void {
    const { flows } = this;
    const job = { ...newJob({ key: sent.key, priority: sent.priority }), data: textOf(sent) };
    const add = {
      type: "add",
      queue,
      jobs: [sent.type === "replace" ? { ...job, replaces: true as const } : job],
    } as const;
    const deadBefore = flows.store.jobs({ queue, which: "dead", after: null, limit: 99 }).jobs.length;
    if (sent.type === "follow") flows.add({});
    const { jobs, token } = sent.type === "follow" ? flows.claim() : { jobs: [], token: 0 };
    const reports = jobs.map((name) => ({ queue, job: name, token, update: done() }));
    this.look();

    const known = this.#holder(this.#jobs, sent);
    const [added] =
      sent.type === "follow"
        ? (flows.answer({ type: "report", reports, adds: [add] }, "reported").added ?? [])
        : flows.answer(add, "added").jobs;

    const expected = known === null ? { created: true } : { job: known.name, conflict: isOther(known, sent) };
    expect(added, "[J98] a job's key is taken exactly as long as the model says").toMatchObject(expected);
    if (known === null) this.#took(this.#jobs, added?.job ?? "", sent);

    const dead = flows.store.jobs({ queue, which: "dead", after: null, limit: 99 }).jobs;
    const isDead = sent.type === "follow" && known !== null && isOther(known, sent);
    expect(dead.length - deadBefore, "[J100] only a follow-up job with a taken key is dead").toBe(Number(isDead));
    if (isDead) this.#checkDead(dead[0]?.key.slice(-20) ?? "", job.data, known);
    flows.work();
  }

  #checkDead(name: string, data: string, holder: PlainKey): void {
    this.seen.add("dead");
    const errors = [{ message: expect.stringContaining(jobId(queue, holder.name)) as unknown }];
    expect(this.flows.job(name), "[J100] the dead job is whole").toMatchObject({ key: null, data, errors });
    this.flows.bulk("delete", "dead");
  }

  #start(sent: Request): void {
    const { key, priority } = sent;
    const known = this.#holder(this.#runs, sent);
    const found = this.flows.send({ type: "start", workflow, input: textOf(sent), key, group: "", priority });

    const expected =
      known === null
        ? { verdict: "changed" }
        : { run: known.name, state: "done", verdict: isOther(known, sent) ? "conflict" : "unchanged" };
    expect(found, "[J98] a run's key is taken exactly as long as the model says").toMatchObject(expected);
    if (known === null) this.#took(this.#runs, found?.run ?? "", sent);
    this.flows.work();
  }

  /** Notes which jobs and runs the store has just deleted. */
  look(): void {
    const { flows } = this;
    const gone = [
      ...[...this.#jobs.values()].filter(({ name }) => flows.find(name) === null),
      ...[...this.#runs.values()].filter(({ name }) => flows.run({ workflow, run: name }) === null),
    ];
    for (const one of gone.filter(({ isKept }) => !isKept))
      Object.assign(one, { isKept: true, until: Math.min(one.until, flows.now + dayMs) });
  }

  /** Without further requests, timers delete all kept keys. Only the last run stays, with its key. */
  checkEnd(): void {
    const { flows } = this;
    flows.now += 2 * limits.jobs.endedJobsMs;
    flows.tend();
    const left = [...this.#runs.values()].filter(({ isKept }) => !isKept).length;
    const runKeys = flows.store.list({ prefix: jobPrefixes["unique-run"], limit: 99, maxBytes: 1e6 });
    expect(
      [
        rowsIn(flows, "unique-job"),
        runKeys.type === "page" && runKeys.entries.length,
        flows.store.firstTimer("queueTimers"),
      ],
      "[J98] a timer deletes each kept key",
    ).toEqual([0, left, Infinity]);
  }
}

test("[J98] [J100] a key stays taken for a day after its job or run was deleted, and no follow-up job is lost", async () => {
  const seen = new Set<string>();
  await fc.assert(
    fc.property(fc.array(step, { minLength: 15, maxLength: 40 }), (steps) => {
      const judge = new Judge(seen);
      for (const one of steps) {
        judge.do(one);
        judge.look();
      }
      judge.checkEnd();
    }),
    // The mutants rely on these runs, so they are the same each time.
    { numRuns: 60, seed: 1, endOnFailure: true, ...withErrorInReport },
  );
  const kinds = ["add", "follow", "start"].flatMap((type) => [`${type} taken`, `${type} free`]);
  expect([...seen].toSorted()).toEqual([...kinds, "dead", "replace free"].toSorted());
});
