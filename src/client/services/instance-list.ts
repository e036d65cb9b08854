/**
 * The cached result of one lookup (SPEC S16). Callers share one refresh, which may outlast their wait. Has no timer and
 * no request while nobody has asked for the list lately. Keeps no transport, because the clients of a Worker share it.
 */
import { SynodError } from "../error.ts";
import { warnOfFailure } from "../errors/warning.ts";
import type { InstanceJson, LookupJson } from "../json-types.ts";
import { after, Lifetime, limited, withResolvers } from "../lifetime/limited.ts";
import { hasNextFetch } from "../transport/next-js.ts";
import { isInWorker, keepRunning } from "../transport/runtime.ts";
import type { Transport } from "../transport/transport.ts";
import { lookUp, withParameters, type Lookup, type Reading } from "./lookup.ts";

type Instances = readonly InstanceJson[];

interface Refresh {
  readonly transport: Transport;
  /** When its request was sent. Infinity until then. */
  sentAt: number;
  /** False if the platform may stop the refresh with the request that began it. */
  outlastsRequest: boolean;
  /** Settles when the refresh has ended, or when it is late and there is an earlier list. */
  readonly result: Promise<Instances>;
}

/** A lookup that takes longer is late, in ms. */
const lateMs = 1_000;

export const isOutage = (error: unknown): boolean => SynodError.is(error) && error.retryable;

const untilAborted = async <Result>({ lifetime, signal }: Reading, work: () => Promise<Result>): Promise<Result> =>
  limited({ lifetime, signal, ms: Infinity, late: () => undefined }, work);

export class InstanceList {
  /** Equal for lists that can replace each other. */
  readonly key: string;
  /** True once `fetch` has used the list. In a Worker, the clients of other requests then use it too. */
  isShared = false;
  readonly #name: string;
  readonly #lookup: Lookup;
  readonly #maxAgeMs: number;
  #known: LookupJson | null = null;
  /** True until a lookup succeeds, and again from the moment when a refresh is late or has failed. */
  #isInDoubt = true;
  /** When the list needs a refresh. */
  #dueAt = -Infinity;
  /** Until then, callers do not wait for a refresh. */
  #slowUntil = -Infinity;
  #refresh: Refresh | null = null;

  constructor(name: string, lookup: Lookup, maxAgeMs: number) {
    this.key = JSON.stringify([lookup, maxAgeMs]);
    this.#name = name;
    this.#lookup = lookup;
    this.#maxAgeMs = maxAgeMs;
  }

  get isEmpty(): boolean {
    return !this.#known?.instances.length;
  }

  /** Returns the cached instances while they are fresh or Synod is slow. Otherwise waits for a refresh. */
  async current(transport: Transport, signal: AbortSignal | undefined): Promise<Instances> {
    const [known, now] = [this.#known, performance.now()];
    if (known !== null && now < this.#dueAt) return known.instances;
    const { lifetime } = transport;
    signal?.throwIfAborted();
    lifetime.throwIfClosed();
    const isSlow = known !== null && now < this.#slowUntil;
    // In a Worker or Next.js, no request waits for the refresh of another one (G14), or relies on its end.
    const isAlone = isInWorker() || hasNextFetch();
    const joinableMs = isAlone ? 0 : isSlow ? Infinity : this.#maxAgeMs;
    let refresh = this.#refresh;
    if (refresh?.transport !== transport || now - refresh.sentAt >= joinableMs) {
      refresh = this.#begin(transport);
      // With a short `maxAge`, each request of a Worker would otherwise leave its own retries behind.
      if (isSlow) this.#dueAt = now + Math.max(this.#maxAgeMs, lateMs);
    }
    if (isSlow && refresh.outlastsRequest) return known.instances;
    const { result } = refresh;
    return untilAborted({ lifetime, signal }, async () => result);
  }

  /** Makes the next call wait for a refresh, even if Synod has been slow. */
  expire(): void {
    this.#dueAt = -Infinity;
    this.#slowUntil = -Infinity;
  }

  /**
   * Looks the instances up, and caches them.
   * @param patienceMs how long a lookup may take before the nearest region's list is good enough.
   */
  async read(transport: Transport, reading: Reading, patienceMs = lateMs): Promise<LookupJson> {
    const isStrict = this.#maxAgeMs === 0 || this.#lookup.parameters["consistency"] !== undefined;
    const mayBeLocal = this.#isInDoubt && !isStrict && reading.index === undefined;
    const before = this.#known;
    const found = await (mayBeLocal
      ? this.#readExactOrLocal(transport, reading, patienceMs)
      : this.#readExact(transport, reading));
    // Another lookup may have overtaken this one. Otherwise a lower revision counts, because a restore can cause it.
    if (this.#known !== before && (this.#known?.revision ?? 0) > found.revision) return found;
    this.#known = found;
    this.#dueAt = transport.isTested ? -Infinity : performance.now() + this.#maxAgeMs;
    return found;
  }

  warn(cause: unknown): void {
    warnOfFailure(`the instances of ${this.#name} cannot be read, so the last known ones are used`, cause);
  }

  async #readExact(transport: Transport, reading: Reading): Promise<LookupJson> {
    const found = await lookUp(transport, this.#lookup, reading);
    this.#isInDoubt = false;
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

  #begin(transport: Transport): Refresh {
    const { promise: result, resolve, reject } = withResolvers<Instances>();
    // Nobody may be waiting.
    result.catch(() => undefined);
    const refresh: Refresh = { transport, sentAt: Infinity, outlastsRequest: false, result };
    this.#refresh = refresh;
    // The calls that begin before the next microtask get a list that is newer than each of them.
    const running = Promise.resolve()
      .then(async () => this.#run(refresh, resolve))
      .catch(reject);
    refresh.outlastsRequest = keepRunning(running, transport.waitUntil);
    return refresh;
  }

  /** @param give ends the callers' wait. Only its first call counts. */
  async #run(refresh: Refresh, give: (instances: Instances) => void): Promise<void> {
    const { transport } = refresh;
    refresh.sentAt = performance.now();
    const giveKnown = (cause: unknown): void => {
      this.#isInDoubt = true;
      if (this.#known === null) return;
      this.warn(cause);
      give(this.#known.instances);
    };
    // If a Worker stops a late refresh, the next one gets more time. Otherwise the list would never change.
    const waitMs = this.#isInDoubt && !refresh.outlastsRequest ? 2 * lateMs : lateMs;
    const cancel = after(waitMs, () => {
      this.#slowUntil = performance.now() + transport.timeoutMs;
      giveKnown(transport.late(waitMs));
    });
    // A Worker may close its client after each request, but later requests need this refresh.
    const lifetime = this.isShared && isInWorker() ? new Lifetime() : transport.lifetime;
    let isSlow = false;
    try {
      give((await this.read(transport, { lifetime })).instances);
      isSlow = performance.now() - refresh.sentAt >= lateMs;
    } catch (error) {
      isSlow = this.#known !== null && isOutage(error);
      if (!isSlow) {
        this.#dueAt = -Infinity;
        throw error;
      }
      // Synod may have recovered since an overtaken refresh began, so its failure does not delay the next one.
      if (this.#refresh === refresh) this.#dueAt = performance.now() + this.#maxAgeMs;
      giveKnown(error);
    } finally {
      cancel();
      // A caller that comes much later waits again, because Synod may have recovered.
      this.#slowUntil = isSlow ? this.#dueAt + this.#maxAgeMs : -Infinity;
      if (this.#refresh === refresh) this.#refresh = null;
    }
  }
}
