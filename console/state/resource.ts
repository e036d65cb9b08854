/** Data that a view loads, and loads again at intervals while `activity.ts` allows it. */
import { useEffect, useState } from "preact/hooks";
import type { SynodError } from "../../src/client/error.ts";
import { activity, isFrozen, mayRequest, onActivity } from "./activity.ts";
import { failureOf, send } from "./api.ts";
import { queryOf, type Query } from "./names.ts";

/** Neither `data` nor `error`: not loaded yet. Both: the data is from before the error. */
export interface Resource<Data> {
  readonly data?: Data | undefined;
  /** When the server last responded with the data, or said that it does not exist. In ms since 1970. */
  readonly at?: number | undefined;
  readonly error?: SynodError;
}

type Load<Data> = (signal: AbortSignal, previous: Data | undefined) => Promise<Data>;

/** A polling interval in ms, which may depend on the data that is shown. */
type Interval<Data> = number | ((data: Data | undefined) => number);

export const defaultIntervalMs = 3_000;
/** Multiplies the interval after a minute without input. */
const slowFactor = 5;

/**
 * Calls `load`, and again at intervals.
 * @param key identifies the data. When it changes, the old data is dropped.
 * @param intervalMs the polling interval. Infinity turns polling off.
 * @param trigger any value. When it changes, the data is loaded again.
 */
export function useResource<Data>(
  key: string,
  load: Load<Data>,
  intervalMs: Interval<Data> = defaultIntervalMs,
  trigger?: unknown,
): Resource<Data> {
  const [state, setState] = useState<{ key: string; resource: Resource<Data> }>({ key, resource: {} });
  const resource = state.key === key ? state.resource : {};
  useEffect(() => poll(load, intervalMs, resource, (next) => setState({ key, resource: next })), [key, trigger]);
  return resource;
}

export const useJson = <Json>(path: string, intervalMs?: number, trigger?: unknown): Resource<Json> =>
  useResource(path, async (signal) => send<Json>({ method: "GET", path }, signal), intervalMs, trigger);

/** @returns a function that ends the polling. */
function poll<Data>(
  load: Load<Data>,
  intervalMs: Interval<Data>,
  known: Resource<Data>,
  show: (resource: Resource<Data>) => void,
): () => void {
  let shown = known;
  /** The value of `activity.refreshes` when the shown data was requested. */
  let satisfied = -1;
  let running: { readonly controller: AbortController; readonly refreshes: number } | null = null;
  let endedAt = 0;
  let timer: number | undefined;

  async function run(): Promise<void> {
    const own = { controller: new AbortController(), refreshes: activity.value.refreshes };
    running = own;
    const result = await load(own.controller.signal, shown.data).then(
      (data) => ({ data }),
      (thrown: unknown) => ({ thrown }),
    );
    if (running !== own) return;
    running = null;
    endedAt = performance.now();
    if (own.refreshes !== satisfied || !isFrozen()) {
      satisfied = own.refreshes;
      shown = "data" in result ? { data: result.data, at: Date.now() } : failed(shown, failureOf(result.thrown));
      show(shown);
    }
    plan();
  }

  function stop(): void {
    clearTimeout(timer);
    running?.controller.abort();
    running = null;
  }

  function plan(): void {
    const { refreshes, pace } = activity.value;
    if (!mayRequest()) return stop();
    if (running?.refreshes === refreshes) return;
    stop();
    if (satisfied !== refreshes) return void run();
    // Polling stops after a 403, because each refused request would add a line to the audit log.
    if (isFrozen() || shown.error?.status === 403) return;
    const pauseMs = typeof intervalMs === "number" ? intervalMs : intervalMs(shown.data);
    const waitMs = endedAt + pauseMs * (pace === "slow" ? slowFactor : 1) - performance.now();
    if (waitMs <= 0) void run();
    else if (waitMs < Infinity) timer = setTimeout(() => void run(), waitMs);
  }

  const remove = onActivity(plan);
  plan();
  return () => {
    remove();
    stop();
  };
}

function failed<Data>({ data, at }: Resource<Data>, error: SynodError): Resource<Data> {
  if (error.status === 404) return { error, at: Date.now() };
  return error.status === 403 ? { error } : { data, at, error };
}

export interface Page<Row> {
  readonly rows: readonly Row[];
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
}

export interface List<Row> extends Resource<Page<Row>> {
  /** The cursors of the pages from the second to this one. */
  readonly cursors: readonly string[];
  readonly turnTo: (cursors: readonly string[]) => void;
}

/** The server may return fewer rows than requested. The console sends at most this many requests to fill a page. */
const requestsPerPage = 10;

/** Loads one page of a list. @param query its `limit` is the page size. */
export function useList<Json extends { readonly cursor: string | null }, Row>(
  path: string,
  query: Query & { readonly limit: number },
  rowsOf: (json: Json) => readonly Row[],
  intervalMs?: Interval<Page<Row>>,
): List<Row> {
  const list = path + queryOf(query);
  const [turned, setTurned] = useState<{ list: string; cursors: readonly string[] }>({ list, cursors: [] });
  const cursors = turned.list === list ? turned.cursors : [];
  const resource = useResource(
    `${list} ${cursors.at(-1)}`,
    async (signal): Promise<Page<Row>> => {
      const rows: Row[] = [];
      let cursor = cursors.at(-1) ?? null;
      for (let requests = 1; ; requests += 1) {
        const json = await send<Json>(
          { method: "GET", path: path + queryOf({ ...query, limit: query.limit - rows.length, cursor }) },
          signal,
        );
        rows.push(...rowsOf(json));
        cursor = json.cursor;
        if (cursor === null || rows.length >= query.limit || requests === requestsPerPage) return { rows, cursor };
      }
    },
    intervalMs,
  );
  return { ...resource, cursors, turnTo: (to) => setTurned({ list, cursors: to }) };
}
