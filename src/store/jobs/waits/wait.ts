/** Why a job, a queue or a step of a run waits (SPEC J50). The API, the console and the command show this as it is. */
import { limits } from "../../../support/limits.ts";

/** Ordered by how much a reason needs a person. A run reports the step whose reason comes first. */
export const waitReasons = [
  ...(["paused", "no-worker", "push-refused", "backoff", "stopping"] as const),
  ...(["concurrency", "rate", "group", "workers-busy", "delivery", "ready", "delay"] as const),
  ...(["event", "timer", "running", "job"] as const),
];

export interface Wait {
  readonly reason: (typeof waitReasons)[number];
  readonly message: string;
  /** The wait will not end until a person acts. */
  readonly stalled?: true;
  /** The app has handlers, but none for this queue. Only the gateway knows that. */
  readonly lacksHandler?: true;
  /** Log times, in ms: since when no worker has asked, and when the wait ends. */
  readonly since?: number;
  readonly until?: number;
  readonly queue?: string;
  /** The id of the job whose attempt or time is waited for. */
  readonly job?: string;
  readonly step?: string;
  readonly event?: string;
  readonly group?: string;
  /** The beginning of the last error. */
  readonly error?: string;
}

export interface WaitsWanted {
  /** For `queue`, `names` is empty, and the result has one element. */
  readonly of: "queue" | "jobs" | "runs";
  /** The queue, or the workflow of the runs. */
  readonly owner: string;
  readonly names: readonly string[];
}

/** A time as the console writes it in UTC, so that the console can replace it with the time in the user's zone. */
export const timeText = (at: number): string => new Date(at).toISOString().replace(/T(.{8}).*/, " $1 UTC");

export const capText = `Synod delivers at most ${limits.jobs.pushesMost} jobs of a namespace at a time, and half as many of one queue.`;

export const jobsText = (count: number): string => `${count} ${count === 1 ? "job" : "jobs"}`;

/** The first line of an error message, shortened to fit into a sentence. */
export function briefly(error: string): string {
  const [line = ""] = error.trim().split(/[\r\n]/, 1);
  const most = limits.jobs.waitErrorCharacters;
  return (line.length > most ? `${line.slice(0, most)}…` : line).toWellFormed();
}
