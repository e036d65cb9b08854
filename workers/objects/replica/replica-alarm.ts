/**
 * The one durable alarm of a replica, for everything that is due at a time, such as leases and jobs. The platform may
 * run it a minute late, and gives it up after six failed retries. So a failed alarm sets the next alarm, and any event
 * replaces an overdue alarm. Upholds E6.
 */
import { limits } from "../../../src/support/limits.ts";

export interface AlarmPlatform {
  /** This machine's clock in ms. */
  now(): number;
  /** Sets the durable alarm, in place of any other. @param failed is called if that fails. */
  setAlarm(at: number, failed: () => void): void;
}

/** The last time that the alarm failed or did not fire, for `/status`. */
export interface AlarmProblem {
  readonly kind: "failed" | "lost";
  readonly agoMs: number;
}

export class ReplicaAlarm {
  readonly #platform: AlarmPlatform;
  /** When the alarm is due. Null if this instance of the object has set no alarm that is still to come. */
  #dueAt: number | null = null;
  /** When the first alarm was due that had to be set again because it did not fire. */
  #overdueSince: number | null = null;
  #problem: { readonly kind: AlarmProblem["kind"]; readonly at: number } | null = null;
  #last: { readonly lateMs: number; readonly at: number } | null = null;

  constructor(platform: AlarmPlatform) {
    this.#platform = platform;
  }

  /** Whether `set` would write an alarm for this time. */
  isSooner(at: number | null): at is number {
    return at !== null && (this.#dueAt === null || this.#dueAt > at);
  }

  /** Sets the alarm, but never to a later time, as each change writes a row. An early alarm sets the next one. */
  set(at: number | null): void {
    if (this.isSooner(at)) this.#write(at);
  }

  /** Sets an overdue alarm again. The tolerated delay doubles each time, because the new alarm may be late too. */
  replaceIfOverdue(): void {
    if (this.#dueAt === null) return;
    const now = this.#platform.now();
    const firstDueAt = this.#overdueSince ?? this.#dueAt;
    const waitMs = Math.min(Math.max(limits.store.alarmOverdueMs, this.#dueAt - firstDueAt), limits.store.alarmLostMs);
    if (now <= this.#dueAt + waitMs) return;

    this.#overdueSince = firstDueAt;
    if (now > firstDueAt + limits.store.alarmLostMs) this.note("lost");
    this.#write(now);
  }

  /** Called when the alarm fires. Records how late it was, and that no alarm is pending now. */
  rang(): void {
    const now = this.#platform.now();
    const firstDueAt = this.#overdueSince ?? this.#dueAt;
    if (firstDueAt !== null) this.#last = { lateMs: Math.max(0, now - firstDueAt), at: now };
    this.#dueAt = null;
    this.#overdueSince = null;
  }

  /** Sets a new alarm after the alarm's handler has failed, so that nothing depends on the platform's retries. */
  failed(): void {
    this.note("failed");
    this.#write(this.#platform.now() + limits.store.alarmRetryMs);
  }

  note(kind: AlarmProblem["kind"]): void {
    this.#problem = { kind, at: this.#platform.now() };
  }

  /** How late the last alarm fired, and how long ago, for `/status`. */
  get last(): { readonly lateMs: number; readonly agoMs: number } | null {
    return this.#last === null ? null : { lateMs: this.#last.lateMs, agoMs: this.#platform.now() - this.#last.at };
  }

  get problem(): AlarmProblem | null {
    if (this.#problem === null) return null;
    const agoMs = Math.max(0, this.#platform.now() - this.#problem.at);
    return agoMs > limits.store.alarmWarningMs ? null : { kind: this.#problem.kind, agoMs };
  }

  #write(at: number): void {
    this.#dueAt = at;
    this.#platform.setAlarm(at, () => {
      // The alarm was not set. The replica's next event tries again.
      this.#dueAt = null;
    });
  }
}
