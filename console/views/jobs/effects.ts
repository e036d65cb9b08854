/**
 * Says what a change of a job, a run or a schedule will cause, and how its object has changed since the dialog said so.
 * The routes take no condition for these changes. Follows SPEC J31, J107 and J108. Pure.
 */
import type { RunJson, ScheduleJson } from "../../../src/client/json-types.ts";
import { plural } from "../../state/format.ts";
import { needsOf } from "./steps.ts";

type Run = Pick<RunJson, "id" | "state" | "error" | "endedAt" | "steps" | "definition">;

/** The API calls a run `running` also during its clean-up. */
type Phase = Run["state"] | "cleaning up";

export const phaseOf = ({ state, error }: Pick<Run, "state" | "error">): Phase =>
  state === "running" && error !== undefined ? "cleaning up" : state;

export const hasCleanUp = ({ definition = {} }: Run): boolean =>
  Object.values(definition).some(({ onFailure }) => onFailure === true);

/** The names of the clean-up steps that are not done, as a list in a sentence. */
export const openCleanUpsOf = ({ steps, definition = {} }: Run): string =>
  Object.keys(definition)
    .filter((name) => definition[name]?.onFailure === true && steps[name]?.state !== "done")
    .join(", ");

/** @returns what a cancel does to the run, as the end of a sentence with "would". Null if it does nothing. */
function effectOfCancel(run: Run, cleansUp: boolean): string | null {
  const [phase, open] = [phaseOf(run), openCleanUpsOf(run)];
  if (phase === "running" && open === "") return "cancel it";
  if (phase === "running") return `cancel it, and ${cleansUp ? "run" : "skip"} its clean-up: ${open}`;
  if (phase === "cleaning up" && !cleansUp) return `stop its clean-up, and leave these steps unfinished: ${open}`;
  return phase === "cancelled" && cleansUp && open !== "" ? `run its clean-up: ${open}` : null;
}

interface Cancel {
  readonly cleansUp: boolean;
  /** An earlier attempt may have been applied. */
  readonly mayBeOwn: boolean;
}

export function changeBeforeCancel(seen: Run, now: Run, { cleansUp, mayBeOwn }: Cancel): string | null {
  const [before, after] = [phaseOf(seen), phaseOf(now)];
  if (before === after && seen.endedAt === now.endedAt && seen.error === now.error) return null;

  const effect = effectOfCancel(now, cleansUp);
  if (effect === null && mayBeOwn) return null;
  const change =
    before === after ? `the run was retried, and is ${after} again` : `the run was ${before}, and is now ${after}`;
  return `${change}. The request would now ${effect ?? "do nothing"}`;
}

/** What follows for the run if a job of this step is cancelled. @param run undefined if it cannot be read. */
export function effectOfCancelledJob(run: Run | undefined, step: string): string {
  const counts = `The step ${step} counts the job as failed.`;
  if (run === undefined) return `${counts} That can fail the run, cancel its other jobs, and start its clean-up.`;

  const { onFailure, tolerate = 0 } = run.definition?.[step] ?? {};
  const when = tolerate === 0 ? "Then" : `With more than ${plural(tolerate, "failed job")},`;
  if (onFailure === true) return `${counts} ${when} the clean-up stays incomplete, and the run fails.`;
  const cleanUp = hasCleanUp(run) ? ` Its clean-up starts: ${openCleanUpsOf(run)}.` : "";
  return `${counts} ${when} the run fails, and its other jobs are cancelled.${cleanUp}`;
}

/** What becomes of the clean-up of the run that a schedule replaces. @param run undefined if it cannot be read. */
export function effectOnReplacedRun(run: Run | undefined, cleansUp: boolean): string {
  const waits = "The new run waits for that.";
  if (run === undefined)
    return cleansUp ? `Its clean-up runs, if it has one. ${waits}` : "Any clean-up is left undone.";
  if (!hasCleanUp(run)) return "";

  const open = openCleanUpsOf(run);
  if (phaseOf(run) === "cleaning up")
    return cleansUp ? `Its clean-up goes on: ${open}. ${waits}` : `Its clean-up has begun, and is stopped: ${open}.`;
  return cleansUp ? `Its clean-up runs: ${open}. ${waits}` : `Its clean-up does not run: ${open}.`;
}

type Settings = Pick<ScheduleJson, "job" | "run" | "overlap" | "cleanUp">;

export function changeOfSchedule(seen: Settings, now: Settings): string | null {
  const differs = (name: keyof Settings): boolean => JSON.stringify(seen[name]) !== JSON.stringify(now[name]);
  const target = now.job === undefined ? `a run of ${now.run?.workflow}` : `a job in ${now.job.queue}`;
  const cleanUp = now.cleanUp === undefined ? "" : `, ${now.cleanUp ? "with" : "without"} a clean-up`;
  const changes = [
    (differs("job") || differs("run")) && `the schedule now starts ${target}, with other settings or data`,
    (differs("overlap") || differs("cleanUp")) && `its setting for an overlap is now "${now.overlap}"${cleanUp}`,
  ];
  return changes.filter(Boolean).join(", and ") || null;
}

/** A run keeps an event that comes early. So after a retry, an approval would count for results that nobody has seen. */
export function changeBeforeEvent(seen: Run, now: Run, step: string, mayBeOwn: boolean): string | null {
  const state = now.steps[step]?.state;
  if (state === "done" && mayBeOwn) return null;
  if (state === "pending") return `the run was retried, and would keep the event until it reaches the step ${step}`;
  if (state !== "running") return `the step ${step} no longer waits, and is now ${state}`;

  const resultIn = (run: Run, name: string): string => JSON.stringify(run.steps[name]?.result);
  const changed = needsOf(seen.definition?.[step] ?? {}).filter((name) => resultIn(seen, name) !== resultIn(now, name));
  return changed.length === 0 ? null : `the run was retried, and has a new result of ${changed.join(", ")}`;
}
