/**
 * `synod.once`: one caller computes a result, and all others get it (SPEC G20, G21). The result is a key with a lease, so
 * Synod's clock decides how long it is fresh. The caller that holds the lock `KEY:once` runs the work, and stores the
 * result with a fenced write. The others wait for that lock and watch the key, so they all get the result together.
 */
import { utf8Length } from "../support/bytes.ts";
import { requestLimits } from "../support/limits/requests.ts";
import { callUser } from "./call-site.ts";
import { SynodError } from "./error.ts";
import { jsonOf } from "./json.ts";
import type { Store } from "./keys/store.ts";
import type { Entry } from "./keys/value.ts";
import { limited, onEnd, withResolvers } from "./limited.ts";
import type { Lock } from "./locks/held-lock.ts";
import { takeLock } from "./locks/wait-list.ts";
import { callRules, checkArgument, is, knownOptions, ttlRule, type CallOptions, type Rule } from "./options.ts";
import { isInWorker } from "./transport/runtime.ts";
import type { Transport } from "./transport/transport.ts";

export interface OnceOptions extends CallOptions {
  /** Seconds for which the result stays fresh after it was stored. A whole number from 1. */
  readonly ttl: number;
  /** Seconds until another caller takes over from one that has died. The work itself may take longer. Default: 15. */
  readonly lockTtl?: number | undefined;
}

/** Computes the result of `once`. `signal` aborts when the result can no longer be stored, or the caller gives up. */
export type OnceWork<Result> = (signal: AbortSignal) => Promise<Result> | Result;

/** A lock's name has at most 512 bytes, and the lock of a key adds five. */
const keyRule: Rule = [
  "a string of 1 to 507 bytes",
  (value) => typeof value === "string" && value !== "" && utf8Length(value) <= 507,
];
const onceRules = { ...callRules, ttl: ttlRule, lockTtl: ttlRule };

export class Once {
  readonly #transport: Transport;
  readonly #store: Store;
  /** For each key, the end of this client's call that waits for the lock or holds it. Empty in a Worker (G14). */
  readonly #calls = new Map<string, Promise<void>>();

  constructor(transport: Transport, store: Store) {
    this.#transport = transport;
    this.#store = store;
  }

  async call<Result>(key: string, given: OnceOptions, work: OnceWork<Result>): Promise<Result> {
    checkArgument("once: the key", key, keyRule);
    const options = knownOptions("once", given, onceRules, "ttl");
    checkArgument("once: the work", work, is.function);
    const { signal } = options;
    for (;;) {
      const stored = await this.#store.get(key, { signal });
      if (stored !== null) return resultIn(stored) as Result;
      const earlier = this.#calls.get(key);
      if (earlier === undefined) break;
      // Only one call of this client joins the wait list, so that a thousand calls need no thousand connections.
      await this.#until(signal, async () => earlier);
    }
    const { promise, resolve } = withResolvers<void>();
    if (!isInWorker()) this.#calls.set(key, promise);
    try {
      return (await this.#refresh(key, options, work)) as Result;
    } finally {
      this.#calls.delete(key);
      resolve();
    }
  }

  async #refresh(key: string, options: OnceOptions, work: OnceWork<unknown>): Promise<unknown> {
    const { ttl, signal } = options;
    const lock = await this.#lockOrResult(key, options);
    if (!("token" in lock)) return resultIn(lock);
    try {
      // The previous holder may have stored its result after this call's first read.
      const stored = await this.#store.get(key, { signal });
      if (stored !== null) return resultIn(stored);
      // The work gets the lock's signal. If the caller gives up, the release below aborts that signal.
      const run = async (): Promise<unknown> =>
        this.#until(lock.signal, async () => callUser(async () => work(lock.signal)));
      const text = textOf(key, await this.#until(signal, run));
      await lock.put(key, text, { ttl, signal });
      // This caller gets the same value as the others, such as a string in the place of a `Date`.
      return text === "" ? undefined : JSON.parse(text);
    } finally {
      await lock.release();
    }
  }

  /** Waits until this call holds the lock, or another one has stored the result. */
  async #lockOrResult(key: string, { lockTtl, signal }: OnceOptions): Promise<Lock | Entry> {
    signal?.throwIfAborted();
    const waiting = new AbortController();
    const stopListening = onEnd(this.#transport.lifetime, signal, (reason) => waiting.abort(reason));
    let stored: Entry | undefined;
    const watch = async (): Promise<void> => {
      for await (const change of this.#store.watch({ key }, { initial: true, relist: true, signal: waiting.signal })) {
        if (change.type !== "put") continue;
        stored = change.entry;
        return waiting.abort();
      }
    };
    // If the watch fails, the call still finds the result when it gets the lock.
    watch().catch(() => undefined);
    try {
      const options = { ttl: lockTtl, wait: Infinity, signal: waiting.signal };
      return await takeLock(this.#transport, `${key}:once`, options, true);
    } catch (error) {
      if (stored === undefined) throw error;
      return stored;
    } finally {
      stopListening();
      waiting.abort();
    }
  }

  /** Runs `task` until it ends, the signal aborts or the client is closed. */
  async #until<Result>(
    signal: AbortSignal | undefined,
    task: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    return limited({ lifetime: this.#transport.lifetime, signal, ms: Infinity, late: () => undefined }, task);
  }
}

/** An empty value stands for `undefined`, which JSON lacks. */
const resultIn = (entry: Entry): unknown => (entry.bytes.length === 0 ? undefined : entry.json());

/** @throws {SynodError} `invalid-value` */
function textOf(key: string, result: unknown): string {
  const refused = (why: string, cause?: unknown): SynodError =>
    new SynodError("invalid-value", `once: the result for ${key} ${why}`, { outcome: "not-applied", cause });
  let text: string | undefined;
  try {
    text = result === undefined ? "" : (jsonOf(result) as string | undefined);
  } catch (cause) {
    throw refused(`is not JSON: ${(cause as Error).message}`, cause);
  }
  if (text === undefined) throw refused(`is not JSON: it is a ${typeof result}`);
  const bytes = utf8Length(text);
  if (bytes <= requestLimits.valueBytes) return text;
  throw refused(`has ${bytes} bytes as JSON, and a value may have ${requestLimits.valueBytes}`);
}
