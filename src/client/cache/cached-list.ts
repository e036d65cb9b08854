/**
 * The cached result of one lookup. Runs the refreshes that `list-rules.ts` asks for (SPEC S16, S28, G74). Callers share
 * one refresh, which may outlast their wait. Has no timer and no request while nobody has asked for the list lately. Keeps
 * no transport, because a Worker's clients share it.
 */
import { SynodError } from "../error.ts";
import { warnOfFailure } from "../errors/warning.ts";
import { after, limited, Lifetime, moment, msSince, pause, type Moment } from "../lifetime/limited.ts";
import { hasNextFetch } from "../transport/next-js.ts";
import { canKeepRunning, isInBrowser, isInWorker, keepRunning } from "../transport/runtime.ts";
import type { Transport } from "../transport/transport.ts";
import { hasSlept, LateTimer } from "./late-timer.ts";
import * as rules from "./list-rules.ts";
import { lookUpOrFallBack, type List, type ListSource, type Reading } from "./list-source.ts";

/** How often a call looks whether the refresh of another request has ended, in ms. */
const pollMs = 20;

/** The wait of a call for a new list, after the known instances have failed. */
export interface Renewal {
  /** With `if-late`, the call waits only if it has got the old list because a refresh was late. */
  readonly when: "always" | "if-late";
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number;
}

interface Refresh<Item> {
  readonly transport: Transport;
  readonly kind: rules.RefreshKind;
  /** When its request was sent. Null until then. */
  sent: Moment | null;
  /** False if the platform may stop the refresh with the request that began it. */
  outlastsRequest: boolean;
  /** For the calls of other requests, which must not await `ended`. */
  hasEnded: boolean;
  /** Settles when the refresh has ended, or when it is late and there is an earlier list. */
  readonly result: Promise<readonly Item[]>;
  /** Resolves when the refresh has ended, however late and with whatever result. */
  readonly ended: Promise<void>;
}

/** Only for an address that has given a list before. There, another server's page does not mean a wrong address. */
export const isOutage = (error: unknown): boolean =>
  SynodError.is(error) && (error.retryable || error.code === "not-synod" || error.code === "network");

/** Waits for the end of a refresh, but at most for `ms`. */
async function awaitEnd({ ended }: Refresh<unknown>, ms: number, reading: Reading): Promise<void> {
  const timeout = Promise.withResolvers<void>();
  const cancel = after(ms, timeout.resolve);
  await limited(reading, async () => Promise.race([ended, timeout.promise])).finally(cancel);
}

/** False where a refresh may stop with the request that began it (G14). */
const areRefreshesReliable = (): boolean => !isInWorker() && !hasNextFetch();

export class CachedList<Item> {
  /** Equal for lists that can replace each other. */
  readonly key: string;
  /** True once `SharedLists` has the list. In a Worker, the clients of other requests then use it too. */
  isShared = false;
  readonly #source: ListSource<Item>;
  #state: rules.ListState<Item>;
  #refresh: Refresh<Item> | null = null;
  #lastCall = moment();

  constructor(source: ListSource<Item>, maxAgeMs: number) {
    this.key = JSON.stringify([source.identity, maxAgeMs]);
    this.#source = source;
    this.#state = rules.initialState(maxAgeMs, source.hasNamedConsistency);
  }

  get isEmpty(): boolean {
    return this.#items.length === 0;
  }

