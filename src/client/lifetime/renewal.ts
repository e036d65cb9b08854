/**
 * Keeps something alive that has a time to live: a lock, a leadership, a lease or a registration. Its time counts from
 * the sending of the last request that renewed it. The signal compares clocks whenever it is read, so it is right also
 * after a blocked event loop or a sleep of the machine, when no timer has fired yet.
 */
import { SynodError } from "../error.ts";
import { after, checkOnRead, msSince, type Moment } from "./limited.ts";
import { backOff, type Transport } from "../transport/transport.ts";

export interface Renewed {
  readonly ttlMs: number;
  /** For how long after a renewal the client assumes that it still holds the lock, lease or registration, in ms. */
  readonly trustedMs: number;
  /** The send time of the request that created the lock, lease or registration. */
  readonly sent: Moment;
  /** One renewal, which calls `confirm` if it succeeds. Repeated after every error until `end`. */
  readonly renew: () => Promise<unknown>;
  /** Called once each time that `trustedMs` pass without a renewal. Gets the last error, if there was one. */
  readonly onExpiry: (lastError: unknown) => void;
  /** True if it must stay alive while a test skips time. The test first waits for a renewal, as a sign of life. */
  readonly survivesSkips?: boolean;
}

/** The longest time between renewals with `survivesSkips`, in ms. */
const testPauseMs = 800;

export class Renewal {
  #renewed: Renewed;
  readonly #controller = new AbortController();
  readonly #forget: () => void;
  readonly #stopFollowing: () => void;
  #sent: Moment;
  #isExpired = false;
  #isOver = false;
  #isRenewing = false;
  /** Why the last renewal failed, if it did. */
  #lastError: unknown;
  #cancelExpiry = (): void => undefined;
  #cancelRenewal = (): void => undefined;

  /** @throws {SynodError} when the client is closed. */
  constructor(transport: Transport, renewed: Renewed) {
    this.#renewed = renewed;
    this.#sent = renewed.sent;
    this.#forget = transport.lifetime.add((reason) => this.end(reason));
    this.#stopFollowing = transport.followConnections();
    checkOnRead(this.signal, () => this.#check());
    this.#watch();
    this.#renewAfter(this.#dueMs);
  }

  /** Aborts when `end` is called. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get ttlMs(): number {
    return this.#renewed.ttlMs;
  }

  /** What is left of `trustedMs` since the last renewal. */
  get leftMs(): number {
    const { trustedMs, survivesSkips } = this.#renewed;
    return trustedMs - (survivesSkips ? performance.now() - this.#sent.steady : msSince(this.#sent));
  }

  /**
   * The headers of a renewal. They let the server delay the renewal to batch it with others, but only if enough time
   * would be left afterwards to replace a failed leader.
   */
  get headers(): Readonly<Record<string, string>> {
    return { "synod-renewal": this.leftMs > 4_000 && !this.#renewed.survivesSkips ? "wait" : "now" };
  }

  /** Records a successful renewal. @param sent when its request was sent. */
  confirm(sent: Moment): void {
    if (this.#isOver || sent.steady < this.#sent.steady) return;
    this.#sent = sent;
    this.#isExpired = false;
    this.#lastError = undefined;
    this.#watch();
  }

  /** Changes the time to live, and trusts all of it. The next renewal is due after a third of the new time. */
  retime(ttlMs: number): void {
    if (this.#isOver || ttlMs === this.#renewed.ttlMs) return;
    this.#renewed = { ...this.#renewed, ttlMs, trustedMs: ttlMs };
    this.#watch();
    // A renewal in progress plans the next one itself.
    if (this.#isRenewing) return;
    this.#cancelRenewal();
    this.#renewAfter(this.#dueMs);
  }

  /** Stops renewing and aborts the signal. If called again, the signal keeps the first reason. */
  end(reason: unknown): void {
    this.#isOver = true;
    this.#cancelExpiry();
    this.#cancelRenewal();
    this.#forget();
    this.#stopFollowing();
    this.#controller.abort(reason);
  }

  get #dueMs(): number {
    const { ttlMs, survivesSkips } = this.#renewed;
    return survivesSkips ? Math.min(testPauseMs, ttlMs / 3) : ttlMs / 3 - msSince(this.#sent);
  }

  #check(): void {
    if (this.#isOver || this.#isExpired || this.leftMs > 0) return;
    this.#isExpired = true;
    this.#renewed.onExpiry(this.#lastError);
  }

  #watch(): void {
    this.#cancelExpiry();
    // A timer can fire a little early.
    this.#cancelExpiry = after(Math.ceil(this.leftMs), () => (this.leftMs > 0 ? this.#watch() : this.#check()));
  }

  #renewAfter(ms: number): void {
    if (!this.#isOver) this.#cancelRenewal = after(ms, () => void this.#renew());
  }

  async #renew(): Promise<void> {
    if (this.signal.aborted) return;
    this.#isRenewing = true;
    try {
      await this.#renewed.renew();
      this.#renewAfter(this.#dueMs);
    } catch (error) {
      this.#lastError = error;
      // Errors that are not retryable are retried too, but more slowly: even a wrong API token may be corrected.
      this.#renewAfter(SynodError.is(error) && error.retryable ? backOff(3) : this.#renewed.ttlMs / 10);
    }
    this.#isRenewing = false;
  }
}
