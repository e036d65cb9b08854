/** G1: a client loses the network. The signals of its lock, leadership, lease and jobs must end each kind of work. */
import { FaultyProxy } from "../../../support/processes/faulty-proxy.ts";
import type { SignalUse } from "../../../support/signal-uses.ts";
import { options, Synod, untilNone, url, uses } from "./common.ts";

const proxy = await FaultyProxy.start(url);
const synod = new Synod(proxy.url, options);
const ttl = 10;
const unstarted = new Set(Object.keys(uses));
const running = new Set<string>();

async function workUntilAbort(name: string, use: SignalUse, signal: AbortSignal): Promise<void> {
  running.add(name);
  await use(signal).catch(() => undefined);
  running.delete(name);
}

// Each job has one use, because the library watches a job's lease only after the first use that it sees.
for (const [name, use] of Object.entries(uses)) {
  await synod.queue(name).update({ lease: ttl });
  await synod.enqueue(name, null);
  synod.work(name, { onError: () => undefined, onFailure: () => undefined }, async ({ signal }) => {
    unstarted.delete(name);
    await workUntilAbort(`job with ${name}`, use, signal);
  });
}
await untilNone("these jobs have not started", () => [...unstarted]);

const holds = {
  lock: async () => synod.lock("deploy", { ttl }),
  leadership: async () => synod.stand("primary", { value: "ada", ttl }),
  lease: async () => synod.lease({ ttl }),
};
for (const [kind, take] of Object.entries(holds)) {
  const { signal } = await take();
  for (const [name, use] of Object.entries(uses)) void workUntilAbort(`${kind} with ${name}`, use, signal);
}

proxy.faultOf = () => "hang";
proxy.cut();
await untilNone("this work has not stopped", () => [...running]);
process.exit();
