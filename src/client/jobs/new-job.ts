/** Checks the options of a new job, for `enqueue`, `queue.add` and `job.withResult`. */
import { is, knownOptions, type Rule } from "../arguments/options.ts";

/**
 * Programs compute a delay from a date, but Synod takes only whole seconds. Rounds up, so that no job starts early. A
 * time that has passed means no delay. Other values stay as they are.
 */
const wholeDelay = (delay: unknown): unknown =>
  typeof delay === "number" && Number.isFinite(delay) ? Math.max(0, Math.ceil(delay)) : delay;

export const newJobRules = {
  key: is.string,
  onConflict: is.oneOf("keep", "replace"),
  group: is.string,
  priority: ["an integer from 0 to 9, where 9 starts first", is.integer(0)[1]] as Rule,
  delay: ["a number of seconds", is.integer(0)[1], wholeDelay] as Rule,
  attempts: is.integer(1),
};

/** `jsonOf` checks the data when it writes the request. */
const listedRules = { data: is.anything, ...newJobRules };
const followUpRules = { queue: is.string, ...listedRules };

export const listedJob = (job: object): object => knownOptions("queue.add: a job", job, listedRules);

export const followUpJob = (job: { readonly queue: string }): object =>
  knownOptions("job.withResult: a job", job, followUpRules, "queue");
