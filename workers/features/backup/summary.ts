/**
 * The outcome of the last finished cron run: one record of bounded size in the system namespace (SPEC Y23). Monitors
 * read it instead of the records of all namespaces. A run that the platform ends leaves the earlier summary.
 */
import type { Consistency } from "../../../src/replica/messages.ts";
import { systemKey } from "../../../src/store/shared/key-space.ts";
import { limits } from "../../../src/support/limits.ts";
import { warning, type Warning } from "../../../src/support/text/warnings.ts";
import type { RequestContext } from "../../context.ts";
import { changeRecords, putRecord, readRecord } from "../../replica-client/system.ts";
import type { ScheduledRun } from "./schedule.ts";

/** A number of namespaces, and the names of the first ten. */
interface Sample {
  readonly count: number;
  readonly names: readonly string[];
}

export interface RunSummary {
  /** When the run ended, in ms since 1970. */
  readonly time: number;
  /** The number of namespaces that were written or found unchanged. */
  readonly saved: number;
  readonly failed: Sample;
  readonly postponed: Sample;
  /** The namespaces that have lost an acceptor, or have a damaged row or file. */
  readonly damaged: Sample;
  /** How many tokens `expiringTokens` found when the run began. */
  readonly expiringTokens: number;
  /** The advised value of `SYNOD_SUBREQUESTS`. Null unless the run postponed namespaces for lack of calls. */
  readonly subrequests: number | null;
}

/** No namespace can have this name, so the record collides with none of theirs. */
const summaryKey = systemKey("backup", "_run");

/** Linearizable by default. @returns null if no run has finished yet. @throws {Problem} like `read`. */
export async function readSummary(context: RequestContext, consistency?: Consistency): Promise<RunSummary | null> {
  return (await readRecord<RunSummary>(context, summaryKey, consistency))?.value ?? null;
}

/** @throws {Problem} like `write`. */
export async function writeSummary(context: RequestContext, summary: RunSummary): Promise<void> {
  await changeRecords(context, [], [putRecord(summaryKey, summary)]);
}

/** @param context that of the run, which has just ended. */
export function summaryOf(context: RequestContext, run: ScheduledRun, expiringTokens: number): RunSummary {
  const saved = run.written.length + run.unchanged.length;
  const namespaces = saved + run.failed.length + run.postponed.length;
  const lacksCalls = context.callsLeft() < limits.gateway.reservedCalls + limits.backup.callsPerBackup;
  return {
    time: context.clock(),
    saved,
    failed: sampleOf(run.failed.map(({ namespace }) => namespace)),
    postponed: sampleOf(run.postponed),
    damaged: sampleOf(run.damaged),
    expiringTokens,
    subrequests: run.postponed.length > 0 && lacksCalls ? advisedCalls(context.config.subrequests, namespaces) : null,
  };
}

const sampleOf = (all: readonly string[]): Sample => ({
  count: all.length,
  names: all.slice(0, limits.requests.attentionItems),
});

/** The needs of a large namespace are unknown, so the number at least doubles. */
function advisedCalls(present: number, namespaces: number): number {
  const wanted = present + Math.max(present, namespaces * limits.backup.callsPerBackup);
  return Math.ceil(wanted / 1000) * 1000;
}

/** One warning for each kind of trouble, with its cure. The messages name namespaces, so no tenant may see them. */
export function summaryWarnings({ time, failed, postponed, damaged, subrequests }: RunSummary): readonly Warning[] {
  const warnings: Warning[] = [];
  const add = (text: string, command: string): void =>
    void warnings.push(
      warning("backup", `the scheduled backup of ${new Date(time).toISOString()} ${text}`, { command }),
    );
  const [cause, repair] = [statusCommand(failed), statusCommand(damaged)];
  if (failed.count > 0) add(`failed for ${namesIn(failed)}: \`${cause}\` shows the cause`, cause);
  if (postponed.count > 0)
    add(`postponed ${namesIn(postponed)}: ${cureOfPostponing(subrequests)}`, "synod backup DIR --all");
  if (damaged.count > 0)
    add(`found damage or a lost acceptor in ${namesIn(damaged)}: \`${repair}\` shows the repair`, repair);
  return warnings;
}

const namesIn = ({ count, names }: Sample): string =>
  names.join(", ") + (count > names.length ? ` and ${count - names.length} more` : "");

const statusCommand = ({ names }: Sample): string => `synod status --namespace ${names[0] ?? "NAME"}`;

function cureOfPostponing(subrequests: number | null): string {
  if (subrequests === null) return "it ran out of time. `synod backup DIR --all` has no time limit";
  const platform = subrequests > limits.backup.paidPlanCalls ? " and Cloudflare's limits.subrequests" : "";
  return `it ran out of subrequests. On the paid plan, raise SYNOD_SUBREQUESTS${platform} to ${subrequests}`;
}
