/** Defines a workflow as a client would write it, starts runs, and works on their jobs. */
import * as v from "valibot";
import { dataKey } from "../../../src/store/jobs/storage/keys.ts";
import { storedText } from "../../../src/store/jobs/storage/record.ts";
import type { NewRun, RunResult, RunCommand } from "../../../src/store/jobs/workflows/commands.ts";
import { defineCommand } from "../../../src/store/jobs/workflows/commands.ts";
import { workflowText, type Workflow } from "../../../src/store/jobs/workflows/definition.ts";
import { contentsOf, runKey, stepKey, workflowKey, type RunName } from "../../../src/store/jobs/workflows/keys.ts";
import { runForm, stepForm, type RunRecord, type StepRecord } from "../../../src/store/jobs/workflows/record.ts";
import type { Entry } from "../../../src/store/shared/entry.ts";
import { logSemantics } from "../../../src/store/shared/semantics.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import { workflowIn, workflowSchema } from "../../../workers/features/jobs/routes/workflow-json.ts";
import { done, Jobs } from "./job-driver.ts";
import type { AttemptUpdate } from "../../../src/store/jobs/queues/job-commands.ts";

/** All steps of the tests use the driver's queue. */
export const queue = "encode";
export const workflow = "video";

/** A claimed job with the fields of its data. */
export interface Task {
  readonly job: string;
  readonly token: number;
  readonly step: string;
  readonly input: unknown;
  readonly results: Readonly<Record<string, unknown>>;
  readonly failure?: unknown;
  readonly finished?: Readonly<Record<string, readonly { readonly index: number; readonly result: unknown }[]>>;
  readonly index?: number;
  readonly item?: unknown;
  readonly items?: readonly unknown[];
}

export class Flows extends Jobs {
  define(steps: object, deadline?: number): this {
    return this.#define(workflowIn(v.parse(workflowSchema, { steps, deadline })));
  }

  /** Stores a workflow as 0.15.0 did, also with the clean-ups that a new definition cannot have. */
  defineAs0150(steps: object, deadline?: number): this {
    const sent = steps as Readonly<Record<string, { onFailure?: boolean; undo?: string; after?: string[] }>>;
    const ordinary = Object.entries(sent).map(([name, { undo, after = [], ...step }]) => [
      name,
      { ...step, onFailure: false, after: after.concat(undo ?? []) },
    ]);
    const plain = workflowIn(v.parse(workflowSchema, { steps: Object.fromEntries(ordinary) as object, deadline }));
    const stored = plain.steps.map((step) => {
      const { undo, onFailure = undo !== undefined } = sent[step.name] ?? {};
      return { ...step, ...(onFailure && { onFailure }), ...(undo !== undefined && { undo }) };
    });
    return this.#define({ ...plain, steps: stored });
  }

  #define(definition: Workflow): this {
    const text = workflowText(definition);
    const put = {
      key: workflowKey(workflow),
      value: utf8(text),
      condition: { type: "always" },
      keepIfEqual: true,
    } as const;
    if (definition.steps.some(({ undo }) => undo !== undefined)) this.send({ type: "defineWithUndo", workflow, text });
    // A log below semantics 4 has no command `define`.
    else if (this.semantics >= logSemantics.jobRows) this.send(defineCommand(workflow, definition));
    else this.one({ type: "put", ...put });
    return this;
  }

  send(command: RunCommand): RunResult["found"] {
    return this.answer({ type: "run", command }, "run").found;
  }

  /** Retries the run, also after a clean-up. */
  forceRetry(run: RunName, from: string | null = null): RunResult["found"] {
    return this.send({
      type: "retry",
      ...run,
      from,
      ...(this.semantics >= logSemantics.rulesOf0150 && { force: true }),
    });
  }

  start(input: unknown = null, key: string | null = null, fields: Partial<NewRun> = {}): RunName {
    const found = this.send({
      type: "start",
      workflow,
      input: JSON.stringify(input),
      key,
      group: "",
      priority: 5,
      ...fields,
    });
    return { workflow, run: found?.run ?? "" };
  }

  run(name: RunName): RunRecord | null {
    const entry = this.store.get(runKey(name));
    return entry === null ? null : runForm.read(entry.value);
  }

  /** The records of a run besides its own, both rows and keys. */
  contents(name: RunName): readonly Entry[] {
    const page = this.store.list({ prefix: contentsOf(name), limit: 1e7, maxBytes: Infinity });
    if (page.type !== "page") throw new Error(page.type);
    return page.entries;
  }

  step(name: RunName, step: string): StepRecord {
    const entry = this.store.get(stepKey(name, step));
    return entry === null ? stepForm.defaults : stepForm.read(entry.value);
  }

  /** Continues the runs whose time has come, as a replica would. */
  wake(): void {
    while (this.store.firstTimer("runTimers") <= this.now) this.send({ type: "wake" });
  }

  tasks(max = 100): readonly Task[] {
    const { jobs, token } = this.claim(max);
    return jobs.map((job) => {
      const text = this.job(job).data ?? storedText(this.store.get(dataKey(queue, job))?.value ?? utf8(""));
      return { ...(JSON.parse(text) as Task), job, token };
    });
  }

  end(task: Task | undefined, update: AttemptUpdate = done()): string {
    if (task === undefined) throw new Error("no job was claimed");
    return this.report(task.job, task.token, update);
  }

  /** Works until no job is ready. @returns the last job. */
  work(handler: (task: Task) => AttemptUpdate = () => done()): Task | undefined {
    for (let last: Task | undefined; ;) {
      this.wake();
      const tasks = this.tasks();
      if (tasks.length === 0) return last;
      const reports = tasks.map((task) => ({ queue, job: task.job, token: task.token, update: handler(task) }));
      this.answer({ type: "report", reports }, "reported");
      last = tasks.at(-1);
    }
  }
}
