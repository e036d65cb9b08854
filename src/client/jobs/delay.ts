/** The `delay` of a new job. Programs compute it from a date, but Synod takes only whole seconds. */
import { is, type Rule } from "../arguments/options.ts";
import { warnOfMilliseconds } from "../arguments/mistakes.ts";

/** Rounds up, so that no job starts early. A time that has passed means no delay. Other values stay as they are. */
const wholeDelay = (delay: unknown): unknown =>
  typeof delay === "number" && Number.isFinite(delay) ? Math.max(0, Math.ceil(delay)) : delay;

export const delayRule: Rule = ["a number of seconds", is.integer(0)[1], wholeDelay];

/** For a job in a list, whose other fields the server validates. */
export function withWholeDelay(job: object): object {
  if (!("delay" in job)) return job;
  warnOfMilliseconds("a job's delay", job.delay);
  return { ...job, delay: wholeDelay(job.delay) };
}
