/** The clients that end attempts in every way: timeouts, cancels, replacements, failing runs, deadlines and bulk changes. */
import { orNull, type Actor } from "./actor.ts";
import type { Happening } from "./evidence.ts";
import { pushQueue, workflow, type Task } from "./setup.ts";

/** One round of a client. Its host repeats it while the load lasts. */
type Client = (actor: Actor) => Promise<void>;

function noteIf(actor: Actor, what: Happening, hasHappened: boolean): void {
  if (hasHappened) actor.record({ type: "happened", what });
}

/** The longest tasks exceed every timeout. */
const drawTask = ({ rng }: Actor): Task => ({
  ms: rng.pick([200, 200, 1_200, 1_200, 6_000]),
  failures: rng.pick([0, 0, 1, 2]),
  finishes: rng.chance(0.5),
});

async function cancel(actor: Actor, id: string): Promise<void> {
  const force = actor.rng.chance(0.3);
  if (force) actor.record({ type: "forced", id, at: actor.now() });
  const { state } = (await orNull(actor.synod.cancelJob(id, { force }))) ?? {};
  noteIf(
    actor,
    force ? "job-cancelled-by-force" : "running-job-cancelled",
    state === (force ? "cancelled" : "cancelling"),
  );
}

/** Keeps a few jobs waiting in a queue with limits, and cancels and retries those that run. */
const fill =
  (name: string, groups: readonly string[]): Client =>
  async (actor) => {
    const { synod, rng } = actor;
    const queue = synod.queue(name);
    if (((await orNull(queue.get()))?.jobs.waiting ?? Infinity) < 3) {
      const tasks = [1, 2].map(() => ({
        ...drawTask(actor),
        group: groups.length === 0 ? undefined : rng.pick(groups),
      }));
      await orNull(queue.add(tasks.map((data) => ({ data, group: data.group }))));
    }
    await actor.sleep(rng.between(500, 3_000));
    const running = rng.chance(0.4) ? (await orNull(queue.jobs("running").next()))?.value : undefined;
    if (running === undefined) return;
    await cancel(actor, running.id);
    await actor.sleep(rng.between(0, 2_500));
    noteIf(actor, "job-retried", (await orNull(synod.retryJob(running.id)))?.state === "waiting");
  };

export const fillPushQueue: Client = fill(pushQueue, []);

/** Takes the key of a job by a replacement or after a cancel, and then tries to run the old job again. */
async function supersede(actor: Actor): Promise<void> {
  const { synod, rng } = actor;
  const [queue, key] = ["keyed", rng.pick(["a", "b"])];
  const add = async (onConflict: "keep" | "replace"): Promise<string | undefined> => {
    const added = await orNull(synod.enqueue(queue, { ...drawTask(actor), key }, { key, onConflict }));
    if (added?.created === true) actor.record({ type: "added", id: added.id, queue, key });
    return added?.id;
  };
  const old = await add("replace");
  await actor.sleep(rng.between(100, 1_000));
  if (old === undefined) return;
  const isCancelled = rng.chance(0.3);
  if (isCancelled) await cancel(actor, old);
  const wasRunning = (await orNull(synod.job(old)))?.state === "running";
  const isSuperseded = ((await add(isCancelled ? "keep" : "replace")) ?? old) !== old;
  noteIf(actor, "running-job-replaced", wasRunning && isSuperseded && !isCancelled);
  await actor.sleep(rng.between(500, 3_000));
  if (!isSuperseded || rng.chance(0.5)) return;
  actor.record({ type: "happened", what: "superseded-job-asked-to-retry" });
  await orNull(synod.retryJob(old));
}

