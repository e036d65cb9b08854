/**
 * A feed reads the changes of all keys with one request, and hands them out to many watches with different filters, its
 * members. A position is a point in the history of changes. Invariant: no event that matches a member's filter lies
 * between that member's position and the feed's position. Upholds N1-N5.
 */
import { limits } from "../../../src/support/limits.ts";
import { revision } from "../../../src/support/brand.ts";
import { isTouched, startOf, type EventPosition, type StoreEvent } from "../../../src/store/engine/history/events.ts";
import { covers } from "../../../src/store/shared/transaction.ts";
import { isBefore } from "../../../src/wire/watch-codec.ts";
import { sizeOf, type EventPage, type WatchFilter } from "./event-page.ts";

export interface Member {
  readonly followed: WatchFilter;
  /** The position from which the watch wants events. Always the start of a revision. */
  readonly from: EventPosition;
  /** The result that ends the member's wait. Null while it waits. */
  page: EventPage | null;
  /** This member must send the feed's next request. */
  mustSend: boolean;
  /** Called when `page` or `mustSend` has changed. */
  wake: () => void;
}

export class Feed {
  /** The position from which the feed reads next: the start of a revision that a replica has reached. */
  from = startOf(0);
  answeredAt = -Infinity;
  /** How often the feed was closed. A reply is ignored if this number has changed since its request was sent. */
  closings = 0;
  #revision = revision(0);
  #moves: EventPage["moves"];
  #history: EventPage["history"];
  /** When the reply to the open request counts as lost. Null while no request is open or about to be sent. */
  #dueAt: number | null = null;
  /** Until this time the feed may continue at `from` even without an open request, because `from` is still recent. */
  #freshUntil = -Infinity;
  #closedUntil = -Infinity;
  readonly #members = new Set<Member>();
  /** The filters that were asked for since `#countedSince`. */
  readonly #filters = new Set<string>();
  #countedSince = -Infinity;
  /** How many more calls the feed has cost than separate requests of its members would have. */
  #debt = 0;

  /** @returns whether a watch should use the feed. @param least how many different filters it takes to start a feed. */
  isWanted(filter: string, now: number, least: number): boolean {
    if (this.#dueAt !== null && now >= this.#dueAt) this.#close(now, limits.watches.watchProgressMs);
    if (this.#runs(now)) return true;
    if (now - this.#countedSince > limits.watches.watchProgressMs) {
      this.#filters.clear();
      this.#countedSince = now;
    }
    if (this.#filters.size < least) this.#filters.add(filter);
    return this.#filters.size >= least && now >= this.#closedUntil;
  }

  #runs(now: number): boolean {
    return this.#dueAt !== null || now < this.#freshUntil;
  }

  admits(from: EventPosition, now: number): boolean {
    return this.#runs(now) && !isBefore(from, this.from);
  }

  /** Starts the feed after this page, but only at the newest revision, because a client's position may be far off. */
  offer({ next, revision: present, history }: EventPage, now: number): void {
    if (this.#runs(now) || now < this.#closedUntil || next.revision !== present + 1) return;
    [this.from, this.#revision, this.#debt] = [next, present, 0];
    [this.#moves, this.#history] = [undefined, history];
    this.#freshUntil = now + limits.watches.feedFreshMs;
  }

  /** @returns the time at which the member must stop waiting, because an answer may be lost. */
  join(member: Member, now: number): number {
    this.#members.add(member);
    if (this.#dueAt === null) this.passOn(now);
    return this.#dueAt ?? now;
  }

  /** Ends a member's wait without events. */
  release(member: Member): void {
    this.#answer(member, []);
  }

  #answer(member: Member, events: readonly StoreEvent[]): void {
    if (!this.#members.delete(member)) return;
    this.#debt = Math.max(0, this.#debt - 1);
    const next = isBefore(this.from, member.from) ? member.from : this.from;
    member.page = { events, next, revision: this.#revision, moves: this.#moves, history: this.#history };
    member.wake();
  }

  /** Gives each member its events, and chooses the sender of the next request. @param page null if the request failed. */
  answered(page: EventPage | null, now: number): void {
    // Closes the feed after a failure, or if one revision does not fit a reply. The members then ask for themselves.
    if (page === null || (page.next.index > 0 && page.next.revision === this.from.revision))
      return this.#close(now, limits.watches.watchProgressMs);
    this.from = startOf(page.next.revision);
    this.answeredAt = now;
    this.#moves = page.moves;
    this.#history = page.history;
    this.#freshUntil = now + limits.watches.feedFreshMs;
    this.#revision = revision(Math.max(this.#revision, page.revision));
    this.#debt += 1 + sizeOf(page) / limits.watches.feedBytesPerCall;
    const events = page.events.filter(({ entry }) => entry.modRevision < this.from.revision);
    const byKey = Map.groupBy(events, ({ entry }) => entry.key);
    const keys = [...byKey.keys()].toSorted();
    for (const member of this.#members) {
      const { followed, from } = member;
      if (page.events.length === 0) this.release(member);
      if (!isTouched(followed, keys)) continue;
      const own = (followed.range.end === null ? (byKey.get(followed.range.key) ?? []) : events).filter(
        ({ type, entry }) =>
          entry.modRevision >= from.revision &&
          covers(followed.range, entry.key) &&
          (type === "put" ? followed.puts : followed.deletes),
      );
      if (own.length > 0) this.#answer(member, own);
    }
    // Closing costs one call for each member, so the feed closes only when it has wasted more calls than that.
    if (this.#members.size > 0 && this.#debt > this.#members.size) this.#close(now, limits.watches.feedClosedMs);
    else this.passOn(now);
  }

  /** Chooses the member that sends the next request. Members take turns, because each has a limit of subrequests. */
  passOn(now: number): void {
    const [sender] = this.#members;
    this.#dueAt = sender === undefined ? null : now + limits.watches.watchProgressMs;
    if (sender === undefined) return;
    this.#members.delete(sender);
    this.#members.add(sender);
    sender.mustSend = true;
    sender.wake();
  }

  /** Closes the feed for `ms`. Meanwhile each watch sends its own requests. */
  #close(now: number, ms: number): void {
    for (const member of this.#members) {
      member.mustSend = false;
      this.release(member);
    }
    [this.#dueAt, this.#freshUntil] = [null, -Infinity];
    this.closings += 1;
    this.#closedUntil = now + ms;
  }
}
