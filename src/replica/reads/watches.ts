/**
 * Watches that wait at this replica. Each is one request for events, answered as soon as there is one, or without
 * events when its time is over. The replica queues no events. The client's next request continues where the answer
 * ended. So a slow client costs nothing here, and any replica can continue. Upholds N1-N4, N7, N10 and O11.
 */
import { instant, type Instant } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { isTouched, startOf, type EventPosition } from "../../store/engine/history/events.ts";
import { moveEnding, movesTouching } from "../../store/settings/moves.ts";
import type { Store } from "../../store/store.ts";
import type { AcceptorGroup } from "../consensus/acceptor-group.ts";
import { bytesRead } from "../entries.ts";
import type { Failure, QueryResult, WatchRequest } from "../messages.ts";
import type { Step } from "../step.ts";

interface Waiting {
  readonly handle: number;
  readonly request: WatchRequest;
  readonly until: Instant;
  /** The compacted revision when the request arrived. */
  readonly compacted: number;
  /** Where the search for events continues. The watch has no events before this position. */
  from: EventPosition;
  /** True if the watched keys have changed, but the step had already read too many bytes to answer (L17). */
  isDue?: boolean;
}

const halfLoaded = "this replica is loading a snapshot from a peer. Another one can answer";

/** The number of changes to examine for one answer. Changes that are not returned cost time, too. */
const changesPerAnswer = 10_000;

export class Watches {
  readonly #store: Store;
  readonly #acceptors: Pick<AcceptorGroup, "history">;
  #waiting: Waiting[] = [];
  /** When the first wait ends, or a watch is due. */
  #until = Infinity;
  /** The revision at which all waiting watches were last examined. */
  #revision = -1;
  /** The compacted revision at that time. */
  #compacted = 0;

  constructor(store: Store, acceptors: Pick<AcceptorGroup, "history">) {
    this.#store = store;
    this.#acceptors = acceptors;
  }

  get size(): number {
    return this.#waiting.length;
  }

  /**
   * Handles a client's request. It is answered at once if there are events.
   * @returns true if the watch waits and this replica's state was not confirmed recently.
   */
  ask(step: Step, handle: number, request: WatchRequest, ageMs: number | null): boolean {
    const { moves } = this.#store;
    const hasMoved = moves.length > 0 && moveEnding(moves, request.query, null) !== undefined;
    const until = instant(step.now + request.waitMs);
    const waiting = { handle, request, until, compacted: this.#store.compactedRevision, from: request.query.from };
    if (this.#store.loading) fail(step, handle, "catching-up", halfLoaded);
    else if (this.#sendEvents(step, waiting, ageMs)) return false;
    else if (request.waitMs === 0 || hasMoved) this.#answerNothing(step, waiting, ageMs);
    else if (this.#waiting.length >= limits.watches.waitingWatches) {
      fail(
        step,
        handle,
        "too-many-watches",
        `this replica has ${limits.watches.waitingWatches} waiting watches, its limit`,
      );
    } else {
      this.#waiting.push(waiting);
      this.#until = Math.min(this.#until, waiting.until);
      return ageMs === null || ageMs > limits.watches.watchConfirmMs;
    }
    return false;
  }

  /** Called after every event. Answers watches whose keys have changed, and those whose time is over. */
  answerDue(step: Step, ageMs: number | null): void {
    const touched = this.#store.takeTouched();
    if (this.#waiting.length === 0) return;
    if (this.#store.loading) return this.failAll(step, "catching-up", halfLoaded);

    const quiet = touched !== null && touched.length === 0;
    // Most events change nothing. Their cost must not grow with the number of watches.
    const compacted = this.#store.compactedRevision;
    const isSame = this.#revision === this.#store.revision && this.#compacted === compacted;
    if (quiet && isSame && step.now < this.#until) return step.wakeBy(this.#until);

    const sorted = touched?.toSorted() ?? null;
    const concerns = ({ request }: Waiting): boolean => sorted === null || isTouched(request.query, sorted);
    const end = startOf(this.#store.revision + 1);
    const newMoves = this.#store.moves.filter(({ revision }) => revision > this.#revision);
    const left: Waiting[] = [];
    for (const waiting of this.#waiting) {
      if (waiting.isDue === true || (!quiet && concerns(waiting))) {
        waiting.isDue = step.readBytes >= limits.memory.readBytesPerEvent;
        if (!waiting.isDue && this.#sendEvents(step, waiting, ageMs)) continue;
      } else this.#passOver(waiting, end);
      const hasMoved = newMoves.length > 0 && movesTouching(newMoves, waiting.request.query).length > 0;
      if (waiting.until <= step.now || hasMoved || isOvertaken(waiting, compacted))
        this.#answerNothing(step, waiting, ageMs);
      else left.push(waiting);
    }

    this.#waiting = left;
    this.#revision = this.#store.revision;
    this.#compacted = compacted;
    this.#until = left.reduce(
      (first, { until, isDue }) => Math.min(first, isDue === true ? step.now : until),
      Infinity,
    );
    if (left.length > 0) step.wakeBy(this.#until);
  }

  /**
   * Advances a watch whose keys have not changed. It has missed nothing, so a compaction of the history before its new
   * position does not affect it (N3).
   */
  #passOver(waiting: Waiting, end: EventPosition): void {
    if (waiting.from.revision < end.revision) waiting.from = end;
  }

  failAll(step: Step, failure: Failure, detail: string): void {
    for (const { handle } of this.#waiting) fail(step, handle, failure, detail);
    this.#waiting = [];
  }

  /** @returns false if there are no events yet. */
  #sendEvents(step: Step, waiting: Waiting, ageMs: number | null): boolean {
    const { maxBytes, waitMs } = waiting.request;
    const query = { ...waiting.request.query, from: waiting.from };
    const bounds = { events: limits.watches.watchEvents, bytes: maxBytes, changes: changesPerAnswer };
    // A watch that starts at a client's revision first reads with `waitMs` 0. Only that read uses `events`, which
    // reports any compaction.
    const result = waitMs === 0 ? this.#store.events(query, bounds) : this.#store.furtherEvents(query, bounds);
    const { revision } = this.#store;
    if (result.type === "events") {
      waiting.from = result.next;
      // The watch keeps waiting only if all changes were examined. Otherwise the client's next request continues.
      if (result.events.length === 0 && result.next.revision > revision) return false;
    }
    this.#reply(step, waiting, result, ageMs);
    step.readBytes += bytesRead(result);
    return true;
  }

  #answerNothing(step: Step, waiting: Waiting, ageMs: number | null): void {
    this.#reply(step, waiting, { type: "events", events: [], next: waiting.from }, ageMs);
  }

  #reply(step: Step, { handle, request }: Waiting, result: QueryResult, ageMs: number | null): void {
    const moves = movesTouching(this.#store.moves, request.query);
    const { history } = this.#acceptors;
    step.reply(handle, {
      type: "result",
      result,
      revision: this.#store.revision,
      ageMs,
      ...(moves.length > 0 && { moves }),
      ...(history !== undefined && { history }),
    });
  }
}

/**
 * True if a new compaction has passed the request's position, but not the watch's own. The client could not repeat the
 * request after a lost connection, so it needs the new position now (N7).
 */
const isOvertaken = (waiting: Waiting, compacted: number): boolean =>
  compacted > Math.max(waiting.compacted, waiting.request.query.from.revision) && waiting.from.revision >= compacted;

function fail(step: Step, handle: number, failure: Failure, detail: string): void {
  step.reply(handle, { type: "failed", failure, outcome: "not-applied", detail });
}
