/**
 * A worker process of `npm run chaos -- --mode jobs`: the client library, used as an application would use it. Prints each
 * attempt before it works on it, and each write that Synod accepted.
 *
 *   node test/stress/chaos/jobs/worker.ts URL QUEUE
 */
import { writeSync } from "node:fs";
import { Synod, type RunningJob } from "../../../../src/client/index.ts";
import { eventually } from "../../../support/processes/gateway.ts";
import { doStep, stepQueue } from "./flows.ts";
import { pause } from "../clients/pause.ts";
import type { AttemptEvent, Task } from "./judge.ts";

const [url = "", queue = ""] = process.argv.slice(2);
const print = (seen: AttemptEvent): unknown => writeSync(1, `${JSON.stringify(seen)}\n`);

// The standard input ends with the run, however that ends.
process.stdin.resume().once("end", () => process.exit(0));

async function doTask({ id, token, attempt, data, store }: RunningJob): Promise<unknown> {
  const { key, ms, failures } = data as Task;
  print({ id, token, wroteAt: null });
  // The signal is ignored on purpose: only the fence stops a worker that has lost its job.
  await pause(ms);
  const { revision } = await store.put(`out/${id}`, String(token));
  print({ id, token, wroteAt: revision });
  if (attempt <= failures) throw Object.assign(new Error("planned"), { after: 0 });
  return { key, token };
}

const synod = new Synod(url);
// The region may be down at the start, which the client takes for a wrong address.
await eventually("the region", async () => synod.queue(queue).get(), Infinity);
const options = { concurrency: 8, onFailure: () => undefined, onError: () => undefined };
await synod.work(queue, options, queue === stepQueue ? doStep : doTask).finished;
process.exit(0);
