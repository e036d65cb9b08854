/** A job queue: its settings, its counts, and changes of many jobs at once. `work.ts` runs the jobs. */
import { invalid } from "../error.ts";
import type {
  AddResultJson,
  AddResultsJson,
  BulkChangeJson,
  JobPageJson,
  NewJobJson,
  PushJson,
  QueueJson,
  QueueSettingsJson,
  WaitingJson,
} from "../json-types.ts";
import { callRules, checkArgument, is, knownOptions, type CallOptions, type Rule } from "../options.ts";
import type { Resource, WaitOptions } from "../transport/resource.ts";
import type { Buildable, Options, Released } from "../released.ts";
import { elementsOf, keyQuery, orderQuery, orderRules, plainMethods, type OrderOptions } from "./methods.ts";

export interface EnqueueOptions extends Options<Omit<NewJobJson, "data">> {}

export interface QueueSettings extends Omit<
  QueueSettingsJson,
  "queue" | "jobs" | "bytes" | "pending" | "oldestReadyAt" | "pushBackoff" | "handler" | "waiting" | "revision"
> {}

export interface QueueShown extends QueueSettings, Released<Omit<QueueJson, keyof QueueSettings>, "jobs"> {
  /** The settings for pushing jobs to a URL. A response has the names of their headers, but not the values. */
  readonly push?: (PushJson & Partial<QueueJson["push"]>) | null;
}

/** Why a job, a queue, a run or a step waits: the member `waiting` of each. */
export interface Waiting extends WaitingJson {}

export interface AddResult extends AddResultJson {}

type State = keyof QueueJson["jobs"];
type WithData<Data> = undefined extends Data ? { readonly data?: Data } : { readonly data: Data };
type ListedJob = JobPageJson["jobs"][number];

/** The type for a test double of a queue: only `get`, `put` and `add` are required. See also `QueueClient`. */
export type JobQueue = Buildable<QueueClient, "get" | "put" | "add">;

/** What `synod.queue(name)` returns. */
export interface QueueClient<Data = unknown> {
  get(options?: CallOptions): Promise<QueueShown>;
  /** Replaces all settings. Omitted fields get their defaults, so a call without `push` ends push delivery. */
  put(settings: QueueSettings, options?: CallOptions): Promise<QueueSettings>;
  /** Changes these settings, and keeps the others. */
  update(settings: QueueSettings, options?: CallOptions): Promise<QueueSettings>;
  /** Pauses the queue: no further job starts. Running jobs continue. */
  pause(options?: CallOptions): Promise<QueueSettings>;
  resume(options?: CallOptions): Promise<QueueSettings>;
  /** Adds up to 1,000 jobs with one request. */
  add(jobs: readonly (EnqueueOptions & WithData<Data>)[], options?: CallOptions): Promise<readonly AddResult[]>;
  /** The job that has this key, in any state. Null if there is none. */
  find(key: string, options?: CallOptions): Promise<ListedJob | null>;
  /** The jobs in one state. A waiting job says in `waiting` why it waits. */
  jobs(state: State, options?: OrderOptions): AsyncGenerator<ListedJob, void>;
  /**
   * Runs all jobs of a state again. Like `clear` and `delete`, it waits up to `wait` seconds (default: 30) for the end
   * of the change. If the result is not `finished`, Synod continues the change in the background.
   */
  retry(state?: "dead" | "cancelled", options?: WaitOptions): Promise<BulkChangeJson>;
  /** Deletes all jobs of a state. */
  clear(state: State, options?: WaitOptions): Promise<BulkChangeJson>;
  /** Deletes the settings and all jobs. */
  delete(options?: WaitOptions): Promise<BulkChangeJson>;
}

const isState = is.oneOf("waiting", "running", "done", "dead", "cancelled");

function stateQuery(state: string, rule: Rule): string {
  checkArgument("the state", state, rule);
  return `?state=${state}`;
}

/** @internal The server validates settings and jobs. */
export function jobQueue(call: Resource): QueueClient {
  const plain = plainMethods("queue", call);
  const bulk = async (name: string, method: "POST" | "DELETE", rest: string, given?: WaitOptions) => {
    const options = knownOptions(`queue.${name}`, given, { ...callRules, wait: is.integer(0, 60) });
    return call<BulkChangeJson>(method, rest, { ...options, wait: options?.wait ?? 30 });
  };
  return {
    get: plain("get", "GET", ""),
    put: async (settings, options) => plain("put", "PUT", "", settings)(options),
    update: async (settings, options) => plain("update", "PATCH", "", settings)(options),
    pause: plain("pause", "POST", "/pause"),
    resume: plain("resume", "POST", "/resume"),
    async add(jobs, given) {
      checkArgument("the jobs", jobs, is.listOf(is.object));
      const options = knownOptions("queue.add", given, callRules);
      return jobs.length === 0 ? [] : (await plain("add", "POST", "/jobs", { jobs })<AddResultsJson>(options)).results;
    },
    async find(key, options) {
      checkArgument("the key", key, is.string);
      return (await plain("find", "GET", `/jobs${keyQuery(key)}`)<JobPageJson>(options)).jobs[0] ?? null;
    },
    async *jobs(state, given) {
      const path = `/jobs${stateQuery(state, isState)}&`;
      const options = knownOptions("jobs", given, orderRules);
      yield* elementsOf<ListedJob>(call, path + orderQuery(options), "jobs", { signal: options?.signal });
    },
    retry: async (state = "dead", options?: WaitOptions) =>
      bulk("retry", "POST", `/retry${stateQuery(state, is.oneOf("dead", "cancelled"))}`, options),
    clear: async (state, options) => bulk("clear", "DELETE", `/jobs${stateQuery(state, isState)}`, options),
    async delete(options) {
      // Ignoring `state` like other unknown options would delete the jobs of all states.
      if ("state" in Object(options)) throw invalid("queue.delete: the option state is unknown: call clear(state)");
      return bulk("delete", "DELETE", "", options);
    },
  };
}
