/**
 * The cached result of one lookup (SPEC S16, S28). Callers share one refresh, which may outlast their wait. Has no timer
 * and no request while nobody has asked for the list lately. Keeps no transport, because a Worker's clients share it.
 */
import { SynodError } from "../error.ts";
import { warnOfFailure } from "../errors/warning.ts";
import type { InstanceJson, LookupJson } from "../json-types.ts";
import { after, Lifetime, limited, moment, msSince, withResolvers, type Moment } from "../lifetime/limited.ts";
import { hasNextFetch } from "../transport/next-js.ts";
import { canKeepRunning, isInBrowser, isInWorker, keepRunning } from "../transport/runtime.ts";
import type { Transport } from "../transport/transport.ts";
import { frozenMs, LateTimer } from "./late-timer.ts";
import { lookUp, withParameters, type Lookup, type Reading } from "./lookup.ts";

type Instances = readonly InstanceJson[];

/** What a caller does with the list. */
type Freshness =
  /** The caller takes the list. */
  | "fresh"
  /** `maxAge` ends soon. The caller takes the list, and begins the one refresh that spares later callers a wait. */
  | "expiring"
  /** The caller waits for a refresh. */
  | "expired"
  /** The list has expired, but Synod is slow. The caller takes the list, while a refresh runs. */
  | "tolerated";

/** How the latest lookups went. Unless the list is `confirmed`, a lookup may fall back on the nearest region. */
type Standing =
  /** There is no list, or it comes from that fallback. */
  | "unconfirmed"
  | "confirmed"
  /** A refresh is late, so a newer list may arrive soon. */
  | "late"
  /** A refresh has failed, and Synod has been slow since. */
  | "unreachable";

/** The wait of a call for a new list, after the known instances have failed. */
export interface Renewal {
  /** With `if-late`, the call waits only if it has got the old list because a refresh was late. */
  readonly when: "always" | "if-late";
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number;
}

/** A routine refresh accepts a slightly old state, so that the refreshes of many programs share one barrier (S28). */
type RefreshKind = "exact" | "routine";

interface Refresh {
  readonly transport: Transport;
  readonly kind: RefreshKind;
  /** When its request was sent. Null until then. */
  sent: Moment | null;
  /** False if the platform may stop the refresh with the request that began it. */
  outlastsRequest: boolean;
  /** Settles when the refresh has ended, or when it is late and there is an earlier list. */
  readonly result: Promise<Instances>;
  /** Resolves when the refresh has ended, however late and with whatever result. */
  readonly ended: Promise<void>;
}

/** A lookup that takes longer is late, in ms. */
const lateMs = 1_000;
/** An early refresh gets the time that it may need, and this time for a call to come and begin it, in ms. */
const earlyMs = 100;
/** A routine refresh accepts a state whose age is a quarter of `maxAge`, and at most this, in ms. */
const longestAcceptedAgeMs = 1_000;

/** Only for an address that has given a list before. There, another server's page does not mean a wrong address. */
export const isOutage = (error: unknown): boolean =>
  SynodError.is(error) && (error.retryable || error.code === "not-synod" || error.code === "network");

const untilAborted = async <Result>({ lifetime, signal }: Reading, work: () => Promise<Result>): Promise<Result> =>
  limited({ lifetime, signal, ms: Infinity, late: () => undefined }, work);

/** Waits for the result of a refresh. If that is the earlier list, waits up to `ms` longer for the new one. */
async function awaitEnd({ result, ended }: Refresh, ms: number, { lifetime, signal }: Reading): Promise<void> {
  await untilAborted({ lifetime, signal }, async () => result);
  const timeout = withResolvers<void>();
  const cancel = after(ms, timeout.resolve);
  await untilAborted({ lifetime, signal }, async () => Promise.race([ended, timeout.promise])).finally(cancel);
}

