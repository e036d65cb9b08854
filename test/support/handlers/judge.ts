/**
 * Checks the limits of queues, keys and runs against the times at which handlers really ran, and not against the states
 * of their jobs. The simulation (`--mode handlers`) and the chaos run (`--mode jobs`) both use it.
 *
 * A job does not count from the request that cancels it by force. Only the simulation checks the times of pushed jobs,
 * and neither run uses the command `synod work`.
 */
import { isDeepStrictEqual } from "node:util";
import { jobName, jobOfId } from "../../../src/store/jobs/storage/keys.ts";
import type { Revision } from "../../../src/support/brand.ts";
import { happenings, type Handler, type Happening, type Observation, type Stored } from "./evidence.ts";
import { cleanUpStep, limitsByQueue } from "./setup.ts";

export interface Verdict {
  /** Of SPEC. */
  readonly rule: string;
  readonly check: string;
  /** The number of cases. With none, the check proves nothing. */
  readonly judged: number;
  readonly complaints: readonly string[];
}

/** A handler, and the time in which it ran. */
interface Span extends Handler {
  readonly from: number;
  until: number;
}

export function judgeHandlers(seen: readonly Observation[], stored: Stored): readonly Verdict[] {
  const spans = spansIn(seen);
  const ofRuns = spans.filter(({ run }) => run !== undefined);
  const limit = (name: "concurrency" | "perGroup") => (span: Span) => limitsByQueue[span.queue]?.[name];
  const keyed = spans.filter(({ key }) => key !== undefined);
  return [
    verdict("J4", "no more handlers run than `concurrency` allows", atMost(spans, limit("concurrency"), ["queue"])),
    verdict("J4", "no more handlers run than `perGroup` allows", atMost(spans, limit("perGroup"), ["queue", "group"])),
    verdict("J1", "a job has one handler at a time", atMost(spans, one, ["id"])),
    verdict("J14", "a key has one handler at a time", atMost(keyed, one, ["queue", "key"])),
    verdict("J14", "a superseded job never runs again", superseded(keyed, seen)),
    verdict("J5", "a step has one handler at a time", atMost(ofRuns, one, ["run", "step"])),
    verdict("J31", "a clean-up starts after the other steps have stopped", cleanUpOrder(ofRuns)),
    verdict("J31", "a clean-up gets the result of each step that is done", cleanUpData(ofRuns, stored)),
    verdict("J13", "a bulk deletion reaches the jobs of its state, and no others", deletions(seen, stored)),
  ];
}

/** How often each required thing has happened. */
export function countHappenings(seen: readonly Observation[], { jobs, runs }: Stored): Record<Happening, number> {
  const spans = spansIn(seen);
  const cleanUps = spans.filter(({ step }) => step === cleanUpStep);
  // The jobs of `charge` whose handler ran longer than that of `reserve`, in runs that have failed.
  const outlasting = cleanUps.flatMap(({ run, token }) => {
    const last = (step: string) =>
      spans.findLast((span) => span.run === run && span.step === step && span.token < token);
    const charge = last("charge");
    return charge !== undefined && charge.until > Number(last("reserve")?.until) ? charge.id : [];
  });
  const derived: Partial<Record<Happening, readonly unknown[]>> = {
    "attempt-timed-out": jobs.filter(({ errors = [] }) => errors.some(({ message }) => message.startsWith("timeout"))),
    "run-deadline-passed": runs.filter(({ error }) => error?.includes("deadline")),
    "run-failed-beside-a-step": outlasting,
    "step-finished-before-clean-up": jobs.filter(({ id, state }) => state === "done" && outlasting.includes(id)),
  };
  const count = (what: Happening): number =>
    (derived[what] ?? seen.filter((event) => event.type === "happened" && event.what === what)).length;
  return Object.fromEntries(happenings.map((what) => [what, count(what)])) as Record<Happening, number>;
}

/** For each case its complaint, or null. */
type Cases = readonly (string | null)[];

const verdict = (rule: string, check: string, cases: Cases): Verdict => ({
  rule,
  check,
  judged: cases.length,
  complaints: cases.filter((complaint) => complaint !== null),
});

const one = (): number => 1;
const nameOf = ({ id, token, step }: Handler): string => `${step === undefined ? "" : `${step} `}${id};${token}`;
/** The names of jobs have the order of their revisions. */
const positionOf = (id: string): string => jobOfId(id)?.job ?? "";

