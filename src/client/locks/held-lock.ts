/**
 * A lock or a leadership that this client holds: renews it in the background, and aborts `signal` before another client
 * can get it. The signal compares clocks whenever it is read, so it is right also after a blocked event loop, when no
 * timer has fired yet. Its writes carry the fencing token (SPEC K1), because no signal stops a write that is on its way.
 */
import { asyncDispose } from "../dispose.ts";
import { SynodError } from "../error.ts";
import { checkOnRead, msSince, stopTimer } from "../limited.ts";
import type { Moment, Timer } from "../limited.ts";
import { JobsClient } from "../jobs-client.ts";
import { backOff } from "../transport.ts";
import type { ReceivedResponse, Request, Transport } from "../transport.ts";

/** @internal */
export interface Held {
  readonly kind: "lock" | "election";
  readonly name: string;
  /** The path of the wait list, with the encoded name. */
  readonly path: string;
  readonly token: number;
  readonly ttlMs: number;
  /** When the request was sent that created or renewed it. */
  readonly sent: Moment;
}

/** How long leaving may take if the server does not answer. The entry ends by itself anyway. */
export const releaseMs = 2_000;

export class HeldLock extends JobsClient {
  readonly name: string;
  /** Grows from one holder to the next. Other systems can refuse lower ones. */
  readonly token: number;
  readonly #transport: Transport;
  readonly #held: Held;
  readonly #controller = new AbortController();
  readonly #forget: () => void;
  #renewed: Moment;
  #timer: Timer | undefined;
  #isOver = false;
  #releasing: Promise<boolean> | null = null;

  /** @internal */
  constructor(transport: Transport, held: Held) {
    const header = held.kind === "lock" ? "if-lock" : "if-election";
    super(transport, { headers: { [header]: `${encodeURIComponent(held.name)};${held.token}` } });
    this.name = held.name;
    this.token = held.token;
    this.#transport = transport;
    this.#held = held;
    this.#renewed = held.sent;
    this.#forget = transport.lifetime.add((reason) => this.#end(reason));
    checkOnRead(this.#controller.signal, () => this.#check());
    this.#schedule(held.ttlMs / 3 - msSince(held.sent));
  }

  /** Aborts when the lock is lost or released. Pass it to all work that needs the lock. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** When `signal` aborts at the latest unless a renewal succeeds, in ms since 1970 by this machine's clock. */
  get deadline(): number {
    return Date.now() + this.#remainingMs;
  }

  /** Never rejects. @returns whether the lock was still held. */
  async release(): Promise<boolean> {
    this.#releasing ??= this.#release();
    return this.#releasing;
  }

  async [asyncDispose](): Promise<void> {
    await this.release();
  }

  /** @internal Publishes a value. */
  protected async renewWith(body: string | undefined, signal?: AbortSignal): Promise<void> {
    this.signal.throwIfAborted();
    const timeoutMs = Math.max(0, this.#remainingMs);
    const { sent } = await renewal(this.#transport, this.#held, { body, timeoutMs, signal: signal ?? this.signal });
    this.#renewed = sent;
  }

  get #remainingMs(): number {
    const { ttlMs } = this.#held;
    const reserveMs = Math.min(Math.max(1_000, ttlMs / 5), ttlMs / 2);
    return ttlMs - reserveMs - msSince(this.#renewed);
  }

  #check(): void {
    if (this.#isOver || this.#remainingMs > 0) return;
    this.#end(lost(this.#held, "it could not be renewed in time"));
  }

  /** Ends the hold once, and stops its renewals. */
  #end(reason: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    stopTimer(this.#timer);
    this.#forget();
    this.#controller.abort(reason);
  }

  #schedule(ms: number): void {
    if (this.#isOver) return;
    stopTimer(this.#timer);
    this.#timer = setTimeout(() => void this.#renew(), Math.max(0, Math.min(ms, this.#remainingMs)));
  }

  async #renew(): Promise<void> {
    if (this.signal.aborted) return;
    // The renewal itself may be waiting when the time is over.
    this.#timer = setTimeout(() => this.#check(), Math.max(0, this.#remainingMs) + 1);
    try {
      await this.renewWith(undefined);
      this.#schedule(this.#held.ttlMs / 3 - msSince(this.#renewed));
    } catch (error) {
      const isLost = SynodError.is(error, "lock-lost") || SynodError.is(error, "lock-not-found");
      if (isLost) this.#end(lost(this.#held, error.message, error));
      this.#schedule(backOff(3));
    }
  }

  async #release(): Promise<boolean> {
    const wasHeld = !this.signal.aborted;
    this.#end(new SynodError("closed", `the ${this.#held.kind} ${this.name} was released`));
    if (!wasHeld) return false;
    try {
      await this.#transport.send({
        method: "DELETE",
        path: `${this.#held.path}/${this.token}`,
        repeatable: "same-effect",
        timeoutMs: releaseMs,
      });
      return true;
    } catch {
      return false;
    }
  }
}

/** @param body the new value of an election. */
export async function renewal(
  transport: Transport,
  { path, token }: Held,
  more: Pick<Request, "body" | "signal"> & { readonly timeoutMs?: number },
): Promise<ReceivedResponse> {
  const headers = more.body === undefined ? {} : { "content-type": "application/json" };
  return transport.send({ method: "PUT", path: `${path}/${token}`, headers, repeatable: "same-effect", ...more });
}

const lost = ({ kind, name }: Held, why: string, cause?: unknown): SynodError =>
  new SynodError("lock-lost", `the ${kind} ${name} is lost: ${why}`, { cause });