export class InstanceList {
  /** Equal for lists that can replace each other. */
  readonly key: string;
  /** True once `fetch` has used the list. In a Worker, the clients of other requests then use it too. */
  isShared = false;
  readonly #name: string;
  readonly #lookup: Lookup;
  readonly #maxAgeMs: number;
  /** True if the caller has named a `consistency` or `maxAge: 0`. The list then never chooses a `local` lookup. */
  readonly #isStrict: boolean;
  #known: LookupJson | null = null;
  #standing: Standing = "unconfirmed";
  /** From then on, a call begins an early refresh. Infinity once a refresh has begun. */
  #expiringAt = Infinity;
  /** When the list needs a refresh. */
  #dueAt = -Infinity;
  /** Until then, callers do not wait for a refresh. */
  #slowUntil = -Infinity;
  #refresh: Refresh | null = null;
  #lastCall = moment();
  /** The time of the last lookup that was not routine, in ms. A routine one takes that long if it needs a barrier. */
  #exactMs = 0;

  constructor(name: string, lookup: Lookup, maxAgeMs: number) {
    this.key = JSON.stringify([lookup, maxAgeMs]);
    this.#name = name;
    this.#lookup = lookup;
    this.#maxAgeMs = maxAgeMs;
    this.#isStrict = maxAgeMs === 0 || lookup.parameters["consistency"] !== undefined;
  }

  get isEmpty(): boolean {
    return !this.#known?.instances.length;
  }