  /**
   * Returns the cached items while they are fresh or Synod is slow. Otherwise waits for a refresh.
   * @param needsInstance true if an empty list fails the call, which then waits longer for a late refresh.
   */
  async current(
    transport: Transport,
    signal: AbortSignal | undefined,
    needsInstance = false,
  ): Promise<readonly Item[]> {
    const now = moment();
    if (hasSlept(this.#lastCall, now)) this.#state = rules.afterEarlyExpiry(this.#state);
    this.#lastCall = now;

    const caller = { needsInstance, earlyRefresh: this.#earlyRefreshOf(transport) };
    const action = rules.actionFor(this.#state, caller, now.steady);
    if (action.refresh === "none") return this.#items;

    const reading = { lifetime: transport.lifetime, signal };
    const refresh = this.#joinOrBegin(transport, action.refresh, reading);
    // Without `waitUntil`, only the caller's wait keeps a refresh running.
    if (!action.waits && refresh.outlastsRequest) return this.#items;

    const items = await limited(reading, async () => refresh.result);
    const extraMs = action.waits && needsInstance ? rules.waitForInstanceMs(this.#state, performance.now()) : 0;
    if (extraMs === 0) return items;

    await awaitEnd(refresh, extraMs, reading);
    return this.#items;
  }

  /**
   * Like `current`, but a crowd of a Worker's requests causes one refresh (G74). A promise of another request may never
   * settle, so each call watches the running refresh with a timer of its own. If that refresh seems abandoned, one call
   * begins the next, and the others watch that.
   */
  async currentInCrowd(transport: Transport, signal: AbortSignal | undefined): Promise<readonly Item[]> {
    let watched = this.#refresh;
    if (areRefreshesReliable() || !this.#mayWatch(watched)) return this.current(transport, signal);

    const { lifetime, timeoutMs } = transport;
    const timeout = transport.late(timeoutMs);
    try {
      return await limited({ lifetime, signal, ms: timeoutMs, late: () => timeout }, async (own) => {
        // After a refresh that has failed, all calls go on at once, so that each gets an error of its own.
        do {
          await pause(pollMs, lifetime, own);
          if (watched?.hasEnded === false) watched = this.#refresh;
        } while (this.#mayWatch(watched));
        return this.current(transport, own);
      });
    } catch (error) {
      if (error !== timeout || this.#state.list === null) throw error;
      this.warn(error);
      return this.#items;
    }
  }

  /** Waits for the end of a refresh, even if that is late. Other callers go on with the known list. */
  async renew(transport: Transport, { when, signal, timeoutMs }: Renewal): Promise<void> {
    if (when === "if-late" && this.#state.confirmation.type !== "late") return;

    const deadline = performance.now() + timeoutMs;
    const reading = { lifetime: transport.lifetime, signal };
    const refresh = this.#joinOrBegin(transport, "exact", reading);
    await limited(reading, async () => refresh.result);
    await awaitEnd(refresh, deadline - performance.now(), reading);
  }

  /**
   * Looks the items up, and caches them.
   * @param hedgeDelayMs how long a lookup may take before the nearest region's list is good enough.
   */
  async read(transport: Transport, reading: Reading, hedgeDelayMs = rules.lateMs): Promise<List<Item>> {
    const listAtStart = this.#state.list;
    const sentAt = performance.now();
    const { list, source } = await this.#find(transport, reading, hedgeDelayMs);

    // Only a linearizable lookup can tell a region that is behind from a restore.
    if (source === "routine" && rules.isBehind(this.#state, list)) {
      return this.read(transport, { ...reading, acceptedAgeMs: undefined });
    }

    const now = performance.now();
    const wasOvertaken = this.#state.list !== listAtStart;
    const finding = { list, source, tookMs: now - sentAt, wasOvertaken, isCacheable: !transport.isTested };
    const state = rules.afterFinding(this.#state, finding, now);
    this.#state = state;
    return state.list;
  }

  warn(cause: unknown): void {
    warnOfFailure(`${this.#source.subject} cannot be read, so the last known ones are used`, cause);
  }

  get #items(): readonly Item[] {
    return this.#state.list?.items ?? [];
  }

  #mayWatch(refresh: Refresh<Item> | null): boolean {
    // A refresh that is not sent yet belongs to the caller's own request.
    if (refresh === null || refresh.sent === null || refresh.hasEnded) return false;
    return msSince(refresh.sent) < rules.abandonedMs && rules.mayAwaitOther(this.#state, performance.now());
  }

  async #find(
    transport: Transport,
    reading: Reading,
    hedgeDelayMs: number,
  ): Promise<Pick<rules.Finding<Item>, "list" | "source">> {
    const send = async (): Promise<List<Item>> => this.#source.lookUp(transport, reading);
    if (reading.index !== undefined) return { list: await send(), source: "change" };
    if (reading.acceptedAgeMs !== undefined) return { list: await send(), source: "routine" };
    if (!rules.mayFallBack(this.#state)) return { list: await send(), source: "exact" };
    return lookUpOrFallBack(transport, this.#source, reading, hedgeDelayMs);
  }

  #earlyRefreshOf({ lifetime, waitUntil }: Transport): rules.RefreshKind | "none" {
    if (lifetime.isClosed) return "none";
    // The caller would have to wait for the refresh. That pays only if other requests share the list.
    if (!canKeepRunning(waitUntil)) return this.isShared ? "exact" : "none";
    // In a web page, a proxy's list of CORS headers may lack the `Cache-Control` of a routine lookup (S29).
    return isInBrowser() ? "exact" : "routine";
  }

  #joinOrBegin(transport: Transport, kind: rules.RefreshKind, { lifetime, signal }: Reading): Refresh<Item> {
    signal?.throwIfAborted();
    lifetime.throwIfClosed();

    const refresh = this.#refresh;
    if (refresh?.transport !== transport) return this.#begin(transport, kind);

    const ageMs = refresh.sent === null ? null : msSince(refresh.sent);
    const running = { kind: refresh.kind, ageMs, isReliable: areRefreshesReliable() };
    return rules.mayJoin(this.#state, running, kind, performance.now()) ? refresh : this.#begin(transport, kind);
  }

  #begin(transport: Transport, kind: rules.RefreshKind): Refresh<Item> {
    const { promise: result, resolve, reject } = Promise.withResolvers<readonly Item[]>();
    // Nobody may be waiting.
    result.catch(() => undefined);
    // The calls that begin before the next microtask get a list that is newer than each of them.
    const ended: Promise<void> = Promise.resolve()
      .then(async () => this.#run(refresh, resolve))
      .catch(reject);

    const refresh: Refresh<Item> = {
      transport,
      kind,
      sent: null,
      outlastsRequest: false,
      hasEnded: false,
      result,
      ended,
    };
    this.#refresh = refresh;
    this.#state = rules.afterBegin(this.#state, performance.now());
    // This comes last, because workerd runs the pending microtasks when it first loads its `waitUntil`.
    refresh.outlastsRequest = keepRunning(ended, transport.waitUntil);
    return refresh;
  }

  /**
   * @param give ends the callers' wait. Only its first call counts.
   * @param isRepeat true after a freeze. A process that is blocked again and again must still get the last list.
   */
  async #run(refresh: Refresh<Item>, give: (items: readonly Item[]) => void, isRepeat = false): Promise<void> {
    const { transport } = refresh;
    const sent = moment();
    refresh.sent = sent;

    const giveKnown = (cause: unknown): void => {
      if (this.#state.list === null) return;
      this.warn(cause);
      give(this.#items);
    };
    const waitMs = rules.lateAfterMs(this.#state, refresh.outlastsRequest);
    const timer = new LateTimer(waitMs, () => {
      this.#state = rules.afterLateness(this.#state, transport.timeoutMs, performance.now());
      giveKnown(transport.late(waitMs));
    });

    try {
      const { items } = await this.read(transport, this.#readingOf(refresh));
      const tookMs = performance.now() - sent.steady;
      this.#state = timer.wasFrozen ? rules.afterEarlyExpiry(this.#state) : rules.afterSuccess(this.#state, tookMs);
      give(items);
    } catch (error) {
      const isGone = SynodError.is(error) && this.#source.forgetsAfter.includes(error.code);
      if (isGone) this.#state = rules.afterDeletion(this.#state);
      if (this.#state.list === null || !isOutage(error)) {
        this.#state = rules.afterEarlyExpiry(this.#state);
        throw error;
      }

      // A timeout that has passed in a freeze says nothing about Synod.
      if (timer.wasFrozen && !isRepeat) {
        timer.cancel();
        return await this.#run(refresh, give, true);
      }

      this.#state = rules.afterOutage(this.#state, this.#refresh === refresh, performance.now());
      giveKnown(error);
    } finally {
      timer.cancel();
      refresh.hasEnded = true;
      if (this.#refresh === refresh) this.#refresh = null;
    }
  }

  #readingOf({ transport, kind, outlastsRequest }: Refresh<Item>): Reading {
    // A Worker may close its client after each request, but later requests need this refresh.
    const lifetime = this.isShared && isInWorker() ? new Lifetime() : transport.lifetime;
    // If `waitUntil` has thrown, the caller waits after all.
    const isRoutine = kind === "routine" && outlastsRequest;
    return { lifetime, acceptedAgeMs: isRoutine ? rules.acceptedAgeMs(this.#state) : undefined };
  }
}
