/**
 * Lets many watches with different keys share a feed: one request for the changes of all keys, which the gateway then
 * filters. With a request for each watch, an event would cost as much as its write. It runs once for all watchers with
 * the same filter. Watches of Consul, locks and services have no feed.
 */
import { limits } from "../../../src/support/limits.ts";
import type { EventPosition } from "../../../src/store/engine/history/events.ts";
import { userRange } from "../../../src/store/shared/key-space.ts";
import { covers } from "../../../src/store/shared/transaction.ts";
import { isSpent, memoryPart, pause, type RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { ByNamespace } from "../../isolate/memory.ts";
import type { Ask, AskFor, EventPage, WatchFilter } from "./event-page.ts";
import { Feed, type Member } from "./feed.ts";
import { lazyTimersOf } from "./lazy-timers.ts";

/** The feeds of a namespace: one with the previous values of keys ("true"), and one without ("false"). */
const feedsOf = memoryPart(() => new ByNamespace<Feed>());

const isOfClients = ({ range, also = [] }: WatchFilter): boolean =>
  also.length === 0 && covers(userRange, range.key) && (range.end ?? userRange.end) <= userRange.end;

/** The watchers of one filter. */
interface Watchers {
  readonly askFor: AskFor;
  readonly haveLeft: () => boolean;
}

/** Waits for events for up to `sharedWatchMs`, and may return earlier without any. @param name the filter's id. */
export async function readThroughFeed(
  context: RequestContext,
  followed: WatchFilter,
  name: string,
  from: EventPosition,
  watchers: Watchers,
): Promise<EventPage> {
  const ask = watchers.askFor(watchers.haveLeft);
  const feed = from.index === 0 && isOfClients(followed) ? feedOf(context, followed) : null;
  if (feed?.isWanted(name, context.now(), context.memory.feedFilters) === true) {
    if (feed.admits(from, context.now())) return wait(context, feed, { followed, from }, watchers);
    // N6: a replica skips compacted history only for a request that waits. So on `compacted`, ask again with a wait.
    const page = await ask(followed, from, 0, limits.watches.watchBytes).catch(ifCompacted);
    if (page === null) return ask(followed, from, limits.watches.sharedWatchMs, limits.watches.watchBytes);
    if (page.events.length > 0 || page.next.index > 0) return page;
    feed.offer(page, context.now());
    if (feed.admits(page.next, context.now())) {
      const waited = await wait(context, feed, { followed, from: page.next }, watchers);
      // N4: the reported revision must not go back, although the feed's replica may be behind the one asked above.
      return waited.revision < page.revision ? { ...waited, revision: page.revision } : waited;
    }
  }
  return ask(followed, from, limits.watches.sharedWatchMs, limits.watches.watchBytes);
}

function ifCompacted(error: unknown): null {
  if (error instanceof Problem && error.code === "revision-compacted") return null;
  throw error;
}

function feedOf(context: RequestContext, { previous }: WatchFilter): Feed {
  const feed = feedsOf(context).get(context, String(previous)) ?? new Feed();
  feedsOf(context).set(context, String(previous), feed);
  return feed;
}

async function wait(
  context: RequestContext,
  feed: Feed,
  watch: Pick<Member, "followed" | "from">,
  watchers: Watchers,
): Promise<EventPage> {
  const member: Member = { ...watch, page: null, mustSend: false, wake: () => undefined };
  const waitMs = Math.min(limits.watches.sharedWatchMs, feed.join(member, context.now()) - context.now());
  const cancel = lazyTimersOf(context).after(waitMs, () => feed.release(member));
  for (;;) {
    if (member.mustSend) {
      member.mustSend = false;
      if (isSpent(context) || watchers.haveLeft()) {
        feed.release(member);
        feed.passOn(context.now());
      } else {
        // The other members need the answer, even if these watchers leave.
        const ask = watchers.askFor(() => false);
        context.afterwards(send(context, feed, member.followed, ask));
      }
    }
    if (member.page !== null) {
      cancel();
      return member.page;
    }
    const { promise, resolve } = Promise.withResolvers<void>();
    member.wake = resolve;
    await promise;
  }
}

async function send(context: RequestContext, feed: Feed, { previous }: WatchFilter, ask: Ask): Promise<void> {
  const { from, closings } = feed;
  // During this pause, further changes accumulate, and the watches that just got events join the feed again.
  const restMs = Math.min(
    limits.watches.sharedWatchRestMs,
    feed.answeredAt + limits.watches.sharedWatchRestMs - context.now(),
  );
  if (restMs > 0) await pause(context, restMs);
  const all = { range: userRange, puts: true, deletes: true, previous };
  const page = await ask(all, from, limits.watches.feedWaitMs, limits.watches.watchBytes).catch(() => null);
  if (feed.closings === closings && feed.from === from) feed.answered(page, context.now());
}
