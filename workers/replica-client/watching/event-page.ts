/** What a watch asks a replica for, and what it gets. */
import { revision, type Revision } from "../../../src/support/brand.ts";
import type { EventPosition, EventQuery, StoreEvent } from "../../../src/store/engine/history/events.ts";
import type { PrefixMove } from "../../../src/store/settings/records.ts";

/** The filter of a watch: an `EventQuery` without its position. */
export type WatchFilter = Omit<EventQuery, "from">;

/** One reply of a replica to a watch. If `events` is empty, no event has occurred before the position `next`. */
export interface EventPage {
  readonly events: readonly StoreEvent[];
  readonly next: EventPosition;
  /** The store's revision at the replica that answered. */
  readonly revision: Revision;
  /** The moves that have taken keys of the request, which may be wider than one watch (SPEC O11). */
  readonly moves?: readonly PrefixMove[] | undefined;
  /** The history to which the revisions belong (SPEC N10). */
  readonly history?: string | undefined;
}

/** Asks a replica for events. Without `maxBytes`, the size limit of the calling watch applies. */
export type Ask = (followed: WatchFilter, from: EventPosition, waitMs: number, maxBytes?: number) => Promise<EventPage>;

/** Asks on behalf of certain watchers. @param isAbandoned true once all of their clients have left (SPEC N9). */
export type AskFor = (isAbandoned: () => boolean) => Ask;

/** What a watch gets once its client has left: no events, and the same position (SPEC N9). */
export const abandonedAt = (from: EventPosition): EventPage => ({
  events: [],
  next: from,
  revision: revision(Math.max(0, from.revision - 1)),
});

/** True if the replica had no later changes. */
export const isLatest = (page: EventPage): boolean => page.next.revision > page.revision;

/** The approximate size in memory. */
export const sizeOf = ({ events }: EventPage): number =>
  events.reduce((sum, { entry, previous }) => {
    const before = previous === null ? 0 : previous.key.length + previous.value.length;
    return sum + entry.key.length + entry.value.length + before + 128;
  }, 0);
