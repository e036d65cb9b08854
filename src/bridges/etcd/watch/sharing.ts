/**
 * What the watches of one API token share: reads of the revision, reads of the history, and feeds. A feed is one watch
 * at Synod that serves many watches of clients. Different tokens share nothing, so Synod checks the client's own
 * permission for each event (SPEC I13). A new watch joins a feed that includes its key range. Otherwise a feed with a
 * longer list of ranges replaces the feeds that have room (I15). If Synod refuses lists, each range gets its own feed.
 *
 * Watches share feeds because each watch at Synod costs a call every few seconds, and Kubernetes has dozens.
 */
import type { Header } from "../messages.ts";
import { Feed, type FeedOwner, type Subscriber } from "./feed.ts";
import { watchLimits } from "./limits.ts";
import { includes, union, type Scope } from "./scope.ts";
import { isDenial, isPassing, pause, type SourcePage, type PageOrEnding, type WatchSource } from "./source.ts";
import { Turns } from "./turns.ts";

/** The feeds of all API tokens, which divide the memory for recent events. */
export type AllFeeds = Set<Feed>;

export class Sharing {
  readonly #source: WatchSource;
  readonly #allFeeds: AllFeeds;
  readonly #owner: FeedOwner;
  /** Oldest first. A feed opens only for a watch that no feed covers, so newer feeds replace older ones. */
  #feeds: readonly Feed[] = [];
  /** The feed of each subscriber. Null while the subscriber waits for a feed. */
  readonly #feedOf = new Map<Subscriber, Feed | null>();
  /** Why Synod has refused a subscriber. The check may have run in the turn of another subscriber. */
  readonly #refusals = new WeakMap<Subscriber, string>();
  readonly #revisionTurns = new Turns(1);
  readonly #feedTurns = new Turns(1);
  readonly #historyTurns = new Turns(watchLimits.tokenPages);
  readonly #historyReads = new Map<string, Promise<PageOrEnding>>();
  /** The queued read of the store's revision, which callers share until it begins. */
  #nextRevision: Promise<number> | null = null;
  #known = 0;
  #narrowing: NodeJS.Timeout | undefined;

