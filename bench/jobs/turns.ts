/** The measurements of `npm run bench:jobs`. Each uses a new queue, and ends only when all its jobs are done. */
import { pause } from "../../test/processes/support/gateway.ts";
import { treesOf } from "../compare/usage.ts";
import { times } from "./contender.ts";
import type { Contender } from "./contender.ts";

export const phases = ["enqueue", "claim", "complete", "work"] as const;

export interface Load {
  readonly clients: number;
  readonly batch: number;
  /** The calls of all clients in one phase. */
  readonly calls: number;
}

export interface Rate {
  readonly perSecond: number;
  /** The server's processor time for one job. */
  readonly cpuUs: number;
}

export type Rates = Readonly<Record<(typeof phases)[number], Rate>>;

let queues = 0;

/** `work` is claiming and completing by the library's own workers, each with `batch` jobs at a time. */
export async function ratesOf(contender: Contender, { clients, batch, calls }: Load): Promise<Rates> {
  const queue = await contender.open(`bench-${(queues += 1)}`, clients);
  const jobs = calls * batch;
  const cpuMs = (): number => treesOf([contender.pid]).reduce((sum, one) => sum + one.cpuMs, 0);
  const timed = async (task: () => Promise<unknown>): Promise<Rate> => {
    await settled(cpuMs);
    const [cpuBefore, began] = [cpuMs(), performance.now()];
    await task();
    const perSecond = (jobs * 1000) / (performance.now() - began);
    await settled(cpuMs);
    return { perSecond, cpuUs: ((cpuMs() - cpuBefore) * 1000) / jobs };
  };
  const byAll = (call: (client: number, at: number) => Promise<unknown>) => async (): Promise<unknown> =>
    Promise.all(
      times(clients, async (client) => {
        for (let at = client; at < calls; at += clients) await call(client, at);
      }),
    );
  const fill = byAll(async () => queue.enqueue(batch));
  const completions: (() => Promise<unknown>)[] = [];
  const enqueue = await timed(fill);
  const claim = await timed(byAll(async (client, at) => (completions[at] = await queue.claim(client, batch))));
  const complete = await timed(byAll(async (_, at) => completions[at]?.()));
  if ((await queue.unfinished()) > 0) throw new Error(`${contender.name} has not completed all jobs`);
  await fill();
  let stop = async (): Promise<unknown> => undefined;
  const work = await timed(async () => {
    let started = 0;
    await new Promise<void>(
      (resolve) => (stop = queue.work(batch, () => ((started += 1) === jobs ? resolve() : undefined))),
    );
    while ((await queue.unfinished()) > 0) await pause(1);
  });
  await stop();
  await queue.close();
  return { enqueue, claim, complete, work };
}

/** Waits until the server is idle. Followers apply the log after the answers, which belongs to the phase's cost. */
async function settled(cpuMs: () => number): Promise<void> {
  for (let before = -1, now = cpuMs(); now !== before; [before, now] = [now, cpuMs()]) await pause(30);
}

/** The times from the call of `enqueue` to the start of a handler, while all workers wait, in ms. */
export async function startTimesOf(contender: Contender, workers: number, samples: number): Promise<readonly number[]> {
  const queue = await contender.open(`bench-${(queues += 1)}`, workers);
  let started = Promise.withResolvers<number>();
  const stop = queue.work(1, () => started.resolve(performance.now()));
  const took: number[] = [];
  while (took.length < samples) {
    await pause(40);
    started = Promise.withResolvers();
    const began = performance.now();
    await queue.enqueue(1);
    took.push((await started.promise) - began);
  }
  await stop();
  await queue.close();
  return took;
}
