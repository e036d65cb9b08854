/**
 * Watches: the changes of a key, a prefix or a range, each once and in order, across reconnections. Throws when a
 * change may have been missed: its history was deleted, or the store was emptied.
 */
import { callUser, nameText } from "../call-site.ts";
import { invalid, SynodError } from "../error.ts";
import type {
  ChangeJson,
  LeasePageJson,
  WatchChangesJson,
  WatchCompactedJson,
  WatchPositionJson,
} from "../json-types.ts";
import { notify } from "../listener.ts";
import { callRules, is, knownOptions, type CallOptions, type Rule } from "../options.ts";
import { queryOf, read, type TimedReadOptions } from "../reads.ts";
import type { Untyped } from "../released.ts";
import { resumedEvents } from "../transport/server-events.ts";
import { Stream } from "../transport/stream.ts";
import type { Transport } from "../transport/transport.ts";
import { warnOnce } from "../warning.ts";
import { encodedRange, readRange, type Range } from "./listing.ts";
import { Entry, percent, type Bytes } from "./value.ts";

/** One key, all keys with a prefix (`""`: all keys), or the keys from `from` up to but not including `to`. */
export type Watched =
  | { readonly key: Bytes }
  | { readonly prefix: Bytes }
  | ({ readonly from: Bytes; readonly to?: Bytes | undefined } & Untyped<"key" | "prefix">);

export interface WatchOptions {
  /** Begins with the existing keys, as changes of the type `put`. */
  readonly initial?: boolean | undefined;
  /** Begins after this revision, for example that of a listing or a write. */
  readonly after?: number | undefined;
  /** Resumes at this position, which is the `place` of an earlier change. */
  readonly place?: string | undefined;
  /** Adds the previous entry to each change. */
  readonly previous?: boolean | undefined;
  /** If changes may have been missed: yields `reset` and the existing keys, instead of throwing an error. */
  readonly relist?: boolean | undefined;
  /** Only changes of this type. Existing keys are still listed. */
  readonly only?: "put" | "delete" | undefined;
  /**
   * Called with each new `place` (a position to resume from) once your loop has handled all earlier changes. Also
   * called if only unwatched keys have changed. A returned promise is awaited, and an error ends the watch.
   */
  readonly onProgress?: ((place: string) => unknown) | undefined;
  /** Called when `connected` or `caughtUp` changes. Without this option, a long outage is logged. */
  readonly onState?: ((state: WatchState) => void) | undefined;
}

/** The state of a watch. It changes only while your loop waits for the next change, and when the watch ends. */
export interface WatchState {
  readonly connected: boolean;
  /** The loop has handled all changes that the replica had when the current connection began. */
  readonly caughtUp: boolean;
}

interface Changed {
  readonly key: string;
  readonly keyBytes: Uint8Array;
  readonly revision: number;
  /** The id of the API token that made the change. Undefined for root, for Synod itself, and for listed keys. */
  readonly author?: string | undefined;
  /** When the change was made, in ms since 1970. Only in `history`, and only from servers of 0.4.0 or later. */
  readonly at?: number;
  /** Null if the key did not exist. Undefined without the option `previous`. */
  readonly previous: Entry | null | undefined;
  /** Where a new watch continues after this change. Null while the existing keys are listed. */
  readonly place: string | null;
}
export interface PutChange extends Changed {
  readonly type: "put";
  readonly entry: Entry;
}
export interface DeleteChange extends Changed {
  readonly type: "delete";
}
/** Changes may have been missed: discard all keys that you know. The existing keys follow as `put` changes. */
export interface ResetChange {
  readonly type: "reset";
  readonly place: null;
}
export type Change = PutChange | DeleteChange | ResetChange;

/** The data of any event of a watch. */
type EventJson = WatchPositionJson & Partial<WatchChangesJson & WatchCompactedJson>;

const placeRule: Rule = [
  "the place of a change",
  (value) => value === null || (typeof value === "string" && /^\d+(\.\d+)?$/.test(value)),
];
const watchRules = {
  ...callRules,
  initial: is.boolean,
  after: is.integer(0),
  place: placeRule,
  previous: is.boolean,
  relist: is.boolean,
  only: is.oneOf("put", "delete"),
  onProgress: is.function,
  onState: is.function,
};

/**
 * Validates what to watch. Extra fields are ignored, so an `Entry` works as `{ key }`.
 * @throws {SynodError} `invalid-argument`
 */
export function checkedRange(method: string, watched: Watched): Range {
  const given = Object(watched) as Readonly<Record<string, Bytes | undefined>>;
  const [first, second] = ["key", "prefix", "from"].filter((name) => given[name] !== undefined);
  if (first === undefined) throw invalid(`${method}: pass either { key } or { prefix } or { from, to }`);
  if (second !== undefined) warnOnce(`${method}: ${second} is ignored, because ${first} is given`);
  const rules = first === "from" ? { from: is.bytes, to: is.bytes } : { [first]: is.bytes };
  return knownOptions<object>(method, watched, rules) as Range;
}

export class Watch extends Stream<Change> implements WatchState {
  #state: WatchState = { connected: false, caughtUp: false };

