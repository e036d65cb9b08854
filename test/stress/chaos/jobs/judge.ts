/** Checks J1 to J3 by comparing the answers to producers, the actions of workers, and the stored jobs. */
import { finding, type Finding } from "../judge/finding.ts";

/** The data of a job. */
export interface Task {
  readonly key: string;
  /** How long an attempt takes. */
  readonly ms: number;
  /** The number of attempts that fail on purpose. */
  readonly failures: number;
}

/** A worker began an attempt, or the attempt wrote a key at this revision. */
export interface AttemptEvent {
  readonly id: string;
  readonly token: number;
  readonly wroteAt: number | null;
}

export interface Stored {
  readonly id: string;
  readonly key: string;
  readonly state: string;
  readonly attempts: number;
  readonly result?: { readonly key: string; readonly token: number };
}

export interface Evidence {
  readonly accepted: readonly { readonly id: string; readonly key: string }[];
  readonly seen: readonly AttemptEvent[];
  /** All jobs of all queues at the end. */
  readonly stored: readonly Stored[];
}

export const attemptsPerJob = 4;

export function judgeJobs({ accepted, seen, stored }: Evidence): readonly Finding[] {
  const jobs = new Map(stored.map((job) => [job.id, job]));
  const starts = seen.filter(({ wroteAt }) => wroteAt === null);
  const startsOf = Map.groupBy(starts, ({ id }) => id);
  const tokensOf = (id: string): readonly number[] => startsOf.get(id)?.map(({ token }) => token) ?? [];
  const ids = new Map(accepted.map(({ key, id }) => [key, id]));
  return [
    holdsFor("every accepted job is done, or dead after its last attempt (J3)", accepted, ({ id, key }) => {
      const job = jobs.get(id);
      return job?.key === key && (job.state === "done" || (job.state === "dead" && job.attempts === attemptsPerJob));
    }),
    holdsFor("each key has one job, however often it was sent", stored, ({ id, key }) => ids.get(key) === id),
    holdsFor(
      "no token of a job reached two handlers (J1)",
      starts,
      ({ id, token }) => tokensOf(id).indexOf(token) === tokensOf(id).lastIndexOf(token),
    ),
    holdsFor(
      "no attempt wrote after the claim of the next one (J1)",
      seen.filter(({ wroteAt }) => wroteAt !== null),
      ({ id, token, wroteAt }) => !tokensOf(id).some((next) => token < next && next < (wroteAt ?? 0)),
    ),
    holdsFor(
      "the result is that of the last attempt, so none ran after it (J2)",
      stored.filter(({ state }) => state === "done"),
      ({ id, key, result }) => result?.key === key && result.token === Math.max(...tokensOf(id)),
    ),
  ];
}

export function holdsFor<One>(check: string, all: readonly One[], holds: (one: One) => boolean): Finding {
  if (all.length === 0) return { check, verdict: "undecided", judged: 0, complaints: ["nothing to judge"] };
  return finding(
    check,
    all.length,
    all.filter((one) => !holds(one)).map((one) => JSON.stringify(one)),
  );
}
