/**
 * Clients of job queues in the simulator. Producers add, replace, cancel and retry jobs. Workers renew, fail, release and finish
 * them; some crash, and some pause for longer than their lease and then go on. All use the public API.
 */
import { json, listOf } from "../actors/api/answers.ts";
import type { ApiDriver, Sent } from "../actors/api/driver.ts";

export interface Settings {
  readonly lease: number;
  readonly attempts: number;
  readonly concurrency?: number;
  readonly perGroup?: number;
}

/** Replicas push its jobs, so it has no workers. */
export const pushQueue = "pushed";

export const queues: Readonly<Record<string, Settings>> = {
  open: { lease: 5, attempts: 3 },
  limited: { lease: 5, attempts: 3, concurrency: 3, perGroup: 1 },
  [pushQueue]: { lease: 5, attempts: 3, concurrency: 3 },
  // The jobs of runs and schedules.
  steps: { lease: 5, attempts: 2 },
};

/** The queue `limited` gets these once all replicas know them. */
export const laterLimits = { rate: { jobs: 4, per: 2 }, timeout: 4 } as const;

export interface Claimed {
  readonly id: string;
  readonly token: number;
  readonly attempt: number;
  readonly data: unknown;
  readonly checkpoint: unknown;
}

export const claimedIn = (body: unknown): readonly Claimed[] => listOf(json(body)["jobs"]) as readonly Claimed[];

/** Names an attempt, as `If-Attempt` does. Results and written values contain it. */
export const attemptName = ({ id, token }: Pick<Claimed, "id" | "token">): string => `${id};${token}`;

/** Repeats a request until it has succeeded. */
export async function retryUntilDone(api: ApiDriver, client: string, sent: Sent): Promise<void> {
  for (;;) {
    const { status, body } = await api.call(client, sent);
    if (status !== null && status < 300) return;
    if (status !== null && status < 500 && api.driver.cluster.network.isCalm)
      throw new Error(`${sent.method} ${sent.path} was refused: ${JSON.stringify(body)}`);
    await api.pause(200);
  }
}

/** @param repeats also sends earlier requests again, whose jobs may be deleted by then. */
export async function produce(api: ApiDriver, client: string, repeats: boolean): Promise<void> {
  const { rng } = api;
  const ids: string[] = [];
  const earlier: Sent[] = [];
  while (api.running) {
    const path = `/queues/${rng.pick(["open", "limited", pushQueue])}/jobs`;
    const jobs = Array.from({ length: rng.whole(1, 4) }, () => {
      const [key, delay] = [api.mark(client), rng.pick([0, 0, 0, 2, 7])];
      // Large data is stored apart from the job.
      const data = { key, delay, padding: rng.chance(0.1) ? "x".repeat(1100) : "" };
      return { key, delay, data, priority: rng.pick([1, 5, 9]), group: rng.pick([null, "a", "b", "ü"]) ?? undefined };
    });
    for (let copies = rng.whole(1, 2); copies > 0; copies -= 1) {
      const sent = rng.chance(0.2) ? jobs.map((job) => ({ ...job, onConflict: "replace" })) : jobs;
      const { body } = await api.call(client, { method: "POST", path, body: { jobs: sent }, ...api.named(client) });
      ids.push(...listOf(json(body)["results"]).map((one) => String(json(one)["id"])));
    }
    earlier.push({ method: "POST", path, body: { jobs } });
    if (repeats) for (const sent of [rng.pick(earlier), rng.pick(earlier)]) await api.call(client, sent);
    if (ids.length > 0 && rng.chance(0.3))
      await api.call(client, { method: "DELETE", path: `/jobs/${rng.pick(ids.slice(-6))}?force=${rng.chance(0.5)}` });
    if (rng.chance(0.2)) await api.call(client, { method: "POST", path: path.replace(/jobs$/, "retry") });
    if (ids.length > 0 && rng.chance(0.4))
      await api.call(client, { method: "POST", path: `/jobs/${rng.pick(ids)}/retry` });
    await api.pause(rng.between(500, 14_000));
  }
}

export const resume: Sent = { method: "POST", path: "/queues/limited/resume" };

