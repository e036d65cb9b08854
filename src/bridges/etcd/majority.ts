/**
 * Tracks whether a majority of Synod's regions responds, for etcd calls with the metadata `hasleader`, which must fail
 * without a majority. Successful calls prove a majority. In their absence the bridge asks Synod, but only while a
 * stream with `hasleader` is open or calls with `hasleader` fail. Upholds I6.
 */
import { etcdLimits } from "./limits.ts";

/** Resolves to false if Synod is unreachable or has no majority. */
export type Check = (token: string | undefined, timeoutMs: number) => Promise<boolean>;

interface Dependent {
  readonly token: string | undefined;
  readonly onLost: () => void;
}

export class Majority {
  readonly #check: Check;
  readonly #streams = new Set<Dependent>();
  /** The token of the last failed or refused call. Its client will call again, so the checks go on until `until`. */
  #doubter: { readonly token: string | undefined; readonly until: number } | null = null;
  #confirmedAt = performance.now();
  #failingSince: number | null = null;
  #isLost = false;
  #isChecking = false;
  #isStopped = false;

  constructor(check: Check) {
    this.#check = check;
  }

  /** Records that a call that needs a majority has succeeded. */
  confirm(): void {
    this.#confirmedAt = performance.now();
    this.#failingSince = null;
    this.#doubter = null;
    this.#isLost = false;
  }

  /** Records that a call with `hasleader` failed, and starts checking for a majority. */
  doubt(token: string | undefined): void {
    this.#doubter = { token, until: performance.now() + etcdLimits.majorityLostMs };
    void this.#keepChecking();
  }

  /** True if a new call with `hasleader` must be refused. */
  refuses(token: string | undefined): boolean {
    if (this.#isLost) this.doubt(token);
    return this.#isLost;
  }

  /** Calls `onLost` when the majority is lost. @returns a function that unsubscribes. */
  follow(token: string | undefined, onLost: () => void): () => void {
    const stream = { token, onLost };
    this.#streams.add(stream);
    void this.#keepChecking();
    return () => void this.#streams.delete(stream);
  }

  /** Ends the checks for good. */
  stop(): void {
    this.#isStopped = true;
  }

  async #keepChecking(): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    for (;;) {
      const isFailing = this.#failingSince !== null || this.#doubter !== null;
      const dueMs = this.#confirmedAt + etcdLimits.majorityCheckMs - performance.now();
      await new Promise((resolve) => setTimeout(resolve, Math.max(etcdLimits.retryMs, isFailing ? 0 : dueMs)).unref());
      const [oldest] = this.#streams;
      if (this.#doubter !== null && this.#doubter.until < performance.now()) this.#doubter = null;
      const asking = oldest ?? this.#doubter;
      if (asking === null || this.#isStopped) break;
      if (isFailing || performance.now() - this.#confirmedAt >= etcdLimits.majorityCheckMs)
        await this.#ask(asking.token);
    }
    // The checks stop here, so the state becomes unknown. The next call is therefore passed to Synod and not refused.
    this.#failingSince = null;
    this.#isLost = false;
    this.#isChecking = false;
  }

  async #ask(token: string | undefined): Promise<void> {
    const askedAt = performance.now();
    if (await this.#check(token, etcdLimits.majorityCheckMs)) return this.confirm();
    if (this.#confirmedAt > askedAt) return;
    this.#failingSince ??= askedAt;
    if (performance.now() - this.#failingSince < etcdLimits.majorityLostMs) return;
    if (this.#streams.size > 0) this.doubt(token);
    this.#isLost = true;
    for (const { onLost } of this.#streams) onLost();
  }
}
