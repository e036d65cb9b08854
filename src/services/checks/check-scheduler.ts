/**
 * Scheduler of a Checker, the Durable Object that runs a region's health checks: decides when to read the list of
 * checks, which checks to run, and which results to report. Each check waits, runs and reports in turn. The scheduler
 * removes nothing: it reports failed runs, and a command in the replicated log decides whether an instance is removed
 * (SPEC S7). `workers/objects/checker/checker-executor.ts` passes events in and carries out the outcome. Never reads a clock.
 * The object may lose its memory between two alarms, so `StoredProgress` holds what must survive that.
 */
import {
  afterFailedRun,
  afterVerdict,
  applyResult,
  type CheckFailure,
  type Stored,
} from "../../support/checks/check-progress.ts";
import { limits } from "../../support/limits.ts";
import { nextPause } from "../../support/timing/back-off.ts";
import { needsChecker } from "../health.ts";
import type { CheckState, LocatedCheck } from "../model.ts";
import { Backlog } from "./backlog.ts";
import { isActive, isFailure, isTimeout } from "./check-results.ts";
import { deregisterAfterMs, hashOf, intervalOf, nextRunAfter } from "./check-times.ts";
import { Connections, type Contender, type Run, type Shared } from "./connections.ts";

/**
 * A check's count of results in a row that contradict its status (`streak`), and how long it has been failing. Stored
 * only for a check whose status is about to change, or whose instance may be removed.
 */
export interface StoredProgress {
  readonly streak: number;
  readonly failure?: CheckFailure;
}

export interface ScheduledCheck extends Contender {
  /** The key of the check among all checks of the region. */
  readonly name: string;
  /** The hash of the name, kept because every step needs it for all checks. */
  readonly hash: number;
  /** True while the check runs, or its result is being reported. */
  isBusy: boolean;
  /** How long after its due time the check's last run began, in ms. */
  lateMs: number;
  streak: number;
  failure: CheckFailure | null;
  /** The revision of the last state written. A list of checks from an earlier revision does not contain that state. */
  writtenRevision: number;
  writtenAt: number;
}

export type CheckRun = Run<ScheduledCheck>;

export interface RunReport {
  readonly entry: ScheduledCheck;
  /** The state to write. Null: the stored one stays. */
  readonly state: CheckState | null;
  /** The failure so far, if the run has failed and may lead to the instance's removal. The first has revision 0. */
  readonly failure: Omit<CheckFailure, "at"> | null;
}

export type SchedulerEvent =
  /** A check is about to be registered. The Checker must find it, although it is not stored yet. */
  | { readonly type: "arm" }
  | { readonly type: "wake" }
  /** All checks of the region, as they were stored at `revision`. */
  | { readonly type: "listed"; readonly checks: readonly LocatedCheck[]; readonly revision: number }
  | { readonly type: "unchanged" | "list-failed" }
  /** The run has lasted for `limits.services.checkSlowMs`. */
  | { readonly type: "slow"; readonly run: CheckRun }
  /** A run has ended. `state` is null if the run says nothing about its target. */
  | { readonly type: "ran"; readonly run: CheckRun; readonly state: CheckState | null }
  /** A report has ended. `stored` is null if the report may not have been applied. */
  | { readonly type: "reported"; readonly report: RunReport; readonly stored: Stored | null };

/** The effects of one step. The Checker executes them in the order of the fields. */
export interface SchedulerOutcome {
  /** Progress to store, by name; null deletes it. Must be durable before anything else is done. */
  readonly keep: ReadonlyMap<string, StoredProgress | null>;
  /** Until when to look for a check that is about to be registered. Null: unchanged. 0: no such check is expected. */
  readonly armedUntil: number | null;
  readonly cancel: readonly CheckRun[];
  readonly run: readonly CheckRun[];
  readonly report: readonly RunReport[];
  /** Asks for the list of checks. The answer is `listed`, `unchanged` or `list-failed`. */
  readonly list: "local" | "linearizable" | null;
  /** When to set the alarm. Null: no check is left, and the object deletes its rows. */
  readonly wakeAt: number | null;
}

/** Timers may ring this much early. */
const slackMs = 50;

export const nameOfCheck = ({ node, service, instance, view }: LocatedCheck): string =>
  [node.toLowerCase(), service ?? "", instance ?? "", view.definition.check].join("\0");

