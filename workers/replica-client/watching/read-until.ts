/**
 * Some requests wait until the store changes, such as a lookup with `index`. Reading again and again would be slow and
 * costly. So such a request reads once, and calls `readUntil` with the revision of that read. `readUntil` watches the
 * keys from there on, and says whether the caller must read again.
 *
 * A stream must deliver every event, and so calls `readEvents` instead.
 */
import { startOf, type StoreEvent } from "../../../src/store/engine/history/events.ts";
import type { KeyRange } from "../../../src/store/shared/transaction.ts";
import { assert } from "../../../src/support/assert.ts";
import { revision, type Revision } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { isWaitOver, watchedUntil, type RequestContext, type Wait } from "../../context.ts";
import { unlessRulesChange } from "../../http/permissions/supervision.ts";
import { Problem } from "../../http/responses/problems.ts";
import type { WatchFilter } from "./event-page.ts";
import { readEvents } from "./watching.ts";

export interface EventWait extends Wait {
  /** Selects the events that end the wait. By default every event of the filter does. */
  readonly isWanted?: (event: StoreEvent) => boolean;
  /** The API token's rules when the state was read. New rules end the wait, as they may show other keys (Z29). */
  readonly rules?: string;
  /** The wait ends after this many answers of a replica, even if there is time left. */
  readonly maxReads?: number;
}

export interface WaitResult {
  /** True if the state may have changed, so that the caller must read it again. */
  readonly isChanged: boolean;
  /** With `isChanged`, the revision that the next read must include. Otherwise the last one without a change. */
  readonly revision: Revision;
}

/** The filter for all puts and deletions in these ranges. */
export function changesIn([range, ...also]: readonly KeyRange[]): WatchFilter {
  assert(range !== undefined, "a filter has at least one range");
  return { range, ...(also.length === 0 ? {} : { also }), puts: true, deletes: true, previous: false };
}

/**
 * Reads the events after `since` until one is wanted, or until the wait is over. It asks a replica at least once, and
 * checks `isWaitOver` after each answer. Compacted history counts as a change, because it may have contained one.
 * @throws {Problem} if no replica could answer, or if the API token has lost its permission.
 */
export async function readUntil(
  context: RequestContext,
  filter: WatchFilter,
  since: number,
  wait: EventWait,
): Promise<WaitResult> {
  const { isWanted, rules, maxReads = Infinity } = wait;
  // A replica returns the first event whatever its size. Without `isWanted`, no further event is needed.
  const maxBytes = isWanted === undefined ? 1 : limits.watches.watchBytes;
  // With a signal, the watch is abandoned once the client has left.
  const watching = wait.signal === undefined ? context : watchedUntil(context, wait.signal);
  let from = startOf(since + 1);
  try {
    for (let reads = 1; ; reads += 1) {
      const waitMs = Math.min(Math.max(0, Math.ceil(wait.until - context.now())), limits.watches.watchWaitMs);
      const reading = readEvents(watching, filter, from, waitMs, maxBytes);
      const page = await (rules === undefined ? reading : unlessRulesChange(watching, rules, reading));
      // The token's rules have changed, so the caller may now see other keys.
      if (page === null) return { isChanged: true, revision: revision(since) };

      const event = isWanted === undefined ? page.events[0] : page.events.find(isWanted);
      if (event !== undefined) return { isChanged: true, revision: event.entry.modRevision };

      from = page.next;
      if (reads >= maxReads || isWaitOver(context, wait))
        return { isChanged: false, revision: revision(from.revision - 1) };
    }
  } catch (error) {
    if (error instanceof Problem && error.code === "revision-compacted")
      return { isChanged: true, revision: from.revision };
    throw error;
  }
}
