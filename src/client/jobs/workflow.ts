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

/** One step of a workflow: it runs a job, waits for an event, or waits for a time. Durations are in seconds. */
export type Step =
  | StepWith<"queue", "attempts" | "each" | "chunk" | "tolerate" | "concurrency" | "key">
  | StepWith<"event", "within">
  | StepWith<"sleep">
  | StepWith<"until">;

/** The `data` of a step's job. `index` and `item` exist with `each`, and `items` replaces `item` with `chunk`. */
export interface StepData<Input = unknown, Item = unknown, Results = Readonly<Record<string, unknown>>> {
  readonly run: string;
  readonly step: string;
  readonly input: Input;
  /** The results of the steps in `after`. A step with `each` has a list of results, in the order of its elements. */
  readonly results: Results;
  readonly errors?: Readonly<Record<string, readonly { readonly index: number; readonly message: string }[]>>;
  /** Steps whose results are too large for a job. `Run.parts` reads them. */
  readonly omitted?: readonly string[];
  /** Only in a step with `onFailure`: why the run failed. `step` is null if the run's deadline has passed. */
  readonly failure?: { readonly step: string | null; readonly message: string };
  /** Only in a step with `onFailure`: the completed jobs of each step that failed or was interrupted by the failure. */
  readonly finished?: Readonly<Record<string, readonly { readonly index: number; readonly result: unknown }[]>>;
  readonly index: number;
  readonly item: Item;
  readonly items: readonly Item[];
}

export interface RunShown extends Released<RunJson, "id" | "state" | "version" | "steps"> {}

export interface Part extends Omit<PartJson, "state"> {
  readonly state?: string;
}

interface DeadlineOptions extends CallOptions {
  /** Seconds until a run that has not ended fails. */
  readonly deadline?: number | undefined;
}

type RunListed = RunPageJson["runs"][number];
type Steps = Readonly<Record<string, Step>>;

/** The type for a test double of a workflow: `find` and `runs` are optional. See also `WorkflowClient`. */
export type Workflow = Buildable<WorkflowClient, "get" | "put" | "delete" | "start">;

/** What `synod.workflow(name)` returns. */
export interface WorkflowClient {
  /** Stores a new version. Runs keep the version that they started with. */
  put(steps: Steps, options?: DeadlineOptions): Promise<{ readonly version: number }>;
  get(options?: CallOptions): Promise<{ readonly version: number; readonly steps: Steps; readonly deadline?: number }>;
  delete(options?: CallOptions): Promise<unknown>;
  /** Starts a run, or returns the one that has this `key`. */
  start(input?: unknown, options?: DeadlineOptions & Pick<EnqueueOptions, "key" | "group" | "priority">): Promise<Run>;
  /** The run that has this key, in any state. Null if there is none. */
  find(key: string, options?: CallOptions): Promise<RunListed | null>;
  /** The runs in one state, by default `running`. A running one says in `waiting` what it waits for. */
  runs(options?: OrderOptions & { readonly state?: RunJson["state"] | undefined }): AsyncGenerator<RunListed, void>;
}

export interface Run {
  readonly id: string;
  get(options?: WaitOptions): Promise<RunShown>;
  /** Waits until the run is done, failed or cancelled. */
  ended(options?: CallOptions): Promise<RunShown>;
  /** Lists the jobs ("parts") of a step with `each`, in the order of their elements. */
  parts(step: string, options?: CallOptions): AsyncGenerator<Part, void>;
  /** Sends the event that a step waits for. */
  send(event: string, data?: unknown, options?: CallOptions): Promise<RunChangedJson>;
  cancel(options?: CallOptions): Promise<RunChangedJson>;
  /** Runs again what has failed, or everything from the step `from` on. */
  retry(options?: CallOptions & { readonly from?: string | undefined }): Promise<RunChangedJson>;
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
