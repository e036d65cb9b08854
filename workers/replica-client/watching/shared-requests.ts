/**
 * Lets watchers of this isolate that follow the same keys share one request for events. The first watcher sends it, and
 * each gets the events after its own position. A watcher at an earlier position reads alone until it has caught up.
 * Events never change, so late watchers may get a cached answer. No watcher depends on the sender, which may be
 * cancelled: each has its own timer and then sends again. Upholds N1-N4. Requires the runtime's
 * `handle_cross_request_promise_resolution`.
 */
import { limits } from "../../../src/support/limits.ts";
import type { EventPosition } from "../../../src/store/engine/history/events.ts";
import type { KeyRange } from "../../../src/store/shared/transaction.ts";
import { encodePosition, isBefore } from "../../../src/wire/watch-codec.ts";
import { lazyTimersOf } from "./lazy-timers.ts";
import { firstPauseMs, restAfter, secondPauseMs, type Rest } from "./rest.ts";
import { Problem } from "../../http/responses/problems.ts";
import { isAbandoned, memoryPart, pause, type RequestContext } from "../../context.ts";
import { ByNamespace } from "../../isolate/memory.ts";
import { abandonedAt, sizeOf, type AskFor, type WatchFilter, type EventPage } from "./event-page.ts";
import { readThroughFeed } from "./feeds.ts";
import { SharedRequest, type SharedAnswer } from "./open-request.ts";

/** The open requests that several watchers share, by filter. An entry weighs as many characters as its name has. */
const openRequestsOf = memoryPart(
  ({ budget }) =>
    new ByNamespace<SharedRequest>(
      budget.createCache(limits.gateway.rememberedObjects, limits.watches.sharedAnswerBytes, 2),
    ),
);

/** The pause before the next shared request (`rest.ts`), by filter. Weighed like the open requests. */
const restsOf = memoryPart(
  ({ budget }) =>
    new ByNamespace<Rest>(budget.createCache(limits.gateway.rememberedObjects, limits.watches.sharedAnswerBytes, 2)),
);

/** Recent replies to shared requests, by position and filter. */
const answersOf = memoryPart(
  ({ budget }) =>
    new ByNamespace<EventPage>(budget.createCache(limits.watches.sharedAnswers, limits.watches.sharedAnswerBytes, 1)),
);

/** Reads events, and waits at most `waitMs`. May return earlier without events, when a shared request ends. */
export async function readEventsShared(
  context: RequestContext,
  followed: WatchFilter,
  from: EventPosition,
  waitMs: number,
  askFor: AskFor,
): Promise<EventPage> {
  const lane = new Lane(context, followed, askFor);
  const ask = askFor(() => isAbandoned(context));
  const until = context.now() + waitMs;
  let own: SharedRequest | null = null;
  /** The last reply that this watcher got while catching up on its own. It has no events. */
  let caught: EventPage | null = null;
  for (let position = from, caughtUp = false; ;) {
    if (isAbandoned(context)) return abandonedAt(from);
    const before = lane.answeredBefore(position);
    if (before !== null) return goneOn(caught, before);
    const leftMs = until - context.now();
    const request = lane.question();
    const isCovered = request !== null && !isBefore(position, request.from);
    if (isCovered && request.dueAt >= context.now()) {
      const requestLeftMs = request.until - context.now();
      const result = await resultOf(context, request, Math.min(leftMs, requestLeftMs));
      // The wait is over without a reply, so a direct read must find the position from which to continue.
      if (result === null && leftMs <= requestLeftMs) return goneOn(caught, await ask(followed, position, 0));
      if (result === null) lane.end(request);
      else if (result.type === "answer") {
        const part = partFrom(position, request.from, result.answer);
        if (part !== null) return goneOn(caught, part);
      } else if (request === own || isGone(position, result.error)) throw result.error;
    } else if (request !== null && !caughtUp) {
      const answer = await ask(followed, position, 0);
      if (answer.events.length > 0) return answer;
      caughtUp = !isBefore(position, answer.next);
      position = answer.next;
      caught = goneOn(caught, answer);
    } else if (leftMs < limits.watches.sharedWatchMs) {
      return goneOn(caught, await ask(followed, position, Math.max(0, leftMs)));
    } else own = lane.begin(position);
  }
}

/** Waits for the shared request's result, with a timer of this watcher's own request. @returns null after `ms`. */
async function resultOf(context: RequestContext, request: SharedRequest, ms: number): Promise<SharedAnswer> {
  const { promise, resolve } = Promise.withResolvers<SharedAnswer>();
  const leave = request.join(resolve, () => isAbandoned(context));
  // This also keeps the request alive if its client has disconnected. Otherwise the platform would cancel it and log
  // an error when the promise is settled.
  context.afterwards(promise);
  const cancel = lazyTimersOf(context).after(ms, () => {
    leave();
    resolve(null);
  });
  const result = await promise;
  cancel();
  return result;
}