/** Pauses the queue `limited`, and deletes its waiting or dead jobs. */
export async function operate(api: ApiDriver, client: string): Promise<void> {
  const { rng } = api;
  for (; api.running; await api.pause(rng.between(10_000, 30_000))) {
    await api.call(client, { method: "POST", path: "/queues/limited/pause" });
    await api.pause(rng.between(500, 5_000));
    const path = `/queues/limited/jobs?state=${rng.pick(["waiting", "waiting", "dead"])}&wait=0`;
    await api.call(client, { method: "DELETE", path });
    await api.call(client, resume);
  }
}

export async function work(api: ApiDriver, worker: string, queue: string, isOver: () => boolean): Promise<void> {
  const { rng } = api;
  for (let next: readonly Claimed[] = []; !isOver();) {
    const body = { max: rng.whole(1, 4), wait: rng.pick([0, 4, 4, 12]), worker };
    const claim = async () => api.call(worker, { method: "POST", path: `/queues/${queue}/claims`, body });
    const jobs = next.length > 0 ? next : claimedIn((await claim()).body);
    next = [];
    if (jobs.length === 0) await api.pause(rng.between(10, 1_000));
    else if (api.running && rng.chance(0.05)) api.driver.world.count("worker-crashed", worker);
    else next = await workOn(api, { ...body, queue }, jobs);
  }
}

/** @returns the jobs that the last report has claimed. */
async function workOn(
  api: ApiDriver,
  claim: { readonly worker: string; readonly queue: string },
  jobs: readonly Claimed[],
): Promise<readonly Claimed[]> {
  const { rng } = api;
  const { worker } = claim;
  const report = async (attempts: readonly object[], more: object = {}) =>
    api.call(worker, { method: "POST", path: "/attempts", body: { attempts, ...more } });
  for (let beats = api.running ? rng.pick([0, 0, 0, 0, 0, 1, 1, 6]) : 0; beats > 0; beats -= 1) {
    await api.pause(rng.between(200, 1_600));
    await report(jobs.map(({ id, token }) => ({ id, token, checkpoint: [token, beats] })));
  }
  if (api.running && rng.chance(0.12)) {
    api.driver.world.count("worker-paused", worker);
    await api.pause(rng.between(5_000, 14_000));
  }
  // The write may also be one of an earlier attempt, which the network has delayed until now.
  const chosen = rng.pick(jobs);
  const known = api.calls.flatMap(({ body }) => claimedIn(body)).filter(({ id }) => id === chosen.id);
  const name = attemptName(rng.pick(known));
  await api.call(worker, { method: "PUT", path: "/kv/guarded", headers: { "if-attempt": name }, body: name });
  const ends = jobs.map((job) => ({ id: job.id, token: job.token, ...endOf(api, job) }));
  const requests = [...Map.groupBy(ends, (end) => ("writes" in end ? end.id : "")).values()];
  const last = rng.chance(0.6) ? requests.pop() : undefined;
  for (const attempts of requests) {
    for (let copies = rng.whole(1, 2); copies > 0; copies -= 1) await report(attempts);
  }
  if (last === undefined) return [];
  if (rng.chance(0.3)) await report(last);
  return claimedIn((await report(last, { claim })).body);
}

function endOf({ rng, running }: ApiDriver, job: Claimed): object {
  if (running && rng.chance(0.1)) return job.token % 2 === 0 ? { released: true } : { snoozed: 1 };
  if (running && rng.chance(0.2)) {
    const retry = rng.chance(0.7);
    const message = retry ? "again" : "final";
    return { failed: { message, stack: `Error: ${message}`, retry, after: rng.pick([null, 0, 1]) ?? undefined } };
  }
  const by = attemptName(job);
  const parts = Array.from({ length: rng.whole(0, 5) }, (_, at) => `${job.token}.${at}`);
  const wrote = rng.chance(0.3);
  const followed = wrote && running && rng.chance(0.4);
  const done = { by, parts, wrote, followed, keyed: followed && job.token % 3 > 0 };
  // Each follow-up job has another group, so only one of them can get the key.
  const followUp = { queue: "open", group: `after ${job.id}`, key: done.keyed ? "follow-up" : undefined };
  const jobs = followed ? { jobs: [followUp] } : {};
  return wrote ? { done, writes: [{ put: { key: `results/${job.id}`, value: by } }], ...jobs } : { done };
}
