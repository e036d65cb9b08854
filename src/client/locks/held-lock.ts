/** A held lock or leadership. Its writes carry the fencing token (SPEC K1), as no signal can stop a write in flight. */
import { setOrigin, traceMethods } from "../call-site.ts";
import { asyncDispose } from "../dispose.ts";
import type { Unchecked } from "../jobs/typed-queues.ts";
import { JobsClient } from "../jobs/jobs-client.ts";
import { valueFields, type Bytes } from "../keys/value.ts";
import { callRules, knownOptions, type CallOptions } from "../options.ts";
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
  readonly name: string;
  /** The fencing token. It grows from one holder to the next, so other systems can refuse writes with a lower one. */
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

  /** Aborts when the lock is lost or released. Pass it to all work that needs the lock. */
  get signal(): AbortSignal {
    return this.#hold.signal;
  }

  /** When `signal` aborts at the latest unless a renewal succeeds, in ms since 1970 by this machine's clock. */
  get deadline(): number {
    return this.#hold.deadline;
  }

  /** Releases the lock. Never rejects. @returns whether Synod confirmed that the lock was still held. */
  async release(): Promise<boolean> {
    return this.#hold.release();
  }

  async [asyncDispose](): Promise<void> {
    await this.release();
  }
}

/** A lock that this client holds. */
export class Lock<Jobs = Unchecked> extends HeldLock<Jobs> {}

/** A leadership of this client. */
export class Seat<Jobs = Unchecked> extends HeldLock<Jobs> {
  static {
    traceMethods(this.prototype);
  }

  readonly #hold: Hold;
  readonly #timeoutMs: number;

  /** @internal */
  constructor(transport: Transport, held: Held) {
    super(transport, held);
    this.#hold = held.hold;
    this.#timeoutMs = transport.timeoutMs;
  }

  /** Replaces the value that other clients read as the leader's. @throws {SynodError} `lock-lost` */
  async proclaim(value: Bytes, given: CallOptions = {}): Promise<void> {
    const options = knownOptions("proclaim", given, callRules);
    const timeoutMs = this.#timeoutMs;
    await this.#hold.renew({ ...jsonBody(valueFields(value)), repeatable: "once", timeoutMs, signal: options.signal });
  }
}
