/** Workflow steps that wait for an event or a time. Time comes from the log, never from a local clock (SPEC L3). */
import { isTime, parseJson } from "../../../support/json/json-shape.ts";
import { hasOtherwise, valueAt, type WaitingStep } from "./definition.ts";
import { eventKey } from "./keys.ts";
import type { OpenRun } from "./open-run.ts";

export function continueWaiting(run: OpenRun, step: WaitingStep): void {
  const event = step.type === "event" ? run.text(eventKey(run.name, step.event)) : null;
  if (event !== null) return run.completeStep(step.name, event);
  const wakeAt = run.step(step.name).wakeAt ?? endOfWait(run, step);
  if (typeof wakeAt === "string") run.failStep(step.name, wakeAt);
  else if (wakeAt === null || wakeAt > run.work.now) run.changeStep(step.name, { wakeAt });
  else if (step.type !== "event") run.completeStep(step.name, "null");
  else if (step.otherwise === undefined) run.failStep(step.name, `the event ${step.event} did not arrive in time`);
  else {
    run.completeStep(step.name, step.otherwise);
    run.changeStep(step.name, { timedOut: true });
  }
}

/** J83: true if the run has gone on without the event, and no other step can still use it. */
export function isTooLate(run: OpenRun, event: string): boolean {
  const steps = run.definitions.filter((step) => step.type === "event" && step.event === event);
  // Reads use up the command's budget, and stored logs have none here for a workflow without `otherwise` (L3).
  if (!steps.some(hasOtherwise)) return false;
  const records = steps.map(({ name }) => run.step(name));
  return records.some(({ timedOut }) => timedOut) && records.every(({ state }) => state === "done");
}

/** @returns the end of a wait that begins now, null if it has none, or why the step fails. */
function endOfWait(run: OpenRun, step: WaitingStep): number | string | null {
  switch (step.type) {
    case "event":
      return step.withinMs === null ? null : run.work.now + step.withinMs;
    case "sleep":
      return run.work.now + step.sleepMs;
    case "until": {
      const [source, ...fields] = step.path;
      const time = timeIn(valueAt(parseJson(run.resultOf(source)), fields));
      return time ?? `${step.path.join(".")} is not a time with an offset, such as 2027-03-28T09:00:00Z`;
    }
  }
}

/** Reads RFC 3339. A time without an offset is refused, because it would depend on the zone of the machine. */
function timeIn(value: unknown): number | null {
  const text = typeof value === "string" ? value.toUpperCase().replace(" ", "T") : "";
  if (!/^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d{1,9})?)?(Z|[+-]\d\d:\d\d)$/.test(text)) return null;
  const time = Date.parse(text);
  const day = text.slice(0, 10);
  // The day is checked, because `Date.parse` accepts 30 February as a day in March.
  return isTime(time) && new Date(day).toISOString().startsWith(day) ? time : null;
}
