/** Random histories of one workflow run: failures, cancels, retries and late reports in any order. */
import * as fc from "fast-check";
import type { RunName } from "../../../src/store/jobs/workflows/keys.ts";
import { done, failed, released } from "../../support/store/job-driver.ts";
import { putStep, transaction } from "../../support/store/transactions.ts";
import { queue, type Flows, type Task } from "../../support/store/workflow-driver.ts";

const stepNames = ["a", "b", "c"] as const;
export const cleanUp = "undo";

const weights = {
  claim: 5,
  finish: 6,
  "finish-with-write": 1,
  die: 3,
  release: 1,
  cancel: 2,
  retry: 4,
  "retry-from": 1,
  "pass-deadline": 1,
  "expire-leases": 1,
};
type Kind = keyof typeof weights;

interface StepShape {
  readonly after: readonly string[];
  readonly jobs: number;
  readonly concurrency: number;
  readonly tolerate: number;
}

export interface History {
  readonly steps: Readonly<Record<string, StepShape>>;
  readonly hasCleanUp: boolean;
  /** A small budget of commands leaves most work to timers. */
  readonly jobCommandKeys: number;
  /** The number chooses the job or the step. */
  readonly actions: readonly (readonly [Kind, number])[];
}

const stepAfter = (...earlier: string[]): fc.Arbitrary<StepShape> =>
  fc.record({
    after: fc.subarray(earlier),
    jobs: fc.integer({ min: 1, max: 5 }),
    concurrency: fc.constantFrom(5, 2),
    tolerate: fc.constantFrom(0, 0, 1),
  });

const kinds = fc.oneof(
  ...Object.entries(weights).map(([kind, weight]) => ({ arbitrary: fc.constant(kind as Kind), weight })),
);

export const histories: fc.Arbitrary<History> = fc.record({
  steps: fc.record({ a: stepAfter(), b: stepAfter("a"), c: stepAfter("a", "b") }),
  hasCleanUp: fc.boolean(),
  jobCommandKeys: fc.constantFrom(6000, 25, 4),
  actions: fc.array(fc.tuple(kinds, fc.nat(11)), { maxLength: 50, size: "max" }),
});

/** Learns what workers and the operator see. */
export interface Observer {
  claimed(task: Task): void;
  /** The store has accepted the job's result, which is the job's name. */
  finished(task: Task): void;
  restarted(step: string): void;
}

const deadlineSeconds = 5;

export class Player {
  readonly run: RunName;
  readonly #flows: Flows;
  readonly #history: History;
  readonly #observer: Observer | undefined;
  readonly #held: Task[] = [];

  constructor(flows: Flows, history: History, observer?: Observer) {
    this.#flows = flows;
    this.#history = history;
    this.#observer = observer;
    const steps: Record<string, object> = {};
    for (const [name, { after, concurrency, tolerate }] of Object.entries(history.steps))
      steps[name] = { queue, each: `input.${name}.jobs`, after, concurrency, tolerate };
    if (history.hasCleanUp) steps[cleanUp] = { queue, onFailure: true };
    this.run = flows.define(steps, deadlineSeconds).start(history.steps);
  }

  /** Plays the history, and then repairs the run for the last time. */
  play(): void {
    this.#claim();
    for (const [kind, choice] of this.#history.actions) this.#act(kind, choice);
    // The cancel also ends the jobs that pause after a failure.
    this.#flows.send({ type: "cancel", ...this.run });
    this.#retry(null);
    do {
      for (const task of this.#held.splice(0)) this.#finish(task);
      this.#claim();
    } while (this.#held.length > 0);
  }

  #act(kind: Kind, choice: number): void {
    const flows = this.#flows;
    const withHeldJob = (report: (task: Task) => unknown): void => {
      for (const task of this.#held.splice(choice % (this.#held.length || 1), 1)) report(task);
    };
    switch (kind) {
      case "claim":
        return this.#claim(1 + choice);
      case "finish":
        return withHeldJob((task) => this.#finish(task));
      case "finish-with-write":
        return withHeldJob((task) => this.#finishWithWrite(task));
      case "die":
        return withHeldJob((task) => flows.end(task, failed({ retry: false })));
      case "release":
        return withHeldJob((task) => flows.end(task, released));
      case "cancel":
        return void flows.send({ type: "cancel", ...this.run });
      case "retry":
        return this.#retry(null);
      case "retry-from":
        return this.#retry(stepNames[choice % (stepNames.length + 1)] ?? cleanUp);
      case "pass-deadline":
        flows.now += deadlineSeconds * 1000;
        return flows.wake();
      case "expire-leases":
        return flows.expireAfterLease();
    }
  }

  #claim(max?: number): void {
    this.#flows.wake();
    for (const task of this.#flows.tasks(max)) {
      this.#observer?.claimed(task);
      this.#held.push(task);
    }
  }

  #finish(task: Task): void {
    if (this.#flows.end(task, done(task.job)) === "ok") this.#observer?.finished(task);
  }

  #finishWithWrite(task: Task): void {
    const { job, token } = task;
    const reports = [{ queue, job, token, update: done(job) }];
    const writes = transaction([], [putStep(job, "written")]);
    this.#flows.one({ type: "jobs", command: { type: "report", reports, writes } });
    if (this.#flows.value(job) === null) this.#flows.end(task, released);
    else this.#observer?.finished(task);
  }

  #retry(from: string | null): void {
    const found = this.#flows.forceRetry(this.run, from);
    if (from !== null && found?.verdict === "changed") this.#observer?.restarted(from);
  }
}
