/** Push delivery for `handlers.ts`: a target that works on a job until its request is closed, and records when it does. */
import { jobId } from "../../../../src/store/jobs/storage/keys.ts";
import { defaultSettings } from "../../../../src/store/jobs/storage/record.ts";
import { freshIdentity } from "../../../../workers/http/identity.ts";
import { reportOf } from "../../../../workers/features/jobs/push.ts";
import type { Observation } from "../../../support/handlers/evidence.ts";
import { pushLimits, pushQueue, type Task } from "../../../support/handlers/setup.ts";
import type { Cluster } from "../../cluster.ts";
import type { PushTarget } from "../../nodes/sim-pusher.ts";
import type { World } from "../../world.ts";

const stepMs = 100;

export const recordingTarget =
  (world: World, record: (observation: Observation) => void): PushTarget =>
  async (_, { queue, job, data, record: { token, attempts } }, stop, isConnected) => {
    const [id, task] = [jobId(queue, job), JSON.parse(data) as Task];
    record({ type: "started", handler: { id, token, queue }, at: world.now });
    const closed = new Promise<void>((resolve) => stop.addEventListener("abort", () => resolve()));
    for (const end = world.now + task.ms; world.now < end;) {
      await Promise.race([closed, new Promise<void>((resolve) => world.after(stepMs, () => resolve(world.stir())))]);
      if (!isConnected()) return { type: "released" };
      record({ type: "ran", id, token, until: world.now });
      if (!stop.aborted) continue;
      world.count("push-closed");
      return { type: "released" };
    }
    return reportOf(new Response(null, { status: attempts <= task.failures ? 500 : 200 }));
  };

/** The route would send a real request to the URL, so this writes the command to a replica. */
export function setUpPushQueue(cluster: Cluster): void {
  const { world } = cluster;
  const push = { url: "http://127.0.0.1/never-called", headers: {}, timeoutMs: 60_000 };
  const limits = { timeoutMs: pushLimits.timeout * 1000, concurrency: pushLimits.concurrency };
  const backoff = { ...defaultSettings.backoff, delayMs: 1_000 };
  const settings = { ...defaultSettings, leaseMs: 5_000, attempts: 2, backoff, push, ...limits };
  const operation = { type: "jobs", command: { type: "configure", queue: pushQueue, settings } } as const;
  const request = { type: "write", ...freshIdentity(world.random), operation } as const;
  let isSet = false;
  const send = (): void => {
    if (isSet) return;
    cluster.replica(world.pick(cluster.regions)).ask(request, (reply) => (isSet ||= reply?.type === "outcome"));
    world.after(500, send);
  };
  world.after(0, send);
}