/** Returns `answer` with the higher revision of the two replies, because its replica may be behind the other (N4). */
const goneOn = (before: EventPage | null, answer: EventPage): EventPage =>
  before === null || before.revision <= answer.revision ? answer : { ...answer, revision: before.revision };

/** The shared state of all watchers with the same filter. */
class Lane {
  readonly #context: RequestContext;
  readonly #followed: WatchFilter;
  readonly #askFor: AskFor;
  readonly #name: string;

  constructor(context: RequestContext, followed: WatchFilter, askFor: AskFor) {
    this.#context = context;
    this.#followed = followed;
    this.#askFor = askFor;
    this.#name = nameOf(followed);
  }

  /** A cached answer to a request from exactly this position. */
  answeredBefore(position: EventPosition): EventPage | null {
    return answersOf(this.#context).get(this.#context, this.#answerName(position));
  }

  question(): SharedRequest | null {
    const request = openRequestsOf(this.#context).get(this.#context, this.#name);
    return request === null || request.until <= this.#context.now() ? null : request;
  }

  /** Sends a request from a new position. Other watchers then wait for it. */
  begin(from: EventPosition): SharedRequest {
    const context = this.#context;
    const request = new SharedRequest(from, context.now());
    openRequestsOf(context).set(context, this.#name, request, this.#name.length);
    const work = this.#askRested(request).then(
      (answer): SharedAnswer => {
        if (answer.events.length > 0) {
          answersOf(context).set(context, this.#answerName(from), answer, this.#name.length + sizeOf(answer));
        }
        return { type: "answer", answer };
      },
      (error: unknown): SharedAnswer => ({ type: "failed", error }),
    );
    const settled = work.then((result) => {
      this.end(request);
      this.#restAfter(request.size, result);
      request.settle(result);
    });
    // If the sender's client disconnects, the other watchers still need the answer.
    context.afterwards(settled);
    return request;
  }

  #restAfter(notified: number, result: SharedAnswer): void {
    const rests = restsOf(this.#context);
    const events = result?.type === "answer" ? result.answer.events : [];
    const rest = restAfter(rests.get(this.#context, this.#name), notified, events, this.#context.now());
    if (rest === null) rests.delete(this.#context, this.#name);
    else rests.set(this.#context, this.#name, rest, this.#name.length);
  }

  async #askRested(request: SharedRequest): Promise<EventPage> {
    const context = this.#context;
    const rest = restsOf(context).get(context, this.#name);
    for (const pauseOf of [firstPauseMs, secondPauseMs]) {
      const ms = rest === null ? 0 : pauseOf(rest, context.now());
      if (ms > 0) await pause(context, ms);
    }
    // The sender has not joined yet if there was no pause.
    const watchers = { askFor: this.#askFor, haveLeft: () => isAbandoned(context) && request.haveAllLeft };
    return readThroughFeed(context, this.#followed, this.#name, request.from, watchers);
  }

  end(request: SharedRequest): void {
    const sharedRequests = openRequestsOf(this.#context);
    if (sharedRequests.get(this.#context, this.#name) === request) sharedRequests.delete(this.#context, this.#name);
  }

  #answerName(position: EventPosition): string {
    return `${encodePosition(position)} ${this.#name}`;
  }
}

/**
 * The part of a reply for a watcher at `position`, or null if there is none. The request began at `from`, which is not
 * after `position`. A reply that ends within a revision is only for watchers that asked from the same position, because
 * other watchers may have room for the whole revision (N2).
 */
function partFrom(position: EventPosition, from: EventPosition, answer: EventPage): EventPage | null {
  if (position.revision === from.revision && position.index === from.index) return answer;
  if (position.index > 0 || answer.next.index > 0 || isBefore(answer.next, position)) return null;
  const [first] = answer.events;
  // The same object is returned where possible, because it is encoded once for all watchers.
  if (first === undefined || first.entry.modRevision >= position.revision) return answer;
  const events = answer.events.filter(({ entry }) => entry.modRevision >= position.revision);
  return events.length === 0 ? null : { ...answer, events };
}

/** True if the history is compacted at the watcher's own position. The shared request may have begun earlier. */
function isGone(position: EventPosition, error: unknown): boolean {
  if (!(error instanceof Problem) || error.code !== "revision-compacted") return false;
  return position.revision < Number(error.options.extra?.["compactedRevision"]);
}

const names = new WeakMap<WatchFilter, string>();

function nameOf(followed: WatchFilter): string {
  return names.getOrInsertComputed(followed, ({ range, also = [], puts, deletes, previous }) =>
    JSON.stringify([puts, deletes, previous, ...[range, ...also].map(pairOf)]),
  );
}

const pairOf = ({ key, end }: KeyRange): readonly unknown[] => [key, end];
