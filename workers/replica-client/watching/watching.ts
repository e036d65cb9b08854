/**
 * Reads events of a range of keys. Each request continues at the position where the last answer ended. Every replica
 * reads the same log, so another one can continue if one fails. Nothing is read ahead of the caller, so a slow client
 * slows down only its own requests (SPEC N1-N4). Watchers with the same filter share requests (`shared-requests.ts`).
 */
import { revision, type Revision } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { startOf, type EventPosition } from "../../../src/store/engine/history/events.ts";
import { allOf } from "../../../src/store/engine/keys/ranges.ts";
import { moveEnding } from "../../../src/store/settings/moves.ts";
import { assert } from "../../../src/support/assert.ts";
import { Problem } from "../../http/responses/problems.ts";
import { read } from "../reads.ts";
import { movedProblem } from "../refusals.ts";
import { askReplicas } from "../stages.ts";
import { readEventsShared } from "./shared-requests.ts";
import { isAbandoned, type RequestContext } from "../../context.ts";
import { abandonedAt, type AskFor, type WatchFilter, type EventPage } from "./event-page.ts";
import { actingAs } from "../../http/permissions/permit.ts";
import { whilePermitted } from "../../http/permissions/supervision.ts";
import { needsOfWatch } from "../permissions/message-needs.ts";
import { beyondDeclared } from "../stages/authorize.ts";
import { system } from "../../http/permissions/principal.ts";

/** The first revision after all acknowledged writes. A watch "from now on" begins there. */
export async function fromNow(context: RequestContext, { range }: Pick<WatchFilter, "range">): Promise<EventPosition> {
  const query = { ...allOf({ key: range.key, end: null }), countOnly: true };
  const request = { type: "range", range: query, place: { after: null, skip: 0 } } as const;
  const { revision: at } = await read(context, { type: "linearizable" }, request, "range");
  return startOf(at + 1);
}

/**
 * Reads events once, alone or together with other watchers.
 * @param waitMs how long to wait for an event, at most `limits.watches.watchWaitMs`. 0: do not wait.
 * @param maxBytes the size limit of the events, unless the request is shared. The first event is returned whatever its
 * size.
 * @returns no events, and the same position, if the watch's client has left.
 * @throws {Problem} `revision-compacted` if the position is below the history that is kept, `prefix-moved` if the keys
 * have moved, or another problem if no replica could answer.
 */
export async function readEvents(
  context: RequestContext,
  followed: WatchFilter,
  from: EventPosition,
  waitMs: number = limits.watches.watchWaitMs,
  maxBytes: number = limits.watches.watchBytes,
): Promise<EventPage> {
  if (context.access === null)
    return unlessMoved(followed, await readAdmitted(context, followed, from, waitMs, maxBytes));
  // Z2: permissions are checked here, because the events may come from another API token's request or from a cache.
  const needs = beyondDeclared(context, needsOfWatch(followed));
  const page = await whilePermitted(context, needs, async () =>
    readAdmitted(context, followed, from, waitMs, maxBytes),
  );
  return unlessMoved(followed, page);
}

/** O11: a watch of keys that have moved ends once it has had their changes before the move. */
function unlessMoved(followed: WatchFilter, page: EventPage): EventPage {
  const { moves, events, next } = page;
  const move = moves && moveEnding(moves, followed, events[0]?.entry.modRevision ?? next.revision);
  if (move !== undefined) throw movedProblem(move.to);
  return page;
}

/** Like `readEvents` without waiting, for an open watch. A compaction does not end it if it has missed nothing (N6). */
export const readFurtherEvents = (
  context: RequestContext,
  followed: WatchFilter,
  from: EventPosition,
): Promise<EventPage> =>
  readEvents(context, followed, from, 0).catch((error: unknown) => {
    if (!(error instanceof Problem) || error.code !== "revision-compacted") throw error;
    // A replica applies N6 only to a request that waits. It is not shared, so that it returns at once.
    return readEvents({ ...context, coalesces: false }, followed, from, 1);
  });

/** N9: the caller would follow up on events or on an error with further calls, which nobody needs. */
async function readAdmitted(
  context: RequestContext,
  followed: WatchFilter,
  from: EventPosition,
  waitMs: number,
  maxBytes: number,
): Promise<EventPage> {
  try {
    const page = await readAloneOrShared(context, followed, from, waitMs, maxBytes);
    if (!isAbandoned(context)) return page;
  } catch (error) {
    if (!isAbandoned(context)) throw error;
  }
  return abandonedAt(from);
}

function readAloneOrShared(
  context: RequestContext,
  followed: WatchFilter,
  from: EventPosition,
  waitMs: number,
  maxBytes: number,
): Promise<EventPage> {
  if (waitMs === 0 || !context.coalesces) return ask(context, followed, from, waitMs, maxBytes);
  // Z2: a request for all keys, which several watches share, runs as `system`. Each watch gets only the events of its
  // own filter, whose permissions were checked.
  const askFor: AskFor =
    (haveLeft) =>
    async (filter, position, ms, bytes = maxBytes) => {
      const sender = filter === followed ? context : actingAs(context, system);
      return ask({ ...sender, isAbandoned: haveLeft }, filter, position, ms, bytes);
    };
  return readEventsShared(context, followed, from, waitMs, askFor);
}

async function ask(
  context: RequestContext,
  followed: WatchFilter,
  from: EventPosition,
  waitMs: number,
  maxBytes: number,
): Promise<EventPage> {
  const request = { type: "watch", query: { ...followed, from }, maxBytes, waitMs } as const;
  const { reply } = await askReplicas(context, request);
  assert(reply.type === "result", "a watch is answered with a result");
  const { result } = reply;
  if (result.type === "compacted") throw compacted(result.compactedRevision);
  assert(result.type === "events", "a watch is answered with events");
  const { moves, history } = reply;
  return { events: result.events, next: result.next, revision: revision(reply.revision), moves, history };
}

const compacted = (compactedRevision: Revision): Problem =>
  new Problem("revision-compacted", `events before revision ${compactedRevision} were compacted: begin there`, {
    extra: { compactedRevision },
  });
