/** The rates of `npm run bench -- jobs`. Each measurement of a queue ends only when all its jobs are done. */
import { pause } from "../../test/support/processes/gateway.ts";
import { timed } from "../run.ts";
import { byClients, type Contender, type OpenQueue } from "./contender.ts";

export interface Load {
  readonly clients: number;
  /** The jobs of one add, and the concurrency of one worker. */
  readonly batch: number;
  /** The adds of all clients. */
  readonly calls: number;
}

/** Followers apply the log after the responses. That work must not slow the next measurement down. */
const settleMs = 500;

/** Adds jobs, and then works on them with the library's own workers. @returns both rates, in jobs per second. */
export async function ratesOf(
  contender: Contender,
  { clients, batch, calls }: Load,
): Promise<{ readonly added: number; readonly worked: number }> {
  const queue = await contender.open(clients);
  const rateOf = async (task: () => Promise<unknown>): Promise<number> => {
    await pause(settleMs);
    return (calls * batch * 1e3) / (await timed(task));
  };
  const added = await rateOf(async () => byClients(clients, calls, async () => queue.enqueue(batch)));
  let stop = async (): Promise<unknown> => undefined;
  const worked = await rateOf(async () => (stop = await workOff(queue, batch, calls * batch)));
  await stop();
  await queue.close();
  return { added, worked };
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