export class CheckScheduler {
  readonly connections: Connections<ScheduledCheck>;
  /** Null until the first list arrives. */
  #entries: Map<string, ScheduledCheck> | null = null;
  readonly #kept: Map<string, StoredProgress>;
  #armedUntil: number;
  /** The time of the alarm that started the object. Runs that were due then, or one tick earlier, are still to be made. */
  readonly #since: number;
  #now = -Infinity;
  #listing: SchedulerOutcome["list"] = null;
  /** When the next list is due. */
  #listAt = Infinity;
  #listedAt = -Infinity;
  #listedRevision = 0;
  #listDelayMs: number = limits.services.checkLookMs;
  /** True after an empty linearizable list that was read when no new check was expected (see `arm`). */
  #isDone = false;
  #backlog: Backlog<ScheduledCheck> | null = null;
  /** When the next check is due. A step that takes its checks from the backlog keeps this time. */
  #nextRunAt: number | null = null;
  // These two fields collect the effects of the current step.
  #keep = new Map<string, StoredProgress | null>();
  #report: RunReport[] = [];

  /** @param requests how many requests to targets one alarm may make. */
  constructor(kept: ReadonlyMap<string, StoredProgress>, armedUntil: number, since: number, requests: number) {
    this.connections = new Connections(requests);
    this.#kept = new Map(kept);
    this.#armedUntil = armedUntil;
    this.#since = since;
  }

  /** Whether the Checker expects a check that is about to be registered (see the event `arm`). */
  get isArmed(): boolean {
    return this.#armedUntil > 0;
  }

