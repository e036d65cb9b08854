/** Workflows and their runs. A workflow is data: its steps name queues, and ordinary workers do their jobs. */
import { elementsOf, keyQuery, orderQuery, orderRules, plainMethods, type OrderOptions } from "./methods.ts";
import { callRules, checkArgument, is, knownOptions, orDigits } from "../options.ts";
import type { EnqueueOptions } from "./job-queue.ts";
import type { PartJson, RunChangedJson, RunJson, RunPageJson, StepJson } from "../json-types.ts";
import type { Resource, WaitOptions } from "../transport/resource.ts";
import type { CallOptions } from "../keys/store.ts";
import type { Buildable, Released } from "../released.ts";
import { segment } from "../transport/transport.ts";

/** A step of one kind: the field that names the kind, and those that go with it. */
type StepWith<Kind extends keyof StepJson, Others extends keyof StepJson = never> = Required<Pick<StepJson, Kind>> &
  Pick<StepJson, Others | "after" | "if" | "unless" | "equals" | "onFailure">;

/**
 * One step of a workflow. A step has exactly one of the fields `queue`, `event`, `sleep` and `until`. A path, such as
 * `input.files`, begins with `input` or the name of a step, and selects a field of that input or result.
 */
export type Step =
  | StepWith<"queue", "attempts" | "each" | "chunk" | "tolerate" | "concurrency" | "key">
  | StepWith<"event", "within">
  | StepWith<"sleep">
  | StepWith<"until">;

/** The `data` of a job that belongs to a step of a workflow. */
export interface StepData<Input = unknown, Item = unknown, Results = Readonly<Record<string, unknown>>> {
  /** The id of the run. */
  readonly run: string;
  /** The name of the step. */
  readonly step: string;
  /** The input that was passed to `start`. */
  readonly input: Input;
  /**
   * The results of the steps in `after`, by the name of the step. The result of a step with `each` is a list, in the
   * order of its elements.
   */
  readonly results: Results;
  /** The failures that steps in `after` have tolerated, by the name of the step. */
  readonly errors?: Readonly<Record<string, readonly { readonly index: number; readonly message: string }[]>>;
  /** The steps whose results are too large for the data of a job. Read those results with `run.parts`. */
  readonly omitted?: readonly string[];
  /**
   * Says why the run has failed, in a step with `onFailure`. `failure.step` is null if the run's deadline has passed.
   */
  readonly failure?: { readonly step: string | null; readonly message: string };
  /** In a step with `onFailure`, this field has the completed jobs of each step that failed or was interrupted. */
  readonly finished?: Readonly<Record<string, readonly { readonly index: number; readonly result: unknown }[]>>;
  /** The position of this job in a step with `each`, starting at 0. */
  readonly index: number;
  /** The list element for this job, in a step with `each` and without `chunk`. */
  readonly item: Item;
  /** The list elements for this job, in a step with `each` and `chunk`. */
  readonly items: readonly Item[];
}

/** A run of a workflow, with the state and the result of each step. */
export interface RunShown extends Released<RunJson, "id" | "state" | "version" | "steps"> {}

/** One job of a step with `each`. */
export interface Part extends Omit<PartJson, "state"> {
  readonly state?: string;
}

interface DeadlineOptions extends CallOptions {
  /**
   * The time in whole seconds after which an unfinished run fails. A deadline that you pass to `start` replaces the
   * deadline of the workflow.
   */
  readonly deadline?: number | undefined;
}

type RunListed = RunPageJson["runs"][number];
type Steps = Readonly<Record<string, Step>>;

/** The type for a test double of a `WorkflowClient`. The methods `find` and `runs` are optional. */
export type Workflow = Buildable<WorkflowClient, "get" | "put" | "delete" | "start">;

/** The methods of one workflow, as `synod.workflow(name)` returns them. */
export interface WorkflowClient {
  /**
   * Stores the workflow's steps as a new version. Storing the same definition again changes nothing. Runs keep the
   * version with which they started.
   * @param steps An object with one `Step` for each name of a step.
   */
  put(steps: Steps, options?: DeadlineOptions): Promise<{ readonly version: number }>;
  /**
   * Reads the current version of the workflow. Its `deadline` is in seconds.
   * @throws {SynodError} `workflow-not-found` if the workflow does not exist.
   */
  get(options?: CallOptions): Promise<{ readonly version: number; readonly steps: Steps; readonly deadline?: number }>;
  /** Deletes the workflow. Runs that have started continue. */
  delete(options?: CallOptions): Promise<unknown>;
  /**
   * Starts a run of the workflow. If a run already has this `key`, the call returns that run, or throws
   * `run-key-reused` if that run was started differently, for example with another input. The options `group` and
   * `priority` apply to all jobs of the run.
   * @param input Any JSON value of up to 64 KiB. Each handler receives it as `job.data.input`.
   * @throws {SynodError} `workflow-not-found` if the workflow does not exist.
   */
  start(input?: unknown, options?: DeadlineOptions & Pick<EnqueueOptions, "key" | "group" | "priority">): Promise<Run>;
  /**
   * Finds the run that has this `key`, in any state.
   * @returns The run, or null if no run has the key.
   */
  find(key: string, options?: CallOptions): Promise<RunListed | null>;
  /** Lists the workflow's runs in one state. The field `waiting` of a running run says what the run waits for. */
  runs(
    options?: OrderOptions & {
      /** The state of the runs to list. Default: `"running"`. */
      readonly state?: RunJson["state"] | undefined;
    },
  ): AsyncGenerator<RunListed, void>;
}

