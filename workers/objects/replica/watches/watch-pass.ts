/** The reads of one pass over a replica's WebSockets (`watch-sockets.ts`). Never changes the store. */
import { utf8Length } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { EventPosition } from "../../../../src/store/engine/history/events.ts";
import type { TouchedKeys } from "../../../../src/store/engine/history/change-log.ts";
import type { Store } from "../../../../src/store/store.ts";
import type { Entry } from "../../../../src/store/shared/entry.ts";
import { encodePosition, eventJson, wholeRevisions } from "../../../../src/wire/watch-codec.ts";
import type { Window } from "./watch-window.ts";

/** A key is UTF-8 with one character for each byte. UTF-8 has no byte 0xff, so that character sorts after all keys. */
const allKeys = { key: "", end: "\u00ff" } as Window["query"]["range"];
export const pageBounds = {
  events: limits.watches.watchSocketEvents,
  bytes: limits.watches.watchSocketBytes,
  changes: 2_000,
};

/** Events from one position on. `text` is null if there are none. */
interface Page {
  readonly text: string | null;
  /** The size of `text` in UTF-8, in which the runtime keeps a message that was sent. */
  readonly bytes: number;
  readonly next: EventPosition;
}

/** The pages read so far, and how much may still be read. */
export class Pass {
  readonly store: Store;
  readonly now: number;
  readonly #pages = new Map<string, Page | "compacted">();
  #changesLeft: number = limits.watches.watchChangesPerRound;
  #bytesLeft: number = limits.memory.readBytesPerEvent;

  constructor(store: Store, now: number) {
    this.store = store;
    this.now = now;
  }

  /** True if this pass has read as much as it may. */
  get isSpent(): boolean {
    return this.#changesLeft <= 0 || this.#bytesLeft <= 0;
  }

  /** Reads the next page of a watch. Watches with the same query and position share it. */
  read(window: Window, queryText: string): Page | "compacted" {
    const name = `${encodePosition(window.next)} ${queryText}`;
    const sharedPage = this.#pages.get(name);
    if (sharedPage !== undefined) return sharedPage;

    const answer = this.store.furtherEvents({ ...window.query, from: window.next }, pageBounds);
    // An estimate of the changes that were read: most revisions have one or few.
    const end = answer.type === "events" ? answer.next.revision : 0;
    this.#changesLeft -= Math.min(Math.max(1, end - window.next.revision), pageBounds.changes);
    const page = answer.type === "compacted" ? answer.type : pageOf(wholeRevisions(answer), window, this.store);
    if (page !== "compacted") this.#bytesLeft -= page.bytes;
    this.#pages.set(name, page);
    return page;
  }
}

/** The keys that changed since a position, in order; null if there are too many. */
export function keysChangedSince(store: Store, from: EventPosition): TouchedKeys {
  const query = { range: allKeys, from, puts: true, deletes: true, previous: false };
  const read = store.events(query, {
    events: limits.watches.watchEvents,
    bytes: limits.watches.watchBytes,
    changes: limits.watches.watchEvents,
  });
  if (read.type === "compacted" || read.next.revision <= store.revision) return null;
  return read.events.map(({ entry }) => entry.key).toSorted();
}

function pageOf({ events, next }: ReturnType<typeof wholeRevisions>, { query }: Window, store: Store): Page {
  if (events.length === 0) return { text: null, bytes: 0, next };
  const timed = (entry: Entry): Entry => {
    const expires = entry.lease === null ? null : store.keyExpiry(entry.lease);
    return expires === null ? entry : { ...entry, expires };
  };
  const json = events.map((one) =>
    eventJson({ ...one, entry: timed(one.entry), previous: one.previous && timed(one.previous) }, query.previous),
  );
  const text = eventsMessage(json, next);
  return { text, bytes: utf8Length(text), next };
}

export const eventsMessage = (events: readonly object[], next: EventPosition): string =>
  JSON.stringify({ type: "events", events, next: encodePosition(next) });
