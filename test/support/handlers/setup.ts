/** The queues and the workflow of the workload, and how their contents are read at the end. */
import { orNull, untilDone, type Actor } from "./actor.ts";
import type { Observation, Stored } from "./evidence.ts";

/** The data of a job. */
export interface Task {
  /** How long an attempt takes. */
  readonly ms: number;
  /** The number of attempts that fail on purpose. */
  readonly failures: number;
  /** A handler that is told to stop still returns its result. */
  readonly finishes: boolean;
  readonly group?: string | undefined;
  readonly key?: string | undefined;
}

interface Limits {
  readonly timeout?: number;
  readonly concurrency?: number;
  readonly perGroup?: number;
}

export const stepQueue = "payments";
export const workflow = "order";
export const cleanUpStep = "refund";

/** A renewal is due every 1.7 s. No timeout is a multiple of that. */
const shared = { lease: 5, attempts: 2, backoff: { delay: 1, max: 1 } };

export const queues: Readonly<Record<string, Limits>> = {
  single: { timeout: 2, concurrency: 1 },
  grouped: { timeout: 2, concurrency: 3, perGroup: 1 },
  keyed: { timeout: 4 },
  [stepQueue]: {},
};

/** Only the simulation pushes jobs. A real target may notice a closed request late. */
export const pushQueue = "delivered";
export const pushLimits = { timeout: 2, concurrency: 1 };

export const limitsByQueue: Readonly<Record<string, Limits>> = { ...queues, [pushQueue]: pushLimits };

const steps = {
  charge: { queue: stepQueue },
  reserve: { queue: stepQueue, attempts: 1 },
  [cleanUpStep]: { queue: stepQueue, onFailure: true, after: ["charge", "reserve"] },
};

export async function setUp(actor: Actor): Promise<void> {
  const { synod } = actor;
  for (const [name, limits] of Object.entries(queues))
    await untilDone(actor, async () => synod.queue(name).put({ ...shared, ...limits }));
  await untilDone(actor, async () => synod.workflow(workflow).put(steps));
}

/** The queues of `deleteInBulk` that have jobs to look for. */
const bulkQueuesIn = (seen: readonly Observation[]): ReadonlySet<string> =>
  new Set(seen.flatMap((one) => (one.type === "covered" || one.type === "spared" ? one.id.split(":", 1) : [])));

/** @returns what has not ended yet, or null if no job, run or bulk change is left. */
export async function unfinished({ synod }: Actor, seen: readonly Observation[]): Promise<string | null> {
  const runs = await orNull(all(synod.workflow(workflow).runs()));
  if (runs?.length !== 0) return `the runs ${JSON.stringify(runs)} have not ended`;
  for (const name of [...Object.keys(limitsByQueue), ...bulkQueuesIn(seen)]) {
    const queue = await orNull(synod.queue(name).get());
    const open = name in limitsByQueue ? Number(queue?.jobs.waiting) + Number(queue?.jobs.running) : 0;
    if (queue === null || open > 0 || (queue.pending?.length ?? 0) > 0)
      return `the queue ${name} has work left: ${JSON.stringify(queue)}`;
  }
  return null;
}

export async function readStored(actor: Actor, seen: readonly Observation[]): Promise<Stored> {
  const { synod } = actor;
  const jobs: Stored["jobs"][number][] = [];
  for (const name of [...Object.keys(limitsByQueue), ...bulkQueuesIn(seen)]) {
    for (const state of ["waiting", "running", "done", "dead", "cancelled"] as const)
      jobs.push(...(await untilDone(actor, async () => all(synod.queue(name).jobs(state)))));
  }
  return { jobs, runs: await untilDone(actor, async () => all(synod.workflow(workflow).runs({ state: "failed" }))) };
}

async function all<One>(elements: AsyncIterable<One>): Promise<readonly One[]> {
  const found: One[] = [];
  for await (const one of elements) found.push(one);
  return found;
}
