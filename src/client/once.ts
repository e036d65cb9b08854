/**
 * `synod.once`: one caller computes a result, and all others get it (SPEC G20, G21). The caller that holds the lock
 * `KEY:once` runs the work, and stores the result with a fenced write. The others wait for that lock and watch the key, so
 * they all get the result together.
 *
 * The key's lease deletes the result, but an outage can extend a lease (E4). So the value also states until when it is
 * fresh. The lock's holder compares its clock with Synod's, so that a wrong clock does not make the work run again.
 */
import { utf8Length } from "../support/bytes.ts";
import { requestLimits } from "../support/limits/requests.ts";
import { callUser } from "./call-site.ts";
import { SynodError } from "./error.ts";
import { CorrectedClock } from "./interval.ts";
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
  /**
   * How long callers get the stored result after `work` has finished, in whole seconds. The first call after that time
   * runs `work` again.
   */
  readonly ttl: number;
  /**
   * If the caller that runs `work` crashes, another caller takes over after this many whole seconds. This option does
   * not limit how long `work` may run. Default: 15.
   */
  readonly lockTtl?: number | undefined;
}

/**
 * The function that computes the result of `once`. Stop the work when the function's `signal` aborts, because the
 * result can then no longer be stored. That happens if you abort the call, or if the call loses its lock, for example
 * during an outage.
 */
export type OnceWork<Result> = (signal: AbortSignal) => Promise<Result> | Result;

/** A lock's name has at most 512 bytes, and the lock of a key adds five. */
const keyRule: Rule = [
  "a string of 1 to 507 bytes",
  (value) => typeof value === "string" && value !== "" && utf8Length(value) <= 507,
];
const onceRules = { ...callRules, ttl: ttlRule, lockTtl: ttlRule };

/** The value of the key. */
interface Stored {
  /** In ms since 1970. */
  readonly freshUntil: number;
  readonly result?: unknown;
}

export class Once {
  readonly #transport: Transport;
  readonly #store: Store;
  /** For each key, the end of this client's call that waits for the lock or holds it. Empty in a Worker (G14). */
  readonly #calls = new Map<string, Promise<void>>();
  readonly #clock: CorrectedClock;

  constructor(transport: Transport, store: Store) {
    this.#transport = transport;
    this.#store = store;
    this.#clock = new CorrectedClock(transport);
  }

  async call<Result>(key: string, given: OnceOptions, work: OnceWork<Result>): Promise<Result> {
    checkArgument("once: the key", key, keyRule);
    const options = knownOptions("once", given, onceRules, "ttl");
    checkArgument("once: the work", work, is.function);
    const { signal } = options;
    for (;;) {
      const fresh = freshIn(await this.#store.get(key, { signal }), this.#clock.latest());
      if (fresh !== null) return fresh.result as Result;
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
    if ("freshUntil" in lock) return lock.result;
    try {
      await this.#clock.check(signal);
      // The previous holder may have stored its result after this call's first read.
      const stored = freshIn(await this.#store.get(key, { signal }), this.#clock.now());
      if (stored !== null) return stored.result;
      // The work gets the lock's signal. If the caller gives up, the release below aborts that signal.
      const run = async (): Promise<unknown> =>
        this.#until(lock.signal, async () => callUser(async () => work(lock.signal)));
      const result = await this.#until(signal, run);
      const ended = performance.now();
      // The ttl counts from the end of the work, so a slow check may use only half of it.
      const halfTtl = { lifetime: this.#transport.lifetime, signal, ms: (ttl * 1000) / 2, late: () => undefined };
      await limited(halfTtl, async (own) => this.#clock.check(own)).catch(() => undefined);
      const ageMs = Math.round(performance.now() - ended);
      const text = textOf(key, { freshUntil: this.#clock.now() - ageMs + ttl * 1000, result });
      await lock.put(key, text, { ttl, signal });
      // This caller gets the same value as the others, such as a string in the place of a `Date`.
      return (JSON.parse(text) as Stored).result;
    } finally {
      await lock.release();
    }
  }

  /** Waits until this call holds the lock, or another one has stored a fresh result. */
  async #lockOrResult(key: string, { lockTtl, signal }: OnceOptions): Promise<Lock | Stored> {
    signal?.throwIfAborted();
    const waiting = new AbortController();
    const stopListening = onEnd(this.#transport.lifetime, signal, (reason) => waiting.abort(reason));
    let stored = null as Stored | null;
    const watch = async (): Promise<void> => {
      for await (const change of this.#store.watch({ key }, { initial: true, relist: true, signal: waiting.signal })) {
        stored = freshIn(change.type === "put" ? change.entry : null, this.#clock.latest());
        if (stored !== null) return waiting.abort();
      }
    };
    // If the watch fails, the call still finds the result when it gets the lock.
    watch().catch(() => undefined);
    try {
      const options = { ttl: lockTtl, wait: Infinity, signal: waiting.signal };
      return await takeLock(this.#transport, `${key}:once`, options, true);
    } catch (error) {
      if (stored === null) throw error;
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

/**
 * @param now a caller without the lock passes the latest possible time. If that time is too late, the caller only takes
 * the lock, corrects its clock and reads again.
 * @returns the entry's value if it is fresh.
 */
function freshIn(entry: Entry | null, now: number): Stored | null {
  const stored = entry === null ? null : storedIn(entry);
  return stored !== null && now < stored.freshUntil ? stored : null;
}

/** @throws {SynodError} `invalid-value` */
function storedIn(entry: Entry): Stored {
  try {
    const stored = entry.json<Stored>();
    if (typeof stored.freshUntil === "number") return stored;
  } catch {
    // The error below has the remedy for a value that is not JSON, too.
  }
  const message = `once: the key ${entry.key} has a value that once has not stored. Delete it, or use another key`;
  throw new SynodError("invalid-value", message, { outcome: "not-applied" });
}

/** @returns the JSON of `stored`. @throws {SynodError} `invalid-value` */
function textOf(key: string, stored: Stored): string {
  const refused = (why: string, cause?: unknown): SynodError =>
    new SynodError("invalid-value", `once: the result for ${key} ${why}`, { outcome: "not-applied", cause });
  const type = typeof stored.result;
  if (type === "function" || type === "symbol") throw refused(`is not JSON: it is a ${type}`);
  let text: string;
  try {
    text = jsonOf(stored);
  } catch (cause) {
    throw refused(`is not JSON: ${(cause as Error).message}`, cause);
  }
  const bytes = utf8Length(text);
  if (bytes <= requestLimits.valueBytes) return text;
  throw refused(`needs ${bytes} bytes as JSON, and a value may have ${requestLimits.valueBytes}`);
}
