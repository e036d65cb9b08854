/** Synod's side of `npm run bench -- jobs`, through the client library and Node's `fetch`. */
import { Synod } from "../../src/client/index.ts";
import { times } from "../run.ts";
import { data, queueName, type Contender, type OpenQueue } from "./contender.ts";

export const synodAt = (url: string, namespace: string): Contender => ({
  open: async (clients) => open(new Synod(url, { namespace, timeout: 60 }), clients),
});

const open = (synod: Synod, clients: number): OpenQueue => ({
  enqueue: async (jobs) =>
    jobs === 1 ? synod.enqueue(queueName, data) : synod.queue(queueName).add(times(jobs, () => ({ data }))),
  work(concurrency, started) {
    const workers = times(clients, () => synod.work(queueName, { concurrency, sigterm: false }, started));
    return async () => Promise.all(workers.map(async (one) => one.stop()));
  },
  async unfinished() {
    const { jobs } = await synod.queue(queueName).get();
    return jobs.waiting + jobs.running;
  },
  close: async () => synod.close(),
});
