/**
 * Applies the commands of schedules. One command starts the job of a planned time and moves the schedule past it, so each
 * time counts once (SPEC J8). Replicas compute the times (`src/jobs/plan.ts`). Depends on the log only (SPEC L3).
 */
import { limits } from "../../support/limits.ts";
import { cancel } from "../jobs/attempts.ts";
import { jobId, jobOfId } from "../jobs/keys.ts";
import type { JobName } from "../jobs/keys.ts";
import { addJob } from "../jobs/queues.ts";
import type { JobWork } from "../jobs/work.ts";
import { workflowKey } from "../workflows/keys.ts";
import { OpenRun } from "../workflows/open-run.ts";
import { endRun } from "../workflows/progress.ts";
import { startRun } from "../workflows/runs.ts";
import type { Plan, ScheduleResult, ScheduleCommand } from "./commands.ts";
import { offsetOf, plannedText, rowsOfSchedule, scheduleCodec, scheduleKey } from "./record.ts";
import type { ScheduleRecord, ScheduleSettings, SkipReason, Target } from "./record.ts";

const answer = (verdict: ScheduleResult["verdict"], settledTo = 0): ScheduleResult => ({
  type: "schedule",
  verdict,
  settledTo,
});

export function applyToSchedule(work: JobWork, command: ScheduleCommand): ScheduleResult {
  const { schedule } = command;
  const entry = work.stored(scheduleKey(schedule));
  const before = entry === null ? null : scheduleCodec.read(entry.value);
  if (command.type === "set") return set(work, schedule, before, command.settings);
  if (before === null) return answer("missing");
  if (command.type === "delete") return write(work, schedule, before, null);
  if (command.seen !== entry?.modRevision) return answer("unchanged");
  // The proposer's clock may be ahead.
  const isEarly = command.settledTo > Math.max(before.settledTo, work.now - offsetOf(schedule, before));
  return isEarly ? answer("unchanged") : write(work, schedule, before, fire(work, schedule, before, command));
}

function write(
  work: JobWork,
  schedule: string,
  before: ScheduleRecord | null,
  after: ScheduleRecord | null,
): ScheduleResult {
  if (after === null) work.delete(scheduleKey(schedule));
  else work.put(scheduleKey(schedule), scheduleCodec.pack(after));
  work.order.replace(rowsOfSchedule(schedule, before), rowsOfSchedule(schedule, after));
  return answer(before === null ? "created" : "changed", after?.settledTo);
}

/** A time that is due stays due if the pattern and the zone stay the same. Another pattern begins now. */
function set(
  work: JobWork,
  schedule: string,
  before: ScheduleRecord | null,
  settings: ScheduleSettings,
): ScheduleResult {
  const { cron, zone, target } = settings;
  if (target.kind === "run" && work.stored(workflowKey(target.name)) === null) return answer("missing");
  const after = { ...(before ?? scheduleCodec.defaults), ...settings };
  if (JSON.stringify(after) === JSON.stringify(before)) return answer("unchanged", after.settledTo);
  const times = before?.cron === cron && before.zone === zone ? {} : { settledTo: work.now, next: null };
  return write(work, schedule, before, { ...after, ...times, wakeAt: work.now });
}

function fire(
  work: JobWork,
  schedule: string,
  before: ScheduleRecord,
  { times, settledTo, next }: Plan,
): ScheduleRecord {
  let record = before;
  if (before.next !== null && before.next <= settledTo && before.next !== times[0]) {
    record = { ...record, lastSkipped: { at: before.next, reason: "missed" } };
  }
  for (const at of times) record = { ...record, ...occur(work, schedule, record, at) };
  const wakeAt = next === null ? work.now + limits.planAgainMs : next + offsetOf(schedule, record);
  return { ...record, settledTo, next, wakeAt };
}

/** Handles one planned time. @returns the fields of the record that change. */
function occur(work: JobWork, schedule: string, record: ScheduleRecord, at: number): Partial<ScheduleRecord> {
  const { target, overlap } = record;
  const previous = overlap === "allow" ? null : unfinished(work, record);
  const started =
    previous !== null && overlap === "skip" ? "overlap" : start(work, target, `${schedule}@${plannedText(at)}`);
  if (typeof started === "string") return { skipped: record.skipped + 1, lastSkipped: { at, reason: started } };
  previous?.cancel();
  return { started: record.started + 1, last: { at, kind: target.kind, id: jobId(target.name, started.name) } };
}

/** The last job or run of the schedule, unless it has ended. */
function unfinished(work: JobWork, { last }: ScheduleRecord): { readonly cancel: () => void } | null {
  const name = last === null ? null : jobOfId(last.id);
  if (name === null) return null;
  if (last?.kind === "run") {
    const run = OpenRun.find(work, { workflow: name.queue, run: name.job });
    return run?.record.state === "running" ? { cancel: () => endRun(run, "cancelled", null) } : null;
  }
  const state = work.job(name.queue, name.job)?.state;
  return state === "waiting" || state === "running" ? { cancel: () => void cancel(work, name) } : null;
}

function start(work: JobWork, target: Target, key: string): { readonly name: JobName } | SkipReason {
  const { kind, name, data, group, priority, attemptsMax } = target;
  if (kind === "job") {
    if (work.roomIn(name) < 1) return "queue-full";
    const { job, conflict } = addJob(work, work.queue(name), { data, key, group, priority, delayMs: 0, attemptsMax });
    return conflict ? "key-reused" : { name: job };
  }
  const started = startRun(work, { workflow: name, input: data, key, group, priority });
  if (started === "queue-full") return started;
  if (started.found === null) return "workflow-not-found";
  return started.found.verdict === "conflict" ? "key-reused" : { name: started.found.run };
}
