/** Workflows and their runs. A workflow is data: its steps name queues, and ordinary workers do their jobs. */
import type { EnqueueOptions } from "./job-queue.ts";
import type { PartJson, PartPageJson, RunChangedJson, RunJson, StepJson } from "../json-types.ts";
import type { Resource, WaitOptions } from "../resource.ts";
import type { CallOptions } from "../keys/store.ts";
import type { Released } from "../released.ts";
import { segment } from "../transport.ts";

/** A step of one kind: the field that names the kind, and those that go with it. */
type StepWith<Kind extends keyof StepJson, Others extends keyof StepJson = never> = Required<Pick<StepJson, Kind>> &
  Pick<StepJson, Others | "after">;

/** Times are in seconds. */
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
  /** Of the steps in `after`. A step with `each` has a list, in the order of its elements. */
  readonly results: Results;
  readonly errors?: Readonly<Record<string, readonly { readonly index: number; readonly message: string }[]>>;
  /** Steps whose results are too large for a job. `Run.parts` reads them. */
  readonly omitted?: readonly string[];
  readonly index: number;
  readonly item: Item;
  readonly items: readonly Item[];
}

export interface RunShown extends Released<RunJson, "id" | "state" | "version" | "steps"> {}

export interface Part extends Omit<PartJson, "state"> {
  readonly state?: string;
}

export interface Workflow {
  /** Stores a new version. Runs keep the version that they started with. */
  put(steps: Readonly<Record<string, Step>>, options?: CallOptions): Promise<{ readonly version: number }>;
  get(options?: CallOptions): Promise<{ readonly version: number; readonly steps: Readonly<Record<string, Step>> }>;
  delete(options?: CallOptions): Promise<unknown>;
  /** Starts a run, or returns the one that has this `key`. */
  start(input?: unknown, options?: CallOptions & Pick<EnqueueOptions, "key" | "group" | "priority">): Promise<Run>;
}

export interface Run {
  readonly id: string;
  get(options?: WaitOptions): Promise<RunShown>;
  /** Waits until the run is done, failed or cancelled. */
  ended(options?: CallOptions): Promise<RunShown>;
  /** The parts of a step with `each`, in the order of their elements. */
  parts(step: string, options?: CallOptions): AsyncGenerator<Part, void>;
  /** Sends the event that a step waits for. */
  send(event: string, data?: unknown, options?: CallOptions): Promise<RunChangedJson>;
  cancel(options?: CallOptions): Promise<RunChangedJson>;
  /** Runs again what has failed, or everything from the step `from` on. */
  retry(options?: CallOptions & { readonly from?: string | undefined }): Promise<RunChangedJson>;
}

/** @internal */
export const workflow = (call: Resource, runOf: (id: string) => Run): Workflow => ({
  put: async (steps, options) => call("PUT", "", options, { steps }),
  get: async (options) => call("GET", "", options),
  delete: async (options) => call("DELETE", "", options),
  start: async (input, { signal, ...options } = {}) =>
    runOf((await call<RunChangedJson>("POST", "/runs", { signal }, { ...options, input })).id),
});

/** @internal */
export const run = (call: Resource, id: string): Run => ({
  id,
  get: async (options) => call("GET", "", options),
  async ended(options) {
    for (;;) {
      const json = await call<RunShown>("GET", "", { ...options, wait: 30 });
      if (json.state !== "running") return json;
    }
  },
  async *parts(step, options) {
    for (let query = ""; ;) {
      const page: PartPageJson = await call("GET", `/steps/${segment(step, "the step")}${query}`, options);
      yield* page.parts;
      if (page.cursor === null) return;
      query = `?cursor=${page.cursor}`;
    }
  },
  send: async (event, data, options) => call("POST", `/events/${segment(event, "the event")}`, options, { data }),
  cancel: async (options) => call("DELETE", "", options),
  retry: async (options) => call("POST", "/retry", options, { from: options?.from }),
});
