/** A user's Worker with handlers. If the bundler defines `SEPARATE`, its Synod is another Worker. */
import { WorkerEntrypoint } from "cloudflare:workers";
import type { Binding, JobHandler, JobHandlers } from "../../../../src/client/index.ts";
import { jobs } from "../../../../workers/package.ts";

export { Acceptor, Checker, Clock, default, Replica } from "../../../../workers/package.ts";

declare const SEPARATE: boolean | undefined;

interface Env {
  readonly GREETING: string;
  readonly SYNOD: Binding;
  readonly SYNOD_TOKEN: string;
}

const untilStopped: JobHandler<string, Env> = async ({ data, signal }, _env, synod) => {
  const aborted = new Promise((resolve) => signal.addEventListener("abort", resolve));
  await synod.put(`started/${data}`, "yes");
  await aborted;
  await synod.put(`stopped/${data}`, "yes");
};

const keepsResult: JobHandler<string, Env> = async (job, env, synod) => {
  await untilStopped(job, env, synod);
  job.keepResult();
  return "kept";
};

/** Each job calls Synod, and counts itself and adds the next job with its result. */
const countDown: JobHandler<number, Env> = async (job) => {
  await job.store.put("left", String(job.data));
  job.withResult({ writes: [{ add: { key: "counted", by: 1 } }] });
  if (job.data > 0) job.withResult({ jobs: [{ queue: "chain", data: job.data - 1 }] });
};

const handlers: JobHandlers<Env> = {
  echo: async (job, env) => `${env.GREETING} ${String(job.data)}`,
  flaky: {
    attempts: 3,
    concurrency: 2,
    backoff: { delay: 0 },
    async handler(job) {
      if (job.attempt === 1) throw new Error("the first attempt fails");
      await job.store.put("fenced", "written");
      job.withResult({ jobs: [{ queue: "echo", key: "follow-up", data: "again" }] });
      return job.attempt;
    },
  },
  polling: {
    attempts: 1,
    handler(job): unknown {
      job.progress(0, Number(job.checkpoint) + 1);
      return job.checkpoint === 2 ? "ready" : job.snooze(1);
    },
  },
  endless: { lease: 20, handler: untilStopped },
  slow: { timeout: 2, attempts: 1, handler: untilStopped },
  keeps: keepsResult,
  huge: () => "x".repeat(40_000_000),
  planned: () => "as planned",
  chain: countDown,
  wide: { concurrency: 32, handler: () => null },
};

export const Jobs = jobs<Env, typeof handlers>(handlers, {
  namespaces: ["default", "shop-*"],
  workflows: { once: { steps: { only: { queue: "planned" } } } },
  schedules: { rarely: { cron: "0 0 29 2 *", zone: "UTC", run: { workflow: "once" } } },
  ...(typeof SEPARATE === "boolean" && { synod: (env: Env) => ({ binding: env.SYNOD, token: env.SYNOD_TOKEN }) }),
});

/** Responds as `Jobs` would, but no queue may reach it. */
export class Other extends WorkerEntrypoint {
  override fetch(): Response {
    return Response.json({ queues: { other: {} } });
  }

  run(): object {
    return { status: 200, text: '"the wrong export has run"' };
  }
}