  /** @param failed is called when no watch of this token can continue. */
  constructor(source: WatchSource, allFeeds: AllFeeds, failed: (error: unknown) => void) {
    this.#source = source;
    this.#allFeeds = allFeeds;
    this.#owner = {
      keptBytes: () => Math.min(watchLimits.feedBytes, watchLimits.allFeedsBytes / allFeeds.size),
      advanced: (feed) => this.#advanced(feed),
      refused: (feed) => this.#divide(feed),
      failed,
    };
  }

  /** The highest revision that Synod has reported. */
  get known(): number {
    return this.#known;
  }

  header(revision: number): Header {
    return this.#source.header(revision);
  }

  /** The store's revision, from a read that begins after this call. @throws {RpcError} */
  revision(): Promise<number> {
    this.#nextRevision ??= this.#revisionTurns.run(async () => {
      this.#nextRevision = null;
      const revision = await this.#source.revision(this.#known);
      this.#known = Math.max(this.#known, revision);
      return revision;
    });
    return this.#nextRevision;
  }

  /**
   * @param now a recent revision of the store.
   * @returns why the token may not watch the scope, or null.
   * @throws {RpcError}
   */
  async subscribe(subscriber: Subscriber, now: number): Promise<string | null> {
    if (!this.#feedOf.has(subscriber)) this.#feedOf.set(subscriber, null);
    return this.#join(subscriber) ? null : this.#feedTurns.run(() => this.#joinOrOpen(subscriber, now));
  }

  unsubscribe(subscriber: Subscriber): void {
    const feed = this.#feedOf.get(subscriber) ?? null;
    this.#feedOf.delete(subscriber);
    feed?.subscribers.delete(subscriber);
    if (feed?.subscribers.size === 0) this.#close(feed);
    this.#narrowing ??= setTimeout(() => this.#narrow(), watchLimits.narrowMs).unref();
  }

  /** @returns null if the subscriber must read the history. */
  recent(subscriber: Subscriber): SourcePage | null {
    return this.#feedOf.get(subscriber)?.recent(subscriber) ?? null;
  }

  reach(subscriber: Subscriber, revision: number): void {
    this.#feedOf.get(subscriber)?.reach(revision);
  }

  /** Reads one page of Synod's history. Equal reads share a request. @throws {RpcError} */
  history(scope: Scope, from: number, resumes: boolean): Promise<PageOrEnding> {
    const name = JSON.stringify([scope, from, resumes]);
    const read = async (): Promise<PageOrEnding> => {
      const reading = await this.#source.read([scope], from, resumes);
      // The replica has not reached `from` yet. The pause keeps the caller from retrying in a tight loop.
      if (reading.type === "page" && reading.upTo < from) await pause(watchLimits.retryMs);
      return reading;
    };
    return this.#historyReads.getOrInsertComputed(name, () =>
      this.#historyTurns.run(read).finally(() => this.#historyReads.delete(name)),
    );
  }

  close(): void {
    for (const feed of this.#feeds) this.#close(feed);
    clearTimeout(this.#narrowing);
    this.#feedOf.clear();
    this.#source.close();
  }

  /** @returns false if the subscriber needs a new feed. */
  #join(subscriber: Subscriber): boolean {
    if (this.#feedOf.get(subscriber) !== null) return true;
    const feed = this.#feeds.findLast(({ scopes }) => includes(scopes, subscriber.scope));
    if (feed !== undefined) this.#move(subscriber, feed);
    return feed !== undefined;
  }

  #move(subscriber: Subscriber, feed: Feed): void {
    this.#feedOf.set(subscriber, feed);
    feed.subscribers.add(subscriber);
    subscriber.changed(true);
  }

  /** Also serves the subscribers that wait behind this one, so that many new watches cost few requests. */
  async #joinOrOpen(subscriber: Subscriber, now: number): Promise<string | null> {
    if (!this.#refusals.has(subscriber) && !this.#join(subscriber)) {
      const group = this.#waitingWith(subscriber);
      if (!(await this.#openList(group, now))) {
        const allowed = await this.#allowed(group);
        const isListed = allowed.length < group.length && (await this.#openList(allowed, now));
        if (!isListed) for (const one of allowed) this.#open([one.scope], now, [one]);
      }
    }
    return this.#refusals.get(subscriber) ?? null;
  }

  /** The subscriber and others without a feed, as many as fit into one. `prev_kv` applies to a whole request. */
  #waitingWith(first: Subscriber): readonly Subscriber[] {
    const group = new Set([first]);
    for (const [one, feed] of this.#feedOf) {
      if (group.size >= watchLimits.feedRanges) break;
      if (feed !== null || this.#refusals.has(one) || one.scope.previous !== first.scope.previous) continue;
      if (!this.#join(one)) group.add(one);
    }
    return [...group];
  }

  /** Opens one feed for the group and for the feeds that fit. @returns false if that is no list, or it is refused. */
  async #openList(group: readonly Subscriber[], now: number): Promise<boolean> {
    let scopes = union(group.map(({ scope }) => scope));
    for (const feed of this.#feeds.toReversed().slice(0, watchLimits.feedRanges)) {
      if (feed.scopes[0]?.previous !== scopes[0]?.previous) continue;
      const longer = union([...scopes, ...feed.scopes]);
      if (longer.length <= watchLimits.feedRanges) scopes = longer;
    }
    if (scopes.length < 2 || (await this.#source.refusal(scopes)) !== null) return false;
    this.#open(scopes, now, group);
    return true;
  }

  /** Checks the permission for each range by itself, and notes the refusals. */
  async #allowed(group: readonly Subscriber[]): Promise<readonly Subscriber[]> {
    const checks = new Map<string, Promise<string | null>>();
    await Promise.all(
      group.map(async (one) => {
        const name = JSON.stringify(one.scope);
        const check = checks.getOrInsertComputed(name, () => this.#source.refusal([one.scope]));
        const refusal = await check;
        if (refusal !== null) this.#refusals.set(one, refusal);
      }),
    );
    return group.filter((one) => !this.#refusals.has(one));
  }

  #open(scopes: readonly Scope[], now: number, group: readonly Subscriber[]): void {
    const waiting = group.filter((one) => !this.#join(one));
    if (waiting.length === 0) return;
    const feed = new Feed(this.#source, this.#owner, scopes, now);
    const replaced = this.#feeds.filter((other) => canServe(feed, other));
    this.#feeds = [...this.#feeds, feed];
    this.#allFeeds.add(feed);
    for (const one of waiting) this.#move(one, feed);
    for (const other of replaced) {
      this.#advanced(other);
      other.reach(now);
    }
    // Watches may have ended while Synod checked the list.
    this.#narrowing ??= setTimeout(() => this.#narrow(), watchLimits.narrowMs).unref();
  }

  /** Closes a feed once a newer feed has all its further events, and moves its subscribers without a gap. */
  #advanced(feed: Feed): void {
    this.#known = Math.max(this.#known, feed.upTo);
    const later = this.#feeds.slice(this.#feeds.indexOf(feed) + 1);
    const successor = later.findLast((other) => other.keeps(feed.upTo + 1) && canServe(other, feed));
    if (successor === undefined) return;
    this.#close(feed);
    for (const subscriber of feed.subscribers) this.#move(subscriber, successor);
  }

  /** Removes the keys that nobody watches from each feed. A feed keeps those of the older feeds that it will replace. */
  #narrow(): void {
    this.#narrowing = undefined;
    for (const feed of this.#feeds) {
      const served = this.#feeds.slice(0, this.#feeds.indexOf(feed) + 1).filter((other) => canServe(feed, other));
      const needed = union(served.flatMap(({ subscribers }) => [...subscribers].map(({ scope }) => scope)));
      // The ranges within an ended watch of a prefix may be too many for one list.
      if (needed.length > watchLimits.feedRanges) this.#divide(feed);
      else if (!feed.scopes.every((scope) => includes(needed, scope))) feed.narrow(needed);
    }
  }

  /** Closes a feed that cannot continue as one request. Each watch subscribes again: its own keys may be allowed. */
  #divide(feed: Feed): void {
    this.#close(feed);
    for (const subscriber of feed.subscribers) {
      this.#feedOf.set(subscriber, null);
      this.#subscribeAgain(subscriber).catch((error: unknown) => {
        if (isDenial(error)) subscriber.refused(error.message);
        else this.#owner.failed(error);
      });
    }
  }

  async #subscribeAgain(subscriber: Subscriber): Promise<void> {
    // Waits first, because Synod's servers may disagree about an API token's permissions for seconds after a change.
    await pause(watchLimits.retryMs);
    while (this.#feedOf.has(subscriber)) {
      try {
        const now = await this.revision();
        const refusal = await this.#feedTurns.run(() => this.#joinOrOpen(subscriber, now));
        return refusal === null ? undefined : subscriber.refused(refusal);
      } catch (error) {
        if (!isPassing(error)) throw error;
      }
    }
  }

  #close(feed: Feed): void {
    feed.close();
    this.#allFeeds.delete(feed);
    this.#feeds = this.#feeds.filter((other) => other !== feed);
  }
}

function canServe(feed: Feed, { subscribers }: Feed): boolean {
  for (const { scope } of subscribers) if (!includes(feed.scopes, scope)) return false;
  return true;
}
