/**
 * The switches of the strict mode, and its report. Shared by the launcher and by the wrapper inside the runtime. Each
 * switch imitates one behaviour of Cloudflare that the local runtime lacks (docs/internals/platform.md).
 */

/**
 * Words that must all apply to a gateway or an object: its kind (`gateway`, `acceptor`, `replica`, `clock`, `checker`,
 * `standby`, `jobs`), its region, its namespace. `*` applies to all. Example: `replica enam`.
 */
export type Selector = string;

/** The last selector that applies gives the value. */
type Selected<Value> = Readonly<Record<Selector, Value>>;

export interface Switches {
  /** How long after their time alarms ring, in ms. */
  readonly alarmLateMs: Selected<number>;
  /** Their alarms fail before the handler runs. */
  readonly failingAlarms: readonly Selector[];
  /** The pause before the first retry of a failed alarm, in ms. It doubles for each of the six retries. */
  readonly alarmRetryMs: number;
  /** The longest chain of invocations. An object continues the chain of its newest incoming call. */
  readonly callDepth: number | null;
  /** The `fetch` and `connect` calls of one invocation. In an object they count for the newest one. */
  readonly fetches: number | null;
  /** The calls of objects that one invocation may make. */
  readonly objectCalls: number | null;
  /** The calls of a Worker's entrypoints that one invocation may make. They also count as `fetches`. */
  readonly workerCalls: number | null;
  /** Every call of an object fails with this text, as when the account has reached a limit of its plan. */
  readonly accountError: string | null;
  /** The connections of one request or object that may wait for a response. Further ones wait for their turn. */
  readonly connections: number | null;
  /** The clock stands still while code runs, and never passes the time of the next timer. */
  readonly frozenClock: boolean;
  readonly clockOffsetMs: Selected<number>;
  /** How long a gateway's work continues after its response has ended or its client has disconnected, in ms. */
  readonly waitUntilMs: number | null;
  /** One random object loses its memory this often, in ms, whatever it is doing. */
  readonly evictEveryMs: number | null;
  /** These objects accept calls but run no code. They continue when they are taken off the list. */
  readonly hung: readonly Selector[];
  /** How long a call takes to reach an object, in ms. */
  readonly delayMs: Selected<number>;
  /** Origins that are Workers of the same zone, as a deployment without `global_fetch_strictly_public` sees them. */
  readonly sameZone: readonly string[];
  /** The data centre that each region reports. By default all differ. A change restarts all objects. */
  readonly dataCentres: Readonly<Record<string, string>>;
  /** The code to run, by its name in the launcher's `code`. An object keeps its code until it is evicted. */
  readonly versions: Selected<string>;
}

/** The name of the code of this checkout. */
export const currentCode = "current";

export const allOff: Switches = {
  alarmLateMs: {},
  failingAlarms: [],
  alarmRetryMs: 2_000,
  callDepth: null,
  fetches: null,
  objectCalls: null,
  workerCalls: null,
  accountError: null,
  connections: null,
  frozenClock: false,
  clockOffsetMs: {},
  waitUntilMs: null,
  evictEveryMs: null,
  hung: [],
  delayMs: {},
  sameZone: [],
  dataCentres: {},
  versions: {},
};

/** The limits that always apply on the free plan. */
export const documented = {
  callDepth: 16,
  fetches: 50,
  objectCalls: 1_000,
  // A request has at most 32 invocations of Workers, with its own.
  workerCalls: 31,
  connections: 6,
  frozenClock: true,
  waitUntilMs: 30_000,
} as const satisfies Partial<Switches>;

/** What has happened since the start. The maxima are also measured while their limits are off. */
export interface Report {
  deepestCall: number;
  mostFetches: number;
  mostObjectCalls: number;
  mostConnections: number;
  /** All calls of objects. */
  objectCalls: number;
  /** All calls of the export `Jobs`. */
  workerCalls: number;
  /** One line for each call that a limit has refused: the limit and the caller. */
  readonly refused: string[];
  /** The alarm handlers that were started. */
  alarms: number;
  /** The objects whose alarm has failed seven times. */
  readonly alarmsGivenUp: string[];
  /** The requests whose remaining work was cancelled. */
  endedWaitUntil: number;
  evictions: number;
}

/** Each `fetch` states how many invocations its chain has left. A test's server that plays a Worker sends one less. */
export const invocationsLeftHeader = "cf-ew-via";

/** The wrapper answers requests below this path itself. */
export const controlPath = "/strict-mode/";