/** The methods of one run of a workflow, as `workflow.start` and `synod.run(id)` return them. */
export interface Run {
  /** The id of the run. */
  readonly id: string;
  /**
   * Reads the run with the state of each step. With `wait`, the call waits for the run to finish.
   * @throws {SynodError} `run-not-found` if the run does not exist, or is no longer kept.
   */
  get(options?: WaitOptions): Promise<RunShown>;
  /**
   * Waits without a time limit until the run is done, failed or cancelled. A failed run does not throw, so check
   * `state` in the result.
   */
  ended(options?: CallOptions): Promise<RunShown>;
  /** Lists the jobs of a step with `each`, in the order of their elements. */
  parts(step: string, options?: CallOptions): AsyncGenerator<Part, void>;
  /**
   * Sends an event to the run. `data` becomes the result of the step that waits for the event. You can send the event
   * before that step begins to wait.
   */
  send(event: string, data?: unknown, options?: CallOptions): Promise<RunChangedJson>;
  /** Cancels the run and its jobs. Steps with `onFailure` do not run. */
  cancel(options?: CallOptions): Promise<RunChangedJson>;
  /** Continues a failed or cancelled run, and keeps the results of the steps that are done. */
  retry(
    options?: CallOptions & {
      /** The name of a step. Synod repeats this step and all steps that depend on it, even if the run is done. */
      readonly from?: string | undefined;
    },
  ): Promise<RunChangedJson>;
}

const deadlineRules = { ...callRules, deadline: is.integer(1) };

/** @internal */
export function workflow(call: Resource, runOf: (id: string) => Run): WorkflowClient {
  const plain = plainMethods("workflow", call);
  return {
    async put(steps, given) {
      const options = knownOptions("workflow.put", given, deadlineRules);
      return call("PUT", "", options, { steps, deadline: options?.deadline });
    },
    get: plain("get", "GET", ""),
    delete: plain("delete", "DELETE", ""),
    async start(input, given) {
      const options = knownOptions("workflow.start", given, {
        ...deadlineRules,
        key: is.string,
        group: is.string,
        priority: is.integer(0),
      });
      return runOf((await call<RunChangedJson>("POST", "/runs", options, { ...options, signal: undefined, input })).id);
    },
    async find(key, options) {
      checkArgument("the key", key, is.string);
      return (await plain("find", "GET", `/runs${keyQuery(key)}`)<RunPageJson>(options)).runs[0] ?? null;
    },
    async *runs(given) {
      const options = knownOptions("workflow.runs", given, {
        ...orderRules,
        state: is.oneOf("running", "done", "failed", "cancelled"),
      });
      yield* elementsOf<RunListed>(call, `/runs?state=${options?.state ?? "running"}&${orderQuery(options)}`, "runs", {
        signal: options?.signal,
      });
    },
  };
}

/** @internal */
export function run(call: Resource, id: string): Run {
  const plain = plainMethods("run", call);
  return {
    id,
    async get(given) {
      const options = knownOptions("run.get", given, { ...callRules, wait: orDigits(is.integer(0)) });
      return call("GET", "", options);
    },
    async ended(given) {
      const options = knownOptions("run.ended", given, callRules);
      for (;;) {
        const found = await call<RunShown>("GET", "", { ...options, wait: 30 });
        if (found.state !== "running") return found;
      }
    },
    async *parts(step, options) {
      yield* elementsOf<Part>(call, `/steps/${segment(step, "the step")}?`, "parts", options);
    },
    send: async (event, data, options) =>
      plain("send", "POST", `/events/${segment(event, "the event")}`, { data })(options),
    cancel: plain("cancel", "DELETE", ""),
    async retry(given) {
      const options = knownOptions("run.retry", given, { ...callRules, from: is.string });
      return call("POST", "/retry", options, { from: options?.from });
    },
  };
}
