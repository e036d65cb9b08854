/** The stored form of a workflow: its steps, each after those that it needs. `src/planning/graph.ts` validates it. */
import { storedText } from "../storage/record.ts";

/** Names a value: `input` or a step, and then the fields that lead to the value. */
export type ValuePath = readonly [source: string, ...fields: string[]];

export const inputName = "input";

/** J30: decides whether a step runs. */
export interface StepCondition {
  readonly path: ValuePath;
  /** The JSON text that the value at `path` must equal. Null: any value but null and false matches. */
  readonly equals: string | null;
  readonly isNegated: boolean;
}

interface Named {
  readonly name: string;
  /** The steps that must be done first. This step's jobs get their results. */
  readonly after: readonly string[];
  readonly condition?: StepCondition;
  /** J31: the step is a clean-up. It runs only when the run fails, or is cancelled with its clean-up. */
  readonly onFailure?: true;
  /**
   * J99: this clean-up also runs if a step that it needs was skipped, or has failed. Each new clean-up that needs a step
   * has this field. Only workflows of 0.15.0 and earlier lack it, and are skipped as they were then (J109).
   */
  readonly runsInDoubt?: true;
  /** J109: only in workflows of 0.15.0. The step is skipped unless this other step has reported a result. */
  readonly undo?: string;
}

export interface Each {
  readonly path: ValuePath;
  /** The number of elements per job. Null: each job gets one element, not wrapped in a list. */
  readonly chunk: number | null;
  /** How many jobs may fail without failing the step. */
  readonly tolerate: number;
  /** How many jobs may wait or run at the same time. */
  readonly concurrency: number;
  /** The name of a field of the elements. Elements with the same value in it share one job. */
  readonly key: string | null;
}

export interface JobStep extends Named {
  readonly type: "jobs";
  readonly queue: string;
  /** The limit of attempts for each job. 0: the queue's setting applies. */
  readonly attemptsMax: number;
  /** The list for whose elements the step adds jobs. Null: the step is one job. */
  readonly each: Each | null;
}

interface EventStep extends Named {
  readonly type: "event";
  readonly event: string;
  readonly withinMs: number | null;
  /** J83: the JSON text of the step's result if the event does not arrive in time. Absent: the step fails then. */
  readonly otherwise?: string;
}

export type WaitingStep =
  | EventStep
  | (Named & { readonly type: "sleep"; readonly sleepMs: number })
  | (Named & { readonly type: "until"; readonly path: ValuePath });

export type StepDefinition = JobStep | WaitingStep;

export interface Workflow {
  readonly steps: readonly StepDefinition[];
  /** How long a run may take, unless it is started with a deadline of its own. */
  readonly deadlineMs: number | null;
}

export const hasEach = (step: StepDefinition): boolean => step.type === "jobs" && step.each !== null;

export const isCleanUp = (step: StepDefinition): boolean => step.onFailure === true;

export const hasOtherwise = (step: StepDefinition): boolean => step.type === "event" && step.otherwise !== undefined;

export function pathOf(step: StepDefinition): ValuePath | null {
  if (step.type === "jobs") return step.each?.path ?? null;
  return step.type === "until" ? step.path : null;
}

/** The steps that must be done before this one starts. */
export function needsOf(step: StepDefinition): readonly string[] {
  const sources = [pathOf(step)?.[0], step.condition?.path[0]].flatMap((source) => source ?? []);
  return [...step.after, ...sources.filter((source) => source !== inputName)];
}

/** A workflow without a deadline is stored as the list of its steps. */
export const workflowText = (workflow: Workflow): string =>
  JSON.stringify(workflow.deadlineMs === null ? workflow.steps : workflow);

export function readWorkflow(value: Uint8Array): Workflow {
  const stored = JSON.parse(storedText(value)) as Workflow | Workflow["steps"];
  return "steps" in stored ? stored : { steps: stored, deadlineMs: null };
}

export const readSteps = (value: Uint8Array): readonly StepDefinition[] => readWorkflow(value).steps;

export function valueAt(value: unknown, fields: readonly string[]): unknown {
  let found = value;
  for (const field of fields) {
    if (typeof found !== "object" || found === null || !Object.hasOwn(found, field)) return undefined;
    found = Reflect.get(found, field);
  }
  return found;
}
