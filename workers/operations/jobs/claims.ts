/**
 * Claims jobs with a long poll. The log decides who gets a job (SPEC J1, J4). A claim reads before it writes, so idle
 * workers add nothing to the log. The gateway's memory only saves requests, and its clock is not used.
 */
import type { Revision } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { startOf } from "../../../src/store/history/events.ts";
import type { Report } from "../../../src/store/jobs/commands.ts";
import { signals } from "../../../src/store/jobs/keys.ts";
import { prefixRange } from "../../../src/store/transactions/transaction.ts";
import { isSpent, pause } from "../../context.ts";
import type { RequestContext } from "../../context.ts";
import { freshIdentity } from "../../http/identity.ts";
import { Problem } from "../../http/responses/problems.ts";
import { read } from "../../replica-client/reads.ts";
import { cleanUp } from "../../replica-client/clean-ups.ts";
import { readEvents } from "../../replica-client/watching/watching.ts";
import { writeAs } from "../../replica-client/writes.ts";
import type { Written } from "../../replica-client/writes.ts";
import { changed, jobsNamed } from "./jobs.ts";
import type { JobResultOf, FoundJob } from "./jobs.ts";

export interface Claim {
  readonly queue: string;
  readonly max: number;
  readonly waitMs: number;
  readonly worker: string | null;
  /** Fires when the client has disconnected. */
  readonly signal: AbortSignal;
}

export interface Claimed {
  readonly leaseMs: number;
  readonly jobs: readonly FoundJob[];
  readonly headers: Written<"jobs">["headers"];
  /** The request has waited, so its client may have left. */
  readonly hasWaited: boolean;
  /** Releases the jobs if the client does not receive them. */
  readonly release: () => Promise<unknown>;
}

/** The pause after a failed watch, and after a claim that came before its job's time. */
const pauseMs = 100;
/** After a claim that got all it asked for, claims skip the read for so long. */
const busyMs = 1000;
/** One waiting claim follows a signal at once. The others read this much later, because most signals are one job. */
const headStartMs = 15;

const nameOf = ({ namespace }: RequestContext, queue: string): string => `${namespace}/${queue}`;

/** Claims jobs, and waits for the first one if there is none. */
export async function claim(context: RequestContext, wanted: Claim): Promise<Claimed> {
  const { queue, max, waitMs, signal } = wanted;
  const { busyQueues } = context.memory;
  const until = context.now() + waitMs;
  const isOver = (): boolean => context.now() >= until || signal.aborted || isSpent(context);
  let expectsJobs = (busyQueues.get(nameOf(context, queue)) ?? 0) > context.now();
  for (let hasWaited = false; ;) {
    if (!expectsJobs) {
      const { result, revision } = await read(
        context,
        { type: "linearizable" },
        { type: "claimable", queue },
        "claimable",
      );
      if (result.inMs !== 0 || signal.aborted) {
        const wakeAt = Math.min(until, context.now() + (result.inMs ?? Infinity));
        expectsJobs = await signalled(context, wanted, revision, wakeAt);
        const headers = { "synod-revision": String(revision) };
        if (isOver()) return { jobs: [], leaseMs: result.leaseMs, headers, hasWaited, release: async () => undefined };
        hasWaited = true;
        continue;
      }
    }
    const { answer, headers } = await writeClaim(context, wanted);
    busyQueues.set(nameOf(context, queue), answer.jobs.length === max && !hasWaited ? context.now() + busyMs : 0);
    const release = async () => cleanUp(context, async (later) => giveBack(later, queue, answer));
    const claimed = { jobs: [], leaseMs: answer.leaseMs, headers, hasWaited, release };
    if (answer.jobs.length > 0) {
      const jobs = await found(context, queue, answer, release);
      if (signal.aborted) void release();
      return { ...claimed, jobs };
    }
    if (isOver()) return claimed;
    if (!expectsJobs && answer.next !== null) await pause(context, pauseMs);
    expectsJobs = false;
  }
}

async function writeClaim(context: RequestContext, { queue, max, worker }: Claim) {
  const [region = ""] = context.regions;
  const command = { type: "claim", queue, max, worker, leaseGroup: `${region}/workers` } as const;
  const operation = { type: "jobs", command } as const;
  return changed(
    await writeAs(context, { identity: freshIdentity(context.random), guard: null, operation }, "jobs"),
    "claimed",
  );
}

/** Waits for a signal of the queue. @returns true if this is the first request of the gateway that has seen it. */
async function signalled(
  context: RequestContext,
  { queue, signal }: Claim,
  since: Revision,
  until: number,
): Promise<boolean> {
  const filter = { range: prefixRange(signals(queue)), puts: true, deletes: true, previous: false };
  const { queueSignals } = context.memory;
  try {
    for (let from = startOf(since + 1); context.now() < until && !signal.aborted && !isSpent(context);) {
      const waitMs = Math.max(1, Math.ceil(Math.min(until - context.now(), limits.watchWaitMs)));
      const { events, next } = await readEvents(context, filter, from, waitMs);
      const at = events.at(-1)?.entry.modRevision;
      from = next;
      if (at === undefined || signal.aborted) continue;
      const isFirst = queueSignals.get(nameOf(context, queue)) !== at;
      queueSignals.set(nameOf(context, queue), at);
      if (!isFirst) await pause(context, headStartMs);
      return isFirst;
    }
    return false;
  } catch (error) {
    // The read that follows tells the client if no replica answers.
    if (!(error instanceof Problem)) throw error;
    await pause(context, pauseMs);
    return false;
  }
}

/** The records and data of claimed jobs. If they cannot be read, nobody works on them, so they are released. */
async function found(
  context: RequestContext,
  queue: string,
  { jobs, token }: JobResultOf<"claimed">,
  release: () => Promise<unknown>,
): Promise<readonly FoundJob[]> {
  try {
    const all = await jobsNamed(context, { type: "session", atLeast: token }, queue, jobs);
    // Somebody may have cancelled the job in the meantime. Its attempt is still valid.
    return all.jobs.filter(({ record }) => record.token === token);
  } catch (error) {
    void release();
    throw error;
  }
}

async function giveBack(
  context: RequestContext,
  queue: string,
  { jobs, token }: JobResultOf<"claimed">,
): Promise<void> {
  const reports = jobs.map((job): Report => ({ queue, job, token, update: { type: "released" } }));
  const operation = { type: "jobs", command: { type: "report", reports } } as const;
  await writeAs(context, { identity: freshIdentity(context.random), guard: null, operation }, "jobs");
}