/** In the order of their starts. A handler does not count from the time at which its job may be cancelled by force. */
function spansIn(seen: readonly Observation[]): readonly Span[] {
  const spans = new Map<string, Span>();
  for (const event of seen) {
    if (event.type === "started")
      spans.set(`${event.handler.id};${event.handler.token}`, { ...event.handler, from: event.at, until: event.at });
    if (event.type === "ran") Object.assign(spans.get(`${event.id};${event.token}`) ?? {}, { until: event.until });
  }
  const byJob = Map.groupBy(spans.values(), ({ id }) => id);
  for (const event of seen) {
    if (event.type === "forced")
      for (const span of byJob.get(event.id) ?? []) span.until = Math.min(span.until, event.at);
  }
  return [...spans.values()].toSorted((a, b) => a.from - b.from);
}

/** Limits the handlers that have equal `fields` and run at the same time. */
function atMost(
  spans: readonly Span[],
  limitOf: (span: Span) => number | undefined,
  fields: readonly (keyof Handler)[],
): Cases {
  const running = new Map<string, readonly Span[]>();
  return spans.flatMap((span) => {
    const limit = limitOf(span);
    if (limit === undefined || span.until < span.from) return [];
    const scope = JSON.stringify(fields.map((field) => span[field]));
    const others = running.get(scope)?.filter(({ until }) => until > span.from) ?? [];
    running.set(scope, [...others, span]);
    if (others.length < limit) return [null];
    const overlaps = others.map((other) => `${nameOf(other)} ran for ${Math.ceil(other.until - span.from)} ms more`);
    return [`${nameOf(span)} started while ${overlaps.join(", and ")}`];
  });
}

function superseded(keyed: readonly Span[], seen: readonly Observation[]): Cases {
  const jobs = [...seen.filter((event) => event.type === "added"), ...keyed];
  return keyed.map((span) => {
    const [added, claimed] = [positionOf(span.id), jobName(span.token as Revision, 0)];
    const successor = jobs.find(
      ({ id, queue, key }) =>
        queue === span.queue && key === span.key && added < positionOf(id) && positionOf(id) < claimed,
    );
    return successor === undefined ? null : `${nameOf(span)} was claimed after ${successor.id} had taken its key`;
  });
}

/** A retry of the run starts the steps again, so the order of the claims says which handler must stop first. */
function cleanUpOrder(ofRuns: readonly Span[]): Cases {
  return [...Map.groupBy(ofRuns, ({ run }) => run).values()].flatMap((spans) => {
    const others = spans.filter(({ step }) => step !== cleanUpStep);
    return spans
      .filter(({ step }) => step === cleanUpStep)
      .flatMap((cleanUp) =>
        others.map((other) =>
          other.token <= cleanUp.token ? ([other, cleanUp] as const) : ([cleanUp, other] as const),
        ),
      )
      .map(([first, second]) =>
        first.until <= second.from
          ? null
          : `${nameOf(second)} started ${Math.ceil(first.until - second.from)} ms before ${nameOf(first)} stopped`,
      );
  });
}

function cleanUpData(ofRuns: readonly Span[], { jobs }: Stored): Cases {
  const inOrder = jobs.toSorted((a, b) => (positionOf(a.id) < positionOf(b.id) ? -1 : 1));
  return ofRuns.flatMap((span) =>
    Object.entries(span.results ?? {}).map(([step, result]) => {
      const job = inOrder.findLast(
        (other) => other.run === span.run && other.step === step && positionOf(other.id) < positionOf(span.id),
      );
      return isDeepStrictEqual(result, job?.state === "done" ? job.result : null)
        ? null
        : `${nameOf(span)} got ${JSON.stringify(result)} for ${step}, whose job ${job?.id} is ${job?.state}`;
    }),
  );
}

function deletions(seen: readonly Observation[], { jobs }: Stored): Cases {
  const existing = new Set(jobs.map(({ id }) => id));
  return seen.flatMap((event) => {
    if (event.type === "covered")
      return existing.has(event.id) ? `${event.id} outlived the deletion of waiting jobs` : null;
    if (event.type !== "spared") return [];
    return existing.has(event.id) ? null : `${event.id} was running when waiting jobs were deleted, and is gone`;
  });
}