  /** @internal */
  constructor(transport: Transport, watched: Watched, given: WatchOptions & CallOptions) {
    const range = checkedRange("watch", watched);
    const options = knownOptions("watch", given, watchRules);
    super(transport.lifetime, options.signal, (signal) => {
      const setState = (connected: boolean, caughtUp: boolean): void => {
        if (connected === this.connected && caughtUp === this.caughtUp) return;
        this.#state = { connected, caughtUp };
        notify(options.onState, this.#state);
      };
      signal.addEventListener("abort", () => setState(false, false));
      return followed(transport, range, options, signal, setState);
    });
  }

  get connected(): boolean {
    return this.#state.connected;
  }

  get caughtUp(): boolean {
    return this.#state.caughtUp;
  }
}

async function* followed(
  transport: Transport,
  range: Range,
  options: WatchOptions,
  signal: AbortSignal,
  setState: (connected: boolean, caughtUp: boolean) => void,
): AsyncGenerator<Change, void> {
  const { initial = false, after, relist = false, onProgress } = options;
  let position = options.place ?? (after === undefined ? null : String(after + 1));
  let lists = initial && position === null;
  let reported: string | undefined;
  const reach = async (place: string): Promise<void> => {
    if (place !== reported && onProgress !== undefined) await callUser(() => onProgress(place));
    reported = place;
  };
  for (;;) {
    try {
      if (lists) {
        const { entries, revision } = await readRange(transport, range, { signal, timeoutMs: Infinity });
        lists = false;
        position = String(revision + 1);
        for (const [at, entry] of entries.entries()) {
          yield putOf(entry, undefined, at === entries.length - 1 ? position : null);
        }
        await reach(position);
      }
      let head = Infinity;
      const steps = changesFrom(transport, range, position, options, signal, () => setState(false, false));
      for await (const { changes, next, revisionAtStart } of steps) {
        head = revisionAtStart ?? head;
        yield* changes;
        await reach(next);
        signal.throwIfAborted();
        setState(true, Number.parseInt(next, 10) > head);
      }
    } catch (error) {
      const missed = SynodError.is(error, "revision-compacted") || SynodError.is(error, "reset");
      if (!missed || !(relist || lists)) throw error;
      setState(false, false);
      // No `reset` is needed after an interrupted listing, because the listing has yielded nothing yet.
      if (!lists) yield { type: "reset", place: null };
      lists = true;
    }
  }
}

/** One event of the stream. */
interface WatchStep {
  readonly changes: readonly (PutChange | DeleteChange)[];
  /** The position at which a watch continues after these changes. */
  readonly next: string;
  /** Only in the first step of a connection: the revision of the store. */
  readonly revisionAtStart: number | undefined;
}

/**
 * Streams the changes of a range.
 * @param start a position, or null to begin now.
 * @throws {SynodError} `revision-compacted`, `reset`
 */
export async function* changesFrom(
  transport: Transport,
  range: Range,
  start: string | null,
  { previous, only, times, onState }: WatchOptions & { readonly times?: true | undefined },
  signal: AbortSignal,
  onBreak?: () => void,
): AsyncGenerator<WatchStep, void> {
  let position = start;
  const query = { ...encodedRange(range, percent), previous: previous === true || undefined, events: only, times };
  const path = (): string => `/watch${queryOf(transport, {}, { ...query, place: position ?? undefined })}`;
  const subject = onState === undefined ? `the watch of ${nameText(range, "watch")}` : undefined;
  for await (const { event, data } of resumedEvents(transport, signal, path, onBreak, subject)) {
    const { next, events = [], revision, at, compactedRevision } = data as EventJson;
    if (event === "compacted") throw compacted(compactedRevision);
    if (event === "ready" || event === "progress") await refuseReset(transport, revision, position, signal);
    transport.recognise(revision);
    // Only the last change gets the new position, because a watch that resumed there would skip the later changes.
    const changes = events.map((one, index) => {
      const change = changeOf(one, index === events.length - 1 ? next : position);
      return at === undefined ? change : { ...change, at };
    });
    yield { changes, next, revisionAtStart: event === "ready" ? revision : undefined };
    position = next;
  }
}

/** Reads the store's revision. Uses `/leases`, because every API token may list leases, but some may not read keys. */
export const currentRevision = async (transport: Transport, options: TimedReadOptions): Promise<number> =>
  (await read<LeasePageJson>(transport, "/leases", options, { limit: 1 })).revision;

const compacted = (revision: number | undefined): SynodError =>
  new SynodError("revision-compacted", "the changes at this place were deleted: read the keys again, and watch on", {
    status: 410,
    details: { compactedRevision: revision },
  });

/**
 * Detects a store that was emptied and counts its revisions from the start again. The server reports no error for a
 * position in the future, so the watch would silently miss changes.
 * @throws {SynodError} `reset`
 */
async function refuseReset(
  transport: Transport,
  revision: number,
  position: string | null,
  signal: AbortSignal,
): Promise<void> {
  const seen = position === null ? 0 : Number.parseInt(position, 10) - 1;
  if (revision >= seen) return;
  // The replica may only be behind. A linearizable read returns the true revision.
  const current = await currentRevision(transport, { signal, timeoutMs: Infinity });
  if (current >= seen) return;
  transport.revision = current;
  const text = `the store was emptied: it is at revision ${current}, and this watch has seen ${seen}`;
  throw new SynodError("reset", text, { details: { revision: current } });
}

function changeOf(json: ChangeJson, position: string | null): PutChange | DeleteChange {
  const { type, previous, author } = json;
  const { entry, ...change } = putOf(new Entry({ version: 0, ...json }), previous && new Entry(previous), position);
  return type === "put" ? { ...change, entry, author } : { ...change, type, author };
}

const putOf = (entry: Entry, previous: Entry | null | undefined, position: string | null): PutChange => {
  const { key, keyBytes, revision } = entry;
  return { type: "put", key, keyBytes, revision, entry, previous, place: position };
};
