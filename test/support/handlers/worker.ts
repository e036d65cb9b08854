/** A worker whose handlers obey their signal, take a moment to stop, and record when they run. */
import type { RunningJob, StepData } from "../../../src/client/index.ts";
import type { Actor } from "./actor.ts";
import type { Handler } from "./evidence.ts";
import { cleanUpStep, queues, stepQueue, type Task } from "./setup.ts";

/** How often a handler reads its signal, and how long it then needs to stop. */
const readEveryMs = 100;
const stopMs = 200;

/** Works on all queues. @returns when the work has ended. */
export async function work(actor: Actor, sigterm: boolean): Promise<void> {
  const works = Object.keys(queues).map((queue) =>
    actor.synod.work(queue, { concurrency: 3, sigterm, onFailure: () => undefined }, async (job) => {
      const { id, token, data } = job;
      if (queue !== stepQueue) {
        const task = data as Task;
        return handle(actor, job, { id, token, queue, group: task.group, key: task.key }, task);
      }
      const { run, step, input, results } = data as StepData<
        Readonly<Record<string, Task>> & { readonly key?: string }
      >;
      // The runs of one key must not work on a step at the same time.
      const key = input.key === undefined ? undefined : `${input.key}/${step}`;
      const handler = { id, token, queue, key, run, step, ...(step === cleanUpStep ? { results } : {}) };
      return handle(actor, job, handler, input[step] ?? { ms: 300, failures: 0, finishes: false });
    }),
  );
  await Promise.all(works.map(async ({ finished }) => finished));
}

/**
 * Each time is taken before the signal is read, so the signal was live at that time. A process that is paused or slow
 * cannot obey its signal. So a handler counts as running only as long after that time as a punctual one would have run.
 */
async function handle(actor: Actor, job: RunningJob, handler: Handler, task: Task): Promise<unknown> {
  const { id, token, signal, attempt } = job;
  const startedAt = actor.now();
  signal.throwIfAborted();
  actor.record({ type: "started", handler, at: startedAt });
  for (let liveAt = startedAt; liveAt - startedAt < task.ms;) {
    await actor.sleep(readEveryMs);
    const now = actor.now();
    if (signal.aborted) {
      actor.record({ type: "happened", what: "handler-told-to-stop" });
      await actor.sleep(stopMs);
      actor.record({ type: "ran", id, token, until: Math.min(actor.now(), liveAt + readEveryMs + stopMs) });
      if (!task.finishes) throw signal.reason;
      job.keepResult();
      break;
    }
    liveAt = now;
    actor.record({ type: "ran", id, token, until: now });
  }
  if (attempt <= task.failures) throw Object.assign(new Error("planned"), { after: 0 });
  return { id, token };
}
