/** Reads the changes of keys from `/watch`. The stream closes when the caller leaves the loop, or aborts the signal. */
import { SynodError } from "../../../src/client/error.ts";
import type {
  ChangeJson,
  WatchChangesJson,
  WatchCompactedJson,
  WatchPositionJson,
} from "../../../src/client/json-types.ts";
import { resumedEvents } from "../../../src/client/transport/server-events.ts";
import { transportOf } from "../../state/api.ts";
import { queryOf, type Query } from "../../state/names.ts";

export interface Step {
  readonly changes: readonly ChangeJson[];
  /** When the changes were made, in ms since 1970. Only if the query has `times`. */
  readonly at: number | undefined;
  /** Where a new watch continues. */
  readonly next: string;
  /** The store's current revision. Set only in the first step after connecting. */
  readonly head: number | undefined;
}

/** @param start the position to watch from, or null for now. @throws {SynodError} such as `revision-compacted`. */
export async function* changesOf(
  keys: Query,
  start: string | null,
  signal: AbortSignal,
  onBreak: () => void,
): AsyncGenerator<Step, void> {
  let place = start;
  const path = (): string => `/watch${queryOf({ ...keys, place })}`;
  for await (const { event, data } of resumedEvents(transportOf(), signal, path, onBreak)) {
    const {
      events = [],
      next,
      revision,
      at,
      compactedRevision,
    } = data as WatchPositionJson & Partial<WatchChangesJson & WatchCompactedJson>;
    if (event === "compacted") {
      const parts = { status: 410, details: { compactedRevision } };
      throw new SynodError("revision-compacted", "the history no longer has the next changes", parts);
    }
    place = next;
    yield { changes: events, at, next, head: event === "ready" ? revision : undefined };
  }
}
