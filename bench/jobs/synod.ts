/** Synod's side of `npm run bench:jobs`, through the client library and Node's `fetch`. */
import { Synod } from "../../src/client/index.ts";
import { Transport } from "../../src/client/transport.ts";
import { data, times } from "./contender.ts";
import type { Contender, OpenQueue } from "./contender.ts";

export const synodAt = (url: string, pid: number): Contender => ({
  name: "Synod",
  pid,
  open: async (queue, clients) => open(url, queue, clients),
});

function open(url: string, queue: string, clients: number): OpenQueue {
  const synod = new Synod(url);
  const transport = new Transport(url, { timeout: 60 });
  const post = async (path: string, body: object): Promise<unknown> => {
    const headers = { "content-type": "application/json" };
    return (
      await transport.send({
        method: "POST",
        path,
        headers,
        body: JSON.stringify(body),
        repeatable: "never",
        waitMs: 60_000,
      })
    ).json;
  };
  return {
    enqueue: async (jobs) =>
      jobs === 1 ? synod.enqueue(queue, data) : synod.queue(queue).add(times(jobs, () => ({ data }))),
    async claim(_, max) {
      const { jobs } = (await post(`/queues/${queue}/claims`, { max })) as { jobs: { id: string; token: number }[] };
      if (jobs.length !== max) throw new Error(`Synod returned ${jobs.length} of ${max} jobs`);
      return async () => post("/attempts", { attempts: jobs.map(({ id, token }) => ({ id, token, done: null })) });
    },
    work(concurrency, started) {
      const workers = times(clients, () => synod.work(queue, { concurrency, sigterm: false }, started));
      return async () => Promise.all(workers.map(async (one) => one.stop()));
    },
    async unfinished() {
      const { jobs } = await synod.queue(queue).get();
      return jobs.waiting + jobs.running;
    },
    close: async () => synod.close(),
  };
}