  /** The numbers of all checks and of slow ones, and the greatest delay of a run. Null until the first list arrives. */
  status(now: number): Readonly<Record<"checks" | "slow" | "lateMs", number>> | null {
    if (this.#entries === null) return null;
    const entries = [...this.#entries.values()];
    const lateMs = entries.reduce((most, one) => Math.max(most, one.lateMs, now - one.nextAt), 0);
    const slow = entries.filter((one) => one.isSlow).length;
    return { checks: entries.length, slow, lateMs };
  }

  step(event: SchedulerEvent, now: number): SchedulerOutcome {
    const [armedUntil, listing] = [this.#armedUntil, this.#listing];
    this.#keep = new Map();
    this.#report = [];
    this.#setTime(now);
    this.#handle(event, now);
    const { cancel, run, renewAt } = this.#runDue(now);
    return {
      keep: this.#keep,
      armedUntil: this.#armedUntil === armedUntil ? null : this.#armedUntil,
      cancel,
      run,
      report: this.#report,
      list: listing === null ? this.#listing : null,
      wakeAt: this.#isDone ? null : Math.min(renewAt, this.#wakeAt(now)),
    };
  }

  /** Records the time. If the clock was set back, nobody knows how much time has passed, so everything is due. */
  #setTime(now: number): void {
    this.#armedUntil = Math.min(this.#armedUntil, now + 2 * limits.services.checkArmMs);
    if (now < this.#now - limits.services.checkTickMs) {
      [this.#listAt, this.#backlog] = [now, null];
      for (const entry of this.#entries?.values() ?? []) entry.nextAt = now;
    }
    this.#now = now;
  }

  #handle(event: SchedulerEvent, now: number): void {
    switch (event.type) {
      case "arm":
        return this.#arm(now);
      case "wake":
        this.connections.renew();
        return this.#requestList(now);
      case "listed":
        return this.#listReceived(this.#adopt(event.checks, event.revision, now), now);
      case "unchanged":
        return this.#listReceived(false, now);
      case "list-failed":
        [this.#listing, this.#listedAt, this.#listAt] = [null, now, now + limits.services.checkAgainMs];
        return;
      case "slow":
        return void (event.run.isSlow = true);
      case "ran":
        return this.#ran(event.run, event.state, now);
      case "reported":
        return this.#reported(event.report, event.stored, now);
    }
  }

  // --- the list of checks ---

  #arm(now: number): void {
    if (this.#armedUntil < now) this.#listDelayMs = limits.services.checkLookMs;
    // `armedUntil` moves twice as far ahead as needed, so that a series of registrations rarely causes a write.
    if (this.#armedUntil < now + limits.services.checkArmMs) this.#armedUntil = now + 2 * limits.services.checkArmMs;
    this.#listAt = Math.min(this.#listAt, now + this.#listDelayMs);
  }

  #requestList(now: number): void {
    if (this.#listing !== null || (this.#listAt > now + slackMs && now - this.#listedAt < limits.services.checkAgainMs))
      return;
    const mayEnd = this.#armedUntil <= now && (this.isArmed || this.#entries?.size === 0);
    this.#listing = mayEnd ? "linearizable" : "local";
  }

  #listReceived(hasNewCheck: boolean, now: number): void {
    const isComplete = this.#listing === "linearizable" && this.#armedUntil <= now;
    const isEmpty = this.#entries?.size === 0;
    if (isComplete) [this.#armedUntil, this.#isDone] = [0, isEmpty];
    [this.#listing, this.#listedAt] = [null, now];
    this.#listDelayMs = nextPause(
      hasNewCheck ? 0 : this.#listDelayMs,
      limits.services.checkLookMs,
      limits.services.checkLookMostMs,
    );
    if (this.isArmed) this.#listAt = Math.min(now + this.#listDelayMs, this.#armedUntil);
    else this.#listAt = isEmpty ? now + limits.services.checkAgainMs : Infinity;
  }

  /** @returns whether the list contains a new check. */
  #adopt(checks: readonly LocatedCheck[], revision: number, now: number): boolean {
    const known = this.#entries;
    const entries = new Map<string, ScheduledCheck>();
    for (const ref of checks.filter(({ view }) => needsChecker(view.definition))) {
      const name = nameOfCheck(ref);
      const old = known?.get(name);
      const continues = old !== undefined && (revision < old.writtenRevision || isSameCheck(old, ref));
      const entry = continues ? old : this.#newEntry(name, ref, now);
      if (revision >= entry.writtenRevision) entry.ref = ref;
      entries.set(name, entry);
    }
    [this.#entries, this.#listedRevision, this.#backlog] = [entries, revision, null];
    for (const name of [...this.#kept.keys()]) this.#store(name);
    return [...entries].some(([name, entry]) => known?.get(name) !== entry);
  }

  #newEntry(name: string, ref: LocatedCheck, now: number): ScheduledCheck {
    const { definition, output } = ref.view;
    // The checks in the first list continue with the progress that was stored before the Checker restarted.
    const isFirst = this.#entries === null;
    const { streak = 0, failure = null } = (isFirst ? this.#kept.get(name) : undefined) ?? {};
    const hash = isActive(definition) ? hashOf(name) : 0;
    const hasRun = isFirst && isActive(definition) && (output !== "" || streak > 0);
    const dueAt = hasRun ? nextRunAfter(hash, intervalOf(ref), this.#since - limits.services.checkTickMs) : now;
    return {
      name,
      hash,
      ref,
      nextAt: Math.min(dueAt, deadlineOf(ref, failure)),
      isBusy: false,
      isSlow: isTimeout(definition, ref.view),
      lateMs: 0,
      streak,
      failure,
      writtenRevision: 0,
      writtenAt: -Infinity,
    };
  }

  // --- runs and their results ---

  readonly #isListed = (entry: ScheduledCheck): boolean => this.#entries?.get(entry.name) === entry;

  #findDue(now: number): readonly ScheduledCheck[] {
    const isDue = (one: ScheduledCheck): boolean => !one.isBusy && one.nextAt <= now + slackMs;
    const waiting = this.#backlog?.next(isDue, now) ?? null;
    if (waiting !== null) return waiting;

    const due = [...(this.#entries?.values() ?? [])].filter(isDue);
    [this.#backlog, this.#nextRunAt] = [Backlog.of(due, now), null];
    return due;
  }

  #runDue(now: number): Shared<ScheduledCheck> {
    const shared = this.connections.share(this.#findDue(now), this.#isListed, now);
    for (const entry of [...shared.run.map((one) => one.entry), ...shared.observe]) {
      entry.lateMs = Math.max(0, now - entry.nextAt);
      entry.nextAt = nextRunAfter(entry.hash, intervalOf(entry.ref), now + slackMs);
      entry.isBusy = true;
    }
    // Alias checks and checks set by a client ("plain") make no request. Their status in the list is their result.
    for (const entry of shared.observe) this.#conclude(entry, null, entry.ref.view.status === "critical", now);
    return shared;
  }

  #ran(run: CheckRun, state: CheckState | null, now: number): void {
    const { entry, definition } = run;
    this.connections.end(run, state);
    if (!this.#isListed(entry)) return;
    entry.isBusy = false;
    if (state === null) return void (entry.nextAt = Math.min(now, run.dueAt));
    const { status, output } = entry.ref.view;
    const judged = applyResult({ status, streak: entry.streak }, state.status, definition);
    // If the status changes, the old streak stays until the write succeeds, so that the next run changes it again.
    if (judged.status === status) entry.streak = judged.streak;
    if (judged.status !== state.status) return this.#store(entry.name);
    // If only the output has changed, only the first run of each minute writes it. This also holds after a restart.
    const minuteOf = (at: number): number => Math.floor(at / limits.services.checkOutputMs);
    const isOutputDue =
      now - entry.writtenAt >= limits.services.checkOutputMs && minuteOf(now) !== minuteOf(now - definition.intervalMs);
    const isNews = status !== state.status || output === "" || (isOutputDue && output !== state.output);
    return this.#conclude(entry, isNews ? state : null, isFailure(definition, state), now);
  }

  #conclude(entry: ScheduledCheck, state: CheckState | null, isCritical: boolean, now: number): void {
    const hasFailed = isCritical && deregisterAfterMs(entry.ref) !== null;
    // S7: a run that has not failed resets the time of failure, even if its result cannot be written.
    entry.failure = hasFailed && entry.failure ? afterFailedRun(entry.failure, now, countedMs(entry, now)) : null;
    const failure = hasFailed ? (entry.failure ?? { revision: 0, ms: 0 }) : null;
    entry.isBusy = hasFailed || state !== null;
    if (entry.isBusy) this.#report.push({ entry, state, failure });
    if (!hasFailed) this.#store(entry.name);
  }

  #reported({ entry, state }: RunReport, stored: Stored | null, now: number): void {
    if (!this.#isListed(entry)) return;
    entry.isBusy = false;
    entry.failure = stored?.verdict ? afterVerdict(entry.failure, stored.verdict, now) : null;
    const againAt = stored === null ? now + limits.services.checkAgainMs : deadlineOf(entry.ref, entry.failure);
    entry.nextAt = Math.min(entry.nextAt, againAt);
    // The report may have failed because the check was removed, so the list is read again.
    if (stored === null) this.#listAt = Math.min(this.#listAt, now);
    else if (state !== null) {
      [entry.writtenRevision, entry.writtenAt, entry.streak] = [stored.revision, now, 0];
      // A list that is at least as new as this write already shows the written state, or a later one.
      if (stored.revision > this.#listedRevision) entry.ref = { ...entry.ref, view: { ...entry.ref.view, ...state } };
    }
    this.#store(entry.name);
  }

  #store(name: string): void {
    const { streak = 0, failure = null } = this.#entries?.get(name) ?? {};
    const kept = failure !== null ? { streak, failure } : streak > 0 ? { streak } : null;
    if (JSON.stringify(kept) === JSON.stringify(this.#kept.get(name) ?? null)) return;
    this.#keep.set(name, kept);
    if (kept === null) this.#kept.delete(name);
    else this.#kept.set(name, kept);
  }

  #wakeAt(now: number): number {
    this.#nextRunAt ??= this.#findNextRun(now);
    const at = Math.min(this.#nextRunAt, this.#listing === null ? this.#listAt : Infinity);
    return at === Infinity ? now + limits.services.checkAgainMs : Math.max(at, now + limits.services.checkTickMs);
  }

  #findNextRun(now: number): number {
    let at = Infinity;
    for (const { nextAt, hash, ref } of this.#entries?.values() ?? []) {
      // A check that is overdue starts when a run ends. The alarm is the fallback if the object is evicted before that.
      at = Math.min(at, nextAt > now ? nextAt : nextRunAfter(hash, intervalOf(ref), now));
    }
    return at;
  }
}

/**
 * S8: whether a listed check is still the known one. It is not, and must start again, if it has another definition, its
 * result is gone, or its state was created later than this Checker's last write. A first result whose write is not
 * confirmed also looks like a later state, and costs one more run.
 */
function isSameCheck({ ref: { view: known }, writtenRevision }: ScheduledCheck, { view }: LocatedCheck): boolean {
  if (JSON.stringify(view.definition) !== JSON.stringify(known.definition)) return false;
  if (!isActive(view.definition)) return view.status === known.status;
  const isNewer = view.createRevision > Math.max(known.createRevision, writtenRevision);
  return !isNewer && (view.output !== "" || known.output === "");
}

/**
 * S7: the most ms that one failed run adds to the time after which the instance is removed. A check that a client sets
 * ("plain") adds nothing after a gap in the runs, because its client may have had no chance to report.
 */
function countedMs({ ref, failure }: ScheduledCheck, now: number): number {
  const { definition } = ref.view;
  if (isActive(definition)) return definition.intervalMs + definition.timeoutMs;
  return now - (failure?.at ?? now) > intervalOf(ref) + limits.services.checkAgainMs ? 0 : Infinity;
}

/** The time at which a failing check has failed long enough to remove its instance. It gets an extra run then. */
function deadlineOf(ref: LocatedCheck, failure: CheckFailure | null): number {
  const leftMs = (deregisterAfterMs(ref) ?? 0) - (failure?.ms ?? 0);
  return failure === null || leftMs <= 0 ? Infinity : failure.at + leftMs + slackMs;
}
