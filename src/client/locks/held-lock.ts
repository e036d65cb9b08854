/** A held lock or leadership. Its writes carry the fencing token (SPEC K1), as no signal can stop a write in flight. */
import { setOrigin, traceMethods, withData } from "../errors/call-site.ts";
import { asyncDispose } from "../lifetime/dispose.ts";
import type { Unchecked } from "../jobs/typed-queues.ts";
import { JobsClient } from "../jobs/jobs-client.ts";
import { valueFields, type Bytes } from "../keys/encoding.ts";
import { callRules, knownOptions, markAsHolder, type CallOptions } from "../arguments/options.ts";
import { countArguments } from "../arguments/surplus.ts";
import { jsonBody } from "../transport/request.ts";
import type { Transport } from "../transport/transport.ts";
import type { Hold } from "./hold.ts";

export type Kind = "lock" | "election";

/** @internal */
export interface Held {
  readonly kind: Kind;
  readonly name: string;
  readonly token: number;
  readonly hold: Hold;
}

class HeldLock<Jobs> extends JobsClient<Jobs> {
  static {
    markAsHolder(this.prototype);
    countArguments("lock", this.prototype, { release: 0 });
  }

  /** The name of the lock or the election. */
  readonly name: string;
  /**
   * The fencing token, a number that is higher for each new holder. Send it with your writes to another system, such as
   * a database. That system can then recognise a former holder by its lower token, and refuse the write.
   */
  readonly token: number;
  readonly #hold: Hold;

  /** @internal */
  constructor(transport: Transport, { kind, name, token, hold }: Held) {
    super(transport, { headers: { [`if-${kind}`]: `${encodeURIComponent(name)};${token}` }, onError: hold.onError });
    this.name = name;
    this.token = token;
    this.#hold = hold;
    setOrigin(this, `${kind === "lock" ? "lock" : "stand"}(${JSON.stringify(name)})`);
  }

  /**
   * Aborts when the lock is lost or released. Pass the signal to all work that needs the lock. The code of its `reason`
   * is `lock-lost` after a loss, and `closed` after you have released the lock or closed the client.
   */
  get signal(): AbortSignal {
    return this.#hold.signal;
  }

  /**
   * The time at which `signal` will abort if no further renewal succeeds. Each renewal moves this time forward. You can
   * compare it with `Date.now()`.
   */
  get deadline(): number {
    return this.#hold.deadline;
  }

  /**
   * Releases the lock or the leadership. The call never rejects.
   * @returns True if this client was still the holder, and Synod has confirmed the release. False if the lock was
   * already lost, or if Synod has not responded within 2 s. The library then keeps trying in the background for the
   * client's `timeout`. If that fails too, it prints a warning, and the lock expires when its `ttl` has passed.
   */
  async release(): Promise<boolean> {
    return this.#hold.release();
  }

  /** Calls `release` at the end of an `await using` block. */
  async [asyncDispose](): Promise<void> {
    await this.release();
  }
}

/**
 * A lock that this client holds. The object also has the client's methods for keys, jobs, queues, schedules and
 * workflows, such as `lock.put` and `lock.enqueue`. Use them for writes that must happen only while you hold the lock.
 * Once the lock is lost, Synod refuses these writes with `lock-lost`.
 */
export class Lock<Jobs = Unchecked> extends HeldLock<Jobs> {}

/**
 * The result of `stand`, which represents this client's leadership in an election. A seat has all members of a `Lock`,
 * such as `signal`, `release` and `put`.
 */
export class Seat<Jobs = Unchecked> extends HeldLock<Jobs> {
  static {
    traceMethods(this.prototype, { proclaim: withData(2) });
  }

  readonly #hold: Hold;
  readonly #timeoutMs: number;

  /** @internal */
  constructor(transport: Transport, held: Held) {
    super(transport, held);
    this.#hold = held.hold;
    this.#timeoutMs = transport.timeoutMs;
  }

  /**
   * Replaces the value that this leader publishes to other clients.
   * @throws {SynodError} `lock-lost` if this client is no longer the leader.
   */
  async proclaim(value: Bytes, given?: CallOptions): Promise<void> {
    const options = knownOptions("proclaim", given, callRules);
    await this.#hold.renew({
      ...jsonBody(valueFields(value)),
      repeatable: "once",
      // The timeout is the client's, and tells nothing about the leadership's expiry.
      isRenewal: false,
      timeoutMs: this.#timeoutMs,
      signal: options.signal,
    });
  }
}
