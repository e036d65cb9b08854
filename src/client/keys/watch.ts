/**
 * Watches: the changes of one key or of a prefix, each once and in order, across reconnections. Throws when a change may
 * have been missed: its history was deleted, or the store was emptied.
 */
import { SynodError } from "../error.ts";
import type {
  ChangeJson,
  KeyPageJson,
  WatchChangesJson,
  WatchCompactedJson,
  WatchPositionJson,
} from "../json-types.ts";
import { readRange } from "./listing.ts";
import type { Range } from "./listing.ts";
import { resumedEvents } from "../server-events.ts";
import type { Transport } from "../transport.ts";
import { bytesIn, Entry, percent } from "./value.ts";

export type Watched = Range;

export interface WatchOptions {
  /** Begins with the existing keys, as changes of the type `put`. */
  readonly initial?: boolean | undefined;
  /** Begins after this revision, for example that of a listing or a write. */
  readonly after?: number | undefined;
  /** Continues at the `place` of an earlier change. */
  readonly place?: string | undefined;
  /** Adds the previous entry to each change. */
  readonly previous?: boolean | undefined;
  /** If changes may have been missed: yields `reset` and the existing keys, instead of throwing an error. */
  readonly relist?: boolean | undefined;
}

interface Changed {
  readonly key: string;
  readonly keyBytes: Uint8Array;
  readonly revision: number;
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
/** All known keys are obsolete. The existing ones follow. */
export interface ResetChange {
  readonly type: "reset";
  readonly place: null;
}
export type Change = PutChange | DeleteChange | ResetChange;

/** The data of any event of a watch. */
type EventJson = WatchPositionJson & Partial<WatchChangesJson & WatchCompactedJson>;

export async function* followed(
  transport: Transport,
  range: Range,
  options: WatchOptions,
  signal: AbortSignal,
): AsyncGenerator<Change, void> {
  const { initial = false, after, previous = false, relist = false } = options;
  let position = options.place ?? (after === undefined ? null : String(after + 1));
  let lists = initial && position === null;
  for (;;) {
    if (lists) {
      const { entries, revision } = await readRange(transport, range, signal);
      position = String(revision + 1);
      for (const [at, entry] of entries.entries()) {
        yield putOf(entry, undefined, at === entries.length - 1 ? position : null);
      }
    }
    try {
      const path = (): string => pathOf(range, previous, position);
      for await (const { event, data } of resumedEvents(transport, signal, path)) {
        const { next, events = [], revision, compactedRevision } = data as EventJson;
        if (event === "compacted") throw compacted(compactedRevision);
        if (event !== "changes") await refuseReset(transport, revision, position, signal);
        for (const [at, one] of events.entries()) {
          // Changes of one revision arrive together. Only after the last one can another watch continue.
          yield changeOf(one, at === events.length - 1 ? next : position);
        }
        position = next ?? position;
      }
    } catch (error) {
      const missed = SynodError.is(error, "revision-compacted") || SynodError.is(error, "reset");
      if (!relist || !missed) throw error;
      yield { type: "reset", place: null };
      lists = true;
    }
  }
}

function pathOf(range: Range, previous: boolean, position: string | null): string {
  const selected =
    "key" in range ? `key=${percent(range.key, "the key")}` : `prefix=${percent(range.prefix, "the prefix")}`;
  return `/watch?${selected}${previous ? "&previous=true" : ""}${position === null ? "" : `&place=${position}`}`;
}

const compacted = (revision: number | undefined): SynodError =>
  new SynodError("revision-compacted", "the changes at this place were deleted: read the keys again, and watch on", {
    status: 410,
    details: { compactedRevision: revision },
  });

/**
 * A watch in the future is silent. So a store that was emptied, and counts from the start, must be noticed here.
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
  // The replica may only be behind. A linearizable read tells.
  const answer = await transport.send({ method: "GET", path: "/kv?limit=1", repeatable: "reads", signal });
  const { revision: current } = answer.json as KeyPageJson;
  if (current >= seen) return;
  const text = `the store was emptied: it is at revision ${current}, and this watch has seen ${seen}`;
  throw new SynodError("reset", text, { details: { revision: current } });
}

function changeOf(json: ChangeJson, position: string | null): Change {
  const { type, previous } = json;
  const before = previous === undefined || previous === null ? previous : new Entry(previous);
  if (type === "put") return putOf(new Entry(json), before, position);
  const keyBytes = bytesIn(json.key, json.keyEncoding);
  const { key } = new Entry({ ...json, version: 0 });
  return { type, key, keyBytes, revision: json.modRevision, previous: before, place: position };
}

const putOf = (entry: Entry, previous: Entry | null | undefined, position: string | null): PutChange => {
  const { key, keyBytes, revision } = entry;
  return { type: "put", key, keyBytes, revision, entry, previous, place: position };
};
