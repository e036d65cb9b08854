/**
 * A feed is one watch at Synod that serves many watches of clients, its subscribers. When its request ends, the feed
 * resumes after the last complete revision (SPEC I10). It never waits for a client: it keeps recent events, and each
 * subscriber takes them from its own position (I14).
 */
import { nextPause } from "../../../support/timing/back-off.ts";
import { watchLimits } from "./limits.ts";
import { firstIndex, hasAnyKey, hasKey, type Scope } from "./scope.ts";
import { isPassing, pause, sizeOf, type Event, type SourcePage, type WatchSource } from "./source.ts";

export interface Subscriber {
  readonly scope: Scope;
  /** The first revision that the subscriber has not taken. The feed skips revisions that have no events for it. */
  next: number;
  /** Called when the subscriber may have events, or when only `next` has advanced. Must not call the feed. */
  changed(hasEvents: boolean): void;
  /** Called when the subscriber's API token has lost the permission to watch. Must not call the feed. */
  refused(reason: string): void;
}

export interface FeedOwner {
  /** How many bytes of events a feed may keep. */
  keptBytes(): number;
  advanced(feed: Feed): void;
  /** Called when Synod refuses the feed's request, as when the API token may no longer read all its keys. */
  refused(feed: Feed): void;
  failed(error: unknown): void;
}

const longer = (pauseMs: number): number => nextPause(pauseMs, watchLimits.retryMs, watchLimits.longestRetryMs);

export class Feed {
  readonly subscribers = new Set<Subscriber>();
  readonly #source: WatchSource;
  readonly #owner: FeedOwner;
  #scopes: readonly Scope[];
  /** `#pages` has all events from the revision `#from` through `#upTo`. */
  #pages: SourcePage[] = [];
  #from: number;
  #upTo: number;
  #bytes = 0;
  /** The highest revision that `reach` was called with. */
  #wanted = 0;
  #isReaching = false;
  #request = new AbortController();
  #isClosed = false;

  /** @param upTo a revision of the store, after which the feed begins. */
  constructor(source: WatchSource, owner: FeedOwner, scopes: readonly Scope[], upTo: number) {
    this.#source = source;
    this.#owner = owner;
    this.#scopes = scopes;
    this.#from = upTo + 1;
    this.#upTo = upTo;
    this.#follow().catch((error: unknown) => owner.failed(error));
  }

  get scopes(): readonly Scope[] {
    return this.#scopes;
  }

  get upTo(): number {
    return this.#upTo;
  }

  /** True if the feed still has all its events from this revision on. */
  keeps(revision: number): boolean {
    return revision >= this.#from;
  }

  /** The subscriber's next events, in whole revisions and for one message. Null if the feed no longer has them. */
  recent({ scope, next }: Subscriber): SourcePage | null {
    if (!this.keeps(next)) return null;
    const events: Event[] = [];
    let bytes = 0;
    for (let index = firstIndex(this.#pages, ({ upTo }) => upTo >= next); index < this.#pages.length; index += 1) {
      const more = this.#pages[index]?.events.filter(({ key, revision }) => revision >= next && hasKey(scope, key));
      const [first] = more ?? [];
      if (more === undefined || first === undefined) continue;
      bytes += sizeOf(more);
      if (events.length > 0 && bytes > watchLimits.messageBytes)
        return { type: "page", events, upTo: first.revision - 1 };
      for (const event of more) events.push(event);
    }
    return { type: "page", events, upTo: this.#upTo };
  }

  /**
   * Makes the feed advance to this revision of the store with extra reads. If the writes were to keys outside its
   * scopes, the feed's long-running request would report the revision only after seconds.
   */
  reach(revision: number): void {
    this.#wanted = Math.max(this.#wanted, revision);
    if (!this.#isReaching) void this.#readUntilWanted();
  }

  /** Continues with a new request for fewer keys. @param scopes must lie within the present ones. */
  narrow(scopes: readonly Scope[]): void {
    this.#scopes = scopes;
    this.#request.abort();
  }

  close(): void {
    this.#isClosed = true;
    this.#request.abort();
  }

  /** Reads up to `#wanted`. Even a "compacted" result is only retried, because `#follow` may be past the compaction. */
  async #readUntilWanted(): Promise<void> {
    let pauseMs: number = watchLimits.retryMs;
    this.#isReaching = true;
    while (!this.#isClosed && this.#upTo < this.#wanted) {
      const before = this.#upTo;
      const reading = await this.#source.read(this.#scopes, before + 1, true).catch(() => null);
      if (reading?.type === "page") this.#accept(reading);
      if (this.#upTo > before) continue;
      await pause(pauseMs);
      pauseMs = longer(pauseMs);
    }
    this.#isReaching = false;
  }

  async #follow(): Promise<void> {
    let pauseMs: number = watchLimits.retryMs;
    while (!this.#isClosed) {
      this.#request = new AbortController();
      try {
        for await (const reading of this.#source.follow(this.#scopes, this.#upTo, this.#request)) {
          if (this.#isClosed) return;
          if (reading.type === "refused") return this.#owner.refused(this);
          if (reading.type === "page") this.#accept(reading);
          else this.#skipTo(reading.next);
          pauseMs = 0;
        }
      } catch (error) {
        if (!isPassing(error)) throw error;
      }
      if (this.#request.signal.aborted) continue;
      if (pauseMs > 0) await pause(pauseMs);
      pauseMs = longer(pauseMs);
    }
  }

  /** Adds a page's new events, and tells the subscribers. Pages may overlap: each begins at or before `#upTo + 1`. */
  #accept({ events: all, upTo }: SourcePage): void {
    if (this.#isClosed) return;
    this.#trim();
    const before = this.#upTo;
    if (upTo <= before) return;
    const events = all.filter(({ revision }) => revision > before);
    if (events.length > 0) this.#pages.push({ type: "page", events, upTo });
    this.#bytes += sizeOf(events);
    this.#upTo = upTo;
    const keys = events.map(({ key }) => key).sort();
    for (const subscriber of this.subscribers) {
      if (subscriber.next <= before || subscriber.next > upTo) continue;
      const hasEvents = hasAnyKey(subscriber.scope, keys);
      if (!hasEvents) subscriber.next = upTo + 1;
      subscriber.changed(hasEvents);
    }
    this.#owner.advanced(this);
  }

  #trim(): void {
    const most = this.#owner.keptBytes();
    while (this.#bytes > most) {
      const oldest = this.#pages.shift();
      if (oldest === undefined) return;
      this.#bytes -= sizeOf(oldest.events);
      this.#from = oldest.upTo + 1;
    }
  }

  /** Skips revisions that cannot be read. Each subscriber then reads the history, to learn if they concern its keys. */
  #skipTo(next: number): void {
    if (next <= this.#upTo + 1) return;
    [this.#pages, this.#bytes, this.#from, this.#upTo] = [[], 0, next, next - 1];
    for (const subscriber of this.subscribers) subscriber.changed(true);
  }
}
