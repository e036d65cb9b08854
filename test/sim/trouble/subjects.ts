/** Creates the library's objects, and the data that a call needs in order to succeed. The line is still healthy. */
import type { Lease, Lock, QueueClient, Registration, Run } from "../../../src/client/index.ts";
import type { RunningClock, RunningJob, ScheduleClient, Seat, Service } from "../../../src/client/index.ts";
import type { Synod, Work, WorkflowClient } from "../../../src/client/index.ts";
import type { Scene } from "./call.ts";

export const address = { address: "127.0.0.1", port: 9 };
export const steps = { approval: { event: "approved" } };
/** A list of instances is fresh for 2 s. */
const oldListMs = 2_300;

export const client = ({ synod }: Scene): Synod => synod;

export async function clientWithKey({ synod, name }: Scene): Promise<Synod> {
  await synod.put(name, "1");
  return synod;
}

export const lock = async ({ synod, name }: Scene): Promise<Lock> => synod.lock(name);
export const seat = async ({ synod, name }: Scene): Promise<Seat> => synod.stand(name, { value: "1" });
export const lease = async ({ synod }: Scene): Promise<Lease> => synod.lease();
export const leaseId = async ({ synod }: Scene): Promise<string> => (await synod.grantLease({ ttl: 600 })).id;
export const clock = async ({ synod }: Scene): Promise<RunningClock> => synod.clock();

export async function clientBehindHolder({ synod, name, elsewhere }: Scene): Promise<Synod> {
  await elsewhere(async (holder) => holder.lock(name, { ttl: 600 }));
  return synod;
}

export const registration = async ({ synod, name }: Scene): Promise<Registration> =>
  synod.register(name, { instance: name, ...address });

/** A service with one instance, which answers every call. */
export async function service({ synod, name, elsewhere }: Scene): Promise<Service> {
  const checks = [{ id: "disk", kind: "plain", status: "passing" }] as const;
  await elsewhere(async (server) => server.register(name, { instance: name, ...address, ttl: 600, checks }));
  return synod.service(name, { fetch: async () => new Response(null, { status: 204 }) });
}

export const emptyService = ({ synod, name }: Scene): Service => synod.service(name);

export const withOldList =
  (make: (scene: Scene) => Service | Promise<Service>) =>
  async (scene: Scene): Promise<Service> => {
    const found = await make(scene);
    await found.instances();
    await scene.sleep(oldListMs);
    return found;
  };

export const queue = ({ synod, name }: Scene): QueueClient => synod.queue(name);
export const jobId = async ({ synod, name }: Scene): Promise<string> => (await synod.enqueue(name, 1)).id;

export async function clientWithJob(scene: Scene): Promise<Synod> {
  await jobId(scene);
  return scene.synod;
}

export async function schedule({ synod, name }: Scene): Promise<ScheduleClient> {
  await synod.schedule(name).put({ every: 3_600, job: { queue: name } });
  return synod.schedule(name);
}

export async function workflow({ synod, name }: Scene): Promise<WorkflowClient> {
  await synod.workflow(name).put(steps);
  return synod.workflow(name);
}

export const run = async (scene: Scene): Promise<Run> => (await workflow(scene)).start();

const ignore = (): void => undefined;

export const work = ({ synod, name, options }: Scene, handler: (job: RunningJob) => unknown): Work =>
  synod.work(name, { ...options, sigterm: false, onError: ignore, onFailure: ignore }, handler);

export async function idleWorker(scene: Scene): Promise<Work> {
  const worker = work(scene, ignore);
  await scene.sleep(100);
  return worker;
}

export interface BusyWorker {
  readonly worker: Work;
  readonly job: RunningJob;
  /** Lets the handler return. It also returns when the job's signal aborts. */
  readonly finish: () => void;
}

export async function busyWorker(scene: Scene): Promise<BusyWorker> {
  const started = Promise.withResolvers<RunningJob>();
  const finished = Promise.withResolvers<void>();

  await jobId(scene);
  const worker = work(scene, async (job) => {
    started.resolve(job);
    job.signal.addEventListener("abort", () => finished.resolve());
    return finished.promise;
  });
  return { worker, job: await started.promise, finish: finished.resolve };
}