/** Starts a run that fails, passes its deadline or is cancelled while `charge` runs, and may replace or retry it at once. */
async function order(actor: Actor, how: "failure" | "deadline" | "cancel"): Promise<void> {
  const { synod, rng } = actor;
  const key = how === "cancel" ? `order${rng.whole(0, 2 ** 40)}` : undefined;
  const charge = { ms: rng.pick([1_200, 4_000]), failures: 0, finishes: rng.chance(0.5) };
  const reserve = { ms: how === "failure" ? 400 : 3_000, failures: how === "failure" ? 1 : 0, finishes: false };
  const run = await orNull(
    synod.workflow(workflow).start({ key, charge, reserve }, how === "deadline" ? { deadline: 1 } : { key }),
  );
  await actor.sleep(rng.between(300, 1_500));
  if (run === null) return;
  if (how === "cancel") noteIf(actor, "run-cancelled", (await orNull(run.cancel({ cleanUp: false }))) !== null);
  else await orNull(run.get({ wait: 3 }));
  if (key !== undefined && rng.chance(0.5)) {
    const successor = await orNull(synod.workflow(workflow).start({ key, charge, reserve }, { key }));
    noteIf(actor, "run-replaced", (successor ?? run).id !== run.id);
  }
  if (rng.chance(0.6)) noteIf(actor, "run-retried", (await orNull(run.retry({ force: true }))) !== null);
  await actor.sleep(rng.between(500, 2_000));
}

/** Retries and deletes the jobs of a queue while workers use it. */
async function changeInBulk(actor: Actor): Promise<void> {
  const { synod, rng } = actor;
  await actor.sleep(rng.between(1_000, 5_000));
  const queue = synod.queue(rng.pick(["single", "grouped", "keyed", "keyed"]));
  const isRetry = rng.chance(0.6);
  const change = isRetry
    ? queue.retry(rng.pick(["dead", "cancelled"] as const), { wait: 0 })
    : queue.clear(rng.pick(["waiting", "running", "running", "cancelled"] as const), { wait: 0 });
  noteIf(
    actor,
    isRetry ? "jobs-retried-under-load" : "jobs-deleted-under-load",
    ((await orNull(change))?.jobs ?? 0) > 0,
  );
}

/**
 * Deletes the waiting jobs of a new queue while one job runs, and gives that job back. The queue has no other deletion,
 * so no other request can explain a missing job.
 * @param waiting more jobs than a few steps of the deletion reach.
 */
const deleteInBulk =
  (waiting: number): Client =>
  async (actor) => {
    const { synod, rng } = actor;
    await actor.sleep(rng.between(2_000, 10_000));
    const name = `bulk${rng.whole(0, 2 ** 40)}`;
    const queue = synod.queue(name);
    const covered: string[] = [];
    for (let left = waiting; left > 0; left -= 1_000) {
      const added = await orNull(queue.add(Array.from({ length: Math.min(left, 1_000) }, () => ({ delay: 3_600 }))));
      if (added === null) return;
      covered.push(...added.slice(-2).map(({ id }) => id));
    }
    if ((await orNull(synod.enqueue(name, null))) === null) return;
    const stop = new AbortController();
    let isSpared = false;
    const work = synod.work(
      name,
      { signal: stop.signal, sigterm: false, onFailure: () => undefined },
      async ({ id, signal }) => {
        const isDeleted = (await orNull(queue.clear("waiting", { wait: 0 }))) !== null;
        if (isDeleted) for (const one of covered) actor.record({ type: "covered", id: one });
        // G1: the signal is still live, so the job was running when the deletion began.
        isSpared = isDeleted && !signal.aborted;
        if (isSpared) actor.record({ type: "spared", id });
        stop.abort();
        throw signal.reason;
      },
    );
    await work.finished;
    noteIf(actor, "job-released-during-deletion", isSpared && ((await orNull(queue.get()))?.pending?.length ?? 0) > 0);
  };

/** @param bulkJobsPerStep the limit of the store under test. */
export const clients = (bulkJobsPerStep: number): Readonly<Record<string, Client>> => ({
  single: fill("single", []),
  grouped: fill("grouped", ["a", "b", "c", "d"]),
  supersede,
  failRuns: async (actor) => order(actor, actor.rng.pick(["failure", "failure", "deadline"] as const)),
  cancelRuns: async (actor) => order(actor, "cancel").then(async () => actor.sleep(3_000)),
  changeInBulk,
  deleteInBulk: deleteInBulk(Math.max(30, 5 * bulkJobsPerStep)),
});