  /**
   * Returns the cached instances while they are fresh or Synod is slow. Otherwise waits for a refresh.
   * @param emptyWaitMs how much longer to wait for a slow refresh if the expired list is empty.
   */
  async current(transport: Transport, signal: AbortSignal | undefined, emptyWaitMs = 0): Promise<Instances> {
    const { lifetime } = transport;
    const known = this.#known?.instances ?? [];
    this.#expireAfterSleep();
    const freshness = this.#freshness();
    if (freshness === "fresh" || (freshness === "expiring" && !this.#mayRefreshEarly(transport))) return known;
    signal?.throwIfAborted();
    lifetime.throwIfClosed();
    const kind = freshness === "expiring" && this.#mayBeRoutine(transport) ? "routine" : "exact";
    const refresh = this.#joinOrBegin(transport, freshness, kind);

    const isWorthWaiting = emptyWaitMs > 0 && freshness !== "expiring" && this.#standing !== "unreachable";
    if (isWorthWaiting && this.#known?.instances.length === 0) {
      await awaitEnd(refresh, emptyWaitMs, { lifetime, signal });
      return this.#known?.instances ?? [];
    }
    if (freshness !== "expired" && refresh.outlastsRequest) return known;
    return untilAborted({ lifetime, signal }, async () => refresh.result);
  }

  /** Waits for the end of a refresh, even if that is late. Other callers go on with the known list. */
  async renew(transport: Transport, { when, signal, timeoutMs }: Renewal): Promise<void> {
    if (when === "if-late" && this.#standing !== "late") return;
    const { lifetime } = transport;
    const timeout = withResolvers<void>();
    const cancel = after(timeoutMs, timeout.resolve);
    await untilAborted({ lifetime, signal }, async () => {
      const { result, ended } = this.#joinOrBegin(transport, this.#freshness(), "exact");
      await result;
      await Promise.race([ended, timeout.promise]);
    }).finally(cancel);
  }

  /**
   * Looks the instances up, and caches them.
   * @param patienceMs how long a lookup may take before the nearest region's list is good enough.
   */
  async read(transport: Transport, reading: Reading, patienceMs = lateMs): Promise<LookupJson> {
    const mayBeLocal = this.#standing !== "confirmed" && !this.#isStrict && reading.index === undefined;
    const before = this.#known;
    const sentAt = performance.now();
    const found = await (mayBeLocal
      ? this.#readExactOrLocal(transport, reading, patienceMs)
      : this.#readExact(transport, reading));
    // Another lookup may have overtaken this one. Otherwise a lower revision counts, because a restore can cause it.
    if (this.#known !== before && (this.#known?.revision ?? 0) > found.revision) return found;

    if (this.#standing !== "confirmed") this.#standing = "unconfirmed";
    const tookMs = performance.now() - sentAt;
    // A lookup with `index` has waited for a change, so its time says nothing about a barrier.
    if (reading.index === undefined) this.#exactMs = tookMs;
    this.#keep(transport, found, this.#maxAgeMs, 2 * tookMs);
    return found;
  }

  /** Like `read`, but accepts a slightly old state, and caches the list that much shorter. */
  async #readRoutinely(transport: Transport, reading: Reading): Promise<LookupJson> {
    const acceptedAgeMs = Math.floor(Math.min(this.#maxAgeMs / 4, longestAcceptedAgeMs));
    const sentAt = performance.now();
    const found = await this.#readExact(transport, { ...reading, acceptedAgeMs });
    // Only a linearizable lookup can tell a region that is behind from a restore.
    if (found.revision < (this.#known?.revision ?? 0)) return this.read(transport, reading);

    // The margin is smaller than in `read`, because the shorter time in the cache already causes more requests.
    const refreshMs = Math.max(1.5 * (performance.now() - sentAt), this.#exactMs);
    // The reported age does not count, or all programs that have shared a barrier would return at the same moment.
    this.#keep(transport, found, this.#maxAgeMs - acceptedAgeMs, refreshMs);
    return found;
  }

  /** @param refreshMs the time that the next early refresh gets. */
  #keep(transport: Transport, found: LookupJson, keptMs: number, refreshMs: number): void {
    this.#known = found;
    this.#dueAt = transport.isTested ? -Infinity : performance.now() + keptMs;
    this.#expiringAt = this.#dueAt - Math.min(refreshMs + earlyMs, this.#maxAgeMs / 2);
  }

  warn(cause: unknown): void {
    warnOfFailure(`the instances of ${this.#name} cannot be read, so the last known ones are used`, cause);
  }

  async #readExact(transport: Transport, reading: Reading): Promise<LookupJson> {
    const found = await lookUp(transport, this.#lookup, reading);
    this.#standing = "confirmed";
    return found;
  }

  /** Reads the nearest region's list. That region may be behind the list that is known. */
  async #readLocal(transport: Transport, reading: Reading): Promise<LookupJson> {
    const found = await lookUp(transport, withParameters(this.#lookup, { consistency: "local" }), reading);
    return this.#known !== null && this.#known.revision > found.revision ? this.#known : found;
  }

  /** Also asks the nearest region if the lookup is late or finds no majority. The first list that arrives counts. */
  async #readExactOrLocal(transport: Transport, reading: Reading, patienceMs: number): Promise<LookupJson> {
    const ended = new AbortController();
    const own = { ...reading, signal: ended.signal };
    const { promise: wanted, resolve: wantLocal } = withResolvers<void>();
    const cancel = after(Math.min(patienceMs, transport.timeoutMs / 2), wantLocal);
    const race = async (): Promise<LookupJson> => {
      const local = wanted.then(async () => this.#readLocal(transport, own));
      const exact = this.#readExact(transport, own).catch(async (error: unknown) => {
        if (!SynodError.is(error, "no-quorum")) throw error;
        wantLocal();
        return local;
      });
      return Promise.race([exact, local.catch(async () => exact)]);
    };
    return untilAborted(reading, race).finally(() => {
      cancel();
      ended.abort();
    });
  }

  /** The monotonic clock may stop while the machine sleeps. Only the wall clock then shows that the list is old. */
  #expireAfterSleep(): void {
    const [before, now] = [this.#lastCall, moment()];
    this.#lastCall = now;
    if (now.wall - before.wall > now.steady - before.steady + frozenMs) this.#expire();
  }

  /** The next caller waits for a refresh. */
  #expire(): void {
    this.#slowUntil = -Infinity;
    this.#dueAt = -Infinity;
  }

  #freshness(): Freshness {
    const now = performance.now();
    if (this.#known === null) return "expired";
    if (now < this.#dueAt) return now < this.#expiringAt ? "fresh" : "expiring";
    return now < this.#slowUntil ? "tolerated" : "expired";
  }

  /** Without `waitUntil`, the caller must wait for the refresh. That pays only if other requests share the list. */
  #mayRefreshEarly({ lifetime, waitUntil }: Transport): boolean {
    return !lifetime.isClosed && (this.isShared || canKeepRunning(waitUntil));
  }

  /** Whether an early refresh may be routine. No call may have to wait for it. */
  #mayBeRoutine({ waitUntil }: Transport): boolean {
    // In a web page, a proxy's list of CORS headers may lack the `Cache-Control` of a routine lookup (S29).
    return this.#standing === "confirmed" && !this.#isStrict && canKeepRunning(waitUntil) && !isInBrowser();
  }

  #joinOrBegin(transport: Transport, freshness: Freshness, kind: RefreshKind): Refresh {
    const now = performance.now();
    const running = this.#refresh;
    const mayJoin =
      running?.transport === transport && (running.sent === null || msSince(running.sent) < this.#joinableMs());
    // A call that waits must see what was registered before the refresh, so a routine one is not good enough.
    if (mayJoin && (running.kind === "exact" || kind === "routine")) return running;

    // With a short `maxAge`, each request of a Worker would otherwise leave its own retries behind.
    if (freshness === "tolerated") this.#dueAt = now + Math.max(this.#maxAgeMs, lateMs);
    // Synod may have recovered while nobody has asked.
    if (freshness === "expired" && this.#standing === "unreachable") this.#standing = "unconfirmed";
    return this.#begin(transport, kind);
  }

  /** How long further callers may join a refresh after it was sent. */
  #joinableMs(): number {
    // In a Worker or Next.js, no request waits for the refresh of another one (G14), or relies on its end.
    if (isInWorker() || hasNextFetch()) return 0;
    return this.#known !== null && performance.now() < this.#slowUntil ? Infinity : this.#maxAgeMs;
  }

  #begin(transport: Transport, kind: RefreshKind): Refresh {
    const { promise: result, resolve, reject } = withResolvers<Instances>();
    // Nobody may be waiting.
    result.catch(() => undefined);
    // The calls that begin before the next microtask get a list that is newer than each of them.
    const ended: Promise<void> = Promise.resolve()
      .then(async () => this.#run(refresh, resolve))
      .catch(reject);
    const refresh: Refresh = { transport, kind, sent: null, outlastsRequest: false, result, ended };
    this.#refresh = refresh;
    this.#expiringAt = Infinity;
    // This comes last, because workerd runs the pending microtasks when it first loads its `waitUntil`.
    refresh.outlastsRequest = keepRunning(ended, transport.waitUntil);
    return refresh;
  }

  /** @param give ends the callers' wait. Only its first call counts. */
  async #run(refresh: Refresh, give: (instances: Instances) => void): Promise<void> {
    const { transport } = refresh;
    const sent = moment();
    refresh.sent = sent;
    const giveKnown = (cause: unknown): void => {
      if (this.#known === null) return;
      this.warn(cause);
      give(this.#known.instances);
    };
    // If a Worker stops a late refresh, the next one gets more time. Otherwise the list would never change.
    const waitMs = this.#standing !== "confirmed" && !refresh.outlastsRequest ? 2 * lateMs : lateMs;
    const timer = new LateTimer(waitMs, () => {
      this.#slowUntil = performance.now() + transport.timeoutMs;
      if (this.#standing !== "unreachable") this.#standing = "late";
      giveKnown(transport.late(waitMs));
    });

    // A Worker may close its client after each request, but later requests need this refresh.
    const lifetime = this.isShared && isInWorker() ? new Lifetime() : transport.lifetime;
    try {
      // If `waitUntil` has thrown, the caller waits after all.
      const isRoutine = refresh.kind === "routine" && refresh.outlastsRequest;
      const found = await (isRoutine
        ? this.#readRoutinely(transport, { lifetime })
        : this.read(transport, { lifetime }));
      give(found.instances);
      if (timer.wasFrozen) this.#expire();
      else if (performance.now() - sent.steady >= lateMs) this.#tolerate();
      else this.#slowUntil = -Infinity;
    } catch (error) {
      // Otherwise a later outage would bring the deleted instances back.
      if (SynodError.is(error, "namespace-deleted")) this.#known = null;
      if (this.#known === null || !isOutage(error)) {
        this.#expire();
        throw error;
      }
      // A timeout that has passed in a freeze says nothing about Synod.
      if (timer.wasFrozen) {
        timer.cancel();
        return await this.#run(refresh, give);
      }

      // Synod may have recovered since an overtaken refresh began, so its failure does not delay the next one.
      if (this.#refresh === refresh) this.#dueAt = performance.now() + this.#maxAgeMs;
      this.#standing = "unreachable";
      this.#tolerate();
      giveKnown(error);
    } finally {
      timer.cancel();
      if (this.#refresh === refresh) this.#refresh = null;
    }
  }

  /** Spares callers the wait for the next refresh. One that comes much later waits again: Synod may have recovered. */
  #tolerate(): void {
    this.#slowUntil = this.#dueAt + this.#maxAgeMs;
  }
}
