/** The rates of `npm run bench -- jobs`. Each measurement of a queue ends only when all its jobs are done. */
import { pause } from "../../test/support/processes/gateway.ts";
import { treesOf } from "../../test/support/measuring/usage.ts";
import { byClients, type Contender, type OpenQueue } from "./contender.ts";

export interface Load {
  readonly clients: number;
  /** The jobs of one add, and the concurrency of one worker. */
  readonly batch: number;
  /** The adds of all clients. */
  readonly calls: number;
}

export interface Rate {
  readonly perSecond: number;
  /** The server's processor time for one job. */
  readonly cpuUs: number;
}

/** @param count the jobs or puts of `task`. */
export async function timed(pid: number, count: number, task: () => Promise<unknown>): Promise<Rate> {
  const cpuMs = (): number => treesOf([pid]).reduce((sum, one) => sum + one.cpuMs, 0);
  await settled(cpuMs);
  const [cpuBefore, began] = [cpuMs(), performance.now()];
  await task();
  const perSecond = (count * 1000) / (performance.now() - began);
  await settled(cpuMs);
  return { perSecond, cpuUs: ((cpuMs() - cpuBefore) * 1000) / count };
}

/** Waits until the server is idle. Followers apply the log after the responses, which belongs to the cost. */
async function settled(cpuMs: () => number): Promise<void> {
  for (let before = -1, now = cpuMs(); now !== before; [before, now] = [now, cpuMs()]) await pause(60);
}

/** Adds jobs, and then works on them with the library's own workers. */
export async function ratesOf(
  contender: Contender,
  { clients, batch, calls }: Load,
): Promise<{ readonly added: Rate; readonly worked: Rate }> {
  const queue = await contender.open(clients);
  const jobs = calls * batch;
  const added = await timed(contender.pid, jobs, async () =>
    byClients(clients, calls, async () => queue.enqueue(batch)),
  );
  let stop = async (): Promise<unknown> => undefined;
  const worked = await timed(contender.pid, jobs, async () => (stop = await workOff(queue, batch, jobs)));
  await stop();
  await queue.close();
  return { added, worked };
}

/** Only the rate of the work, by one worker of the library. Its jobs share one connection. */
export async function sharedRateOf(contender: Contender, concurrency: number, jobs: number): Promise<Rate> {
  const queue = await contender.open(1);
  await byClients(8, jobs / 100, async () => queue.enqueue(100));
  let stop = async (): Promise<unknown> => undefined;
  const worked = await timed(contender.pid, jobs, async () => (stop = await workOff(queue, concurrency, jobs)));
  await stop();
  await queue.close();
  return worked;
}

/** Resolves when so many jobs are done, and no other one is left. @returns a function that stops the workers. */
export async function workOff(queue: OpenQueue, concurrency: number, jobs: number): Promise<() => Promise<unknown>> {
  const { promise, resolve } = Promise.withResolvers<void>();
  let started = 0;
  const stop = queue.work(concurrency, () => ((started += 1) === jobs ? resolve() : undefined));
  await promise;
  while ((await queue.unfinished()) > 0) await pause(1);
  return stop;
}
