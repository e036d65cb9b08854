/** Adds to the entries of locks and elections since when they hold or wait, and how much of their time is left. */
import * as v from "valibot";
import type { Revision } from "../../../src/support/brand.ts";
import type { RequestContext } from "../../context.ts";
import { about, integer } from "../../http/bodies/schemas.ts";
import { readIfPossible } from "../../replica-client/reads.ts";
import type { WaitListEntry } from "./wait-list.ts";

export const timeFields = {
  since: about(
    "The time at which the client got the lock or became the leader, in milliseconds since 1970. For a client that is still waiting, the time at which it began to wait. Synod reads this time separately, and the field can be absent if that read fails",
    v.optional(integer),
  ),
  remaining: about(
    "The seconds until the client loses its lock, leadership or place in the wait list, unless that is renewed. Synod reads this time separately, and the field can be absent if that read fails",
    v.optional(v.number()),
  ),
};

interface Times {
  readonly since?: number;
  readonly remaining?: number;
}

/**
 * @param entries in key order, as read at the revision `at`.
 * @returns a function that gives the times of one of them. It leaves out what is unknown.
 */
export async function timesOf(
  context: RequestContext,
  entries: readonly WaitListEntry[],
  at: Revision,
): Promise<(entry: WaitListEntry, isFirst: boolean) => Times> {
  const query = { type: "entry-times", keys: entries.map(({ key }) => key) } as const;
  const found = entries.length === 0 ? null : await readIfPossible(context, at, query, "entry-times");
  const byKey = new Map(entries.map(({ key }, index) => [key, found?.entries[index]]));
  return ({ key, joinedAt, waitedMs = 0 }, isFirst) => {
    const times = byKey.get(key);
    // Once the history is cleared, the holder counts from the request that created its entry.
    const since = isFirst ? (times?.firstAt ?? joinedAt) : joinedAt && joinedAt - waitedMs;
    return { ...(since !== undefined && { since }), ...(times && { remaining: times.remainingMs / 1000 }) };
  };
}
