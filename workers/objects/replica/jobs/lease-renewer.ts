/** Renews the leases of a replica's attempts, all in one command, and aborts each attempt that has lost its lease. */
import { recordKey } from "../../../../src/store/jobs/storage/keys.ts";
import { limits } from "../../../../src/support/limits.ts";
import { writeToLog, type PushPlatform } from "./push-platform.ts";
import type { PushStop } from "./push-stop.ts";
import type { Attempt } from "./sent-attempts.ts";

export class LeaseRenewer {
  readonly #platform: PushPlatform;
  readonly #attempts = new Map<Attempt, PushStop>();
  #timer: { readonly everyMs: number; readonly cancel: () => void } | null = null;
  #periodicRenewal: Promise<void> | undefined;

  constructor(platform: PushPlatform) {
    this.#platform = platform;
  }

  get attempts(): Iterable<Attempt> {
    return this.#attempts.keys();
  }

  /** The latest renewal that the timer has sent. It is pending until the log has answered. */
  get periodicRenewal(): Promise<void> | undefined {
    return this.#periodicRenewal;
  }

  add(attempt: Attempt, stop: PushStop): void {
    this.#attempts.set(attempt, stop);
  }

  remove(attempt: Attempt): void {
    this.#attempts.delete(attempt);
    if (this.#attempts.size === 0) this.#cancelTimer();
  }

  /** Makes the renewals frequent enough for a lease of this length. The shortest lease sets the interval for all. */
  scheduleFor(leaseMs: number): void {
    const everyMs = Math.min(leaseMs / 3, limits.jobs.pushBeatMs);
    if (this.#attempts.size === 0 || everyMs >= (this.#timer?.everyMs ?? Infinity)) return;

    // The slower timer may have been nearly due, so the leases are renewed now.
    if (this.#timer !== null) this.#platform.afterwards(this.#renew());
    this.#cancelTimer();

    const cancel = this.#platform.after(everyMs, () => {
      this.#timer = null;
      this.scheduleFor(leaseMs);
      this.#periodicRenewal = this.#renew();
      this.#platform.afterwards(this.#periodicRenewal);
    });
    this.#timer = { everyMs, cancel };
  }

  #cancelTimer(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  async #renew(): Promise<void> {
    // This replica no longer serves the namespace. Its leases will expire, and another replica retries the jobs.
    if (this.#platform.hasLeft()) for (const stop of this.#attempts.values()) stop.abort();

    // A command may name each job only once. Of two attempts at one job, only the newer one is renewed.
    const all = [...this.#attempts];
    const newest = [...new Map(all.map(([attempt]) => [recordKey(attempt.queue, attempt.job), attempt])).values()];

    const update = { type: "beat", progress: null, checkpoint: null } as const;
    const sentAt = this.#platform.now();
    const reports = newest.map((attempt) => ({ ...attempt, update }));
    const answer = await writeToLog(this.#platform, { type: "report", reports }, 1);
    // Without an answer, each `PushStop` aborts its attempt before the lease can expire.
    if (answer?.type !== "reported") return;

    const renewed = new Set(newest.filter((_, index) => answer.reports[index] === "ok"));
    for (const [attempt, stop] of all) {
      if (!renewed.has(attempt)) stop.abort();
      else if (this.#attempts.has(attempt)) stop.renewed(sentAt);
    }
  }
}
