/**
 * Drives a Checker's scheduler with a manual clock and without network or storage, for the tests of
 * `check-scheduler.ts`.
 */
import {
  CheckScheduler,
  type StoredProgress,
  type SchedulerEvent,
  type SchedulerOutcome,
  type CheckRun,
  type RunReport,
} from "../../../../src/services/checks/check-scheduler.ts";
import { agentNode } from "../../../../src/services/keys.ts";
import type { CheckDefinition, LocatedCheck, CheckState } from "../../../../src/services/model.ts";
import { regionName, revision } from "../../../../src/support/brand.ts";
import { checks, instanceOf, serviceOf } from "../../../support/store/service-examples.ts";

export type Http = Extract<CheckDefinition, { readonly kind: "http" }>;
export const front: Http = { ...checks[1], failuresBeforeCritical: 0 };
export const passing: CheckState = { status: "passing", output: "fine" };
export const critical: CheckState = { status: "critical", output: "broken" };
export const silent: CheckState = { status: "critical", output: "" };

export function placed(
  definition: CheckDefinition,
  state: CheckState,
  { instance = "web-1", modified = 3, created = 2 }: { instance?: string; modified?: number; created?: number } = {},
): LocatedCheck {
  return {
    node: agentNode,
    service: serviceOf("web"),
    instance: instanceOf(instance),
    region: regionName("weur"),
    tags: [],
    view: { definition, ...state, createRevision: revision(created), modRevision: revision(modified) },
  };
}

/** An executor without I/O. Only the progress that the scheduler stores survives `sleep`. */
export class Shell {
  now = 1_800_000_000_000;
  readonly kept = new Map<string, StoredProgress>();
  armedUntil = 0;
  wakeAt: number | null = null;
  rowsWritten = 0;
  last!: SchedulerOutcome;
  /** The requested check runs that have no result yet. */
  runs: CheckRun[] = [];
  /** The reports that have no answer yet. */
  reports: RunReport[] = [];
  scheduler: CheckScheduler;
  readonly #requests: number;

  /** @param requests how many one alarm may make. */
  constructor(requests = 1000) {
    this.#requests = requests;
    this.scheduler = new CheckScheduler(this.kept, 0, this.now, requests);
  }

  step(event: SchedulerEvent): SchedulerOutcome {
    this.last = this.scheduler.step(event, this.now);
    for (const [name, kept] of this.last.keep) {
      this.rowsWritten += 1;
      if (kept === null) this.kept.delete(name);
      else this.kept.set(name, kept);
    }
    this.armedUntil = this.last.armedUntil ?? this.armedUntil;
    this.wakeAt = this.last.wakeAt;
    this.runs.push(...this.last.run);
    this.reports.push(...this.last.report);
    return this.last;
  }

  /** Advances time to the next alarm and fires it. */
  ring(): SchedulerOutcome {
    if (this.wakeAt === null) throw new Error("nothing wakes it any more");
    this.now = Math.max(this.now, this.wakeAt);
    return this.step({ type: "wake" });
  }

  sleep(): void {
    [this.runs, this.reports] = [[], []];
    this.scheduler = new CheckScheduler(this.kept, this.armedUntil, this.wakeAt ?? this.now, this.#requests);
  }

  list(...refs: readonly LocatedCheck[]): SchedulerOutcome {
    return this.step({ type: "listed", checks: refs, revision: 100 });
  }

  /** Completes all open runs with this state. @returns the resulting reports. */
  answer(state: CheckState): readonly RunReport[] {
    return this.runs.splice(0).flatMap((run) => this.step({ type: "ran", run, state }).report);
  }

  /** Answers all open reports. @param revision null if they fail. @param continues what the log says about failures. */
  confirm(revision: number | null = 50, continues = true): void {
    for (const report of this.reports.splice(0)) {
      const verdict = report.failure === null || revision === null ? null : { revision, continues };
      this.step({ type: "reported", report, stored: revision === null ? null : { revision, verdict } });
    }
  }

  /** Fires alarms until a run is due. Answers list requests with these checks. */
  untilRun(...refs: readonly LocatedCheck[]): readonly CheckRun[] {
    for (let turn = 0; turn < 100; turn += 1) {
      if (this.ring().list !== null) this.list(...refs);
      if (this.runs.length > 0) return this.runs;
    }
    throw new Error("nothing is run");
  }

  /** Arms the scheduler, fires its alarm and lists these checks. */
  begin(...refs: readonly LocatedCheck[]): readonly CheckRun[] {
    this.step({ type: "arm" });
    this.ring();
    this.list(...refs);
    return this.runs;
  }
}
