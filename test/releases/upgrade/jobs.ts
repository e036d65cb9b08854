/** A producer and a worker. Each acknowledged job must end with its result, and its write must be applied once. */
import { listIn, memberOf, numberIn, textIn, type Json } from "../recorded/json.ts";
import { expectStatus, Violation, type Caller } from "./caller.ts";
import type { Workload } from "./load.ts";

export async function startJobs(caller: Caller): Promise<Workload> {
  // A claim whose response is lost ends after the lease.
  expectStatus(await caller.write("PUT /queues/work", { lease: 5, attempts: 100 }), "configuring the queue", 200);
  const added = new Map<string, string>();
  /** An attempt that is left running for one round, so that it spans restarts. */
  let open: Json = null;

  const produce = async (): Promise<void> => {
    const key = String(added.size);
    const data = key.padEnd(added.size % 4 === 0 ? 5_000 : 0);
    const reply = expectStatus(await caller.send("POST /queues/work/jobs", { key, data }), "adding a job", 200, 201);
    added.set(textIn(reply.json, "id"), data);
  };

  const end = async (job: Json): Promise<void> => {
    const id = textIn(job, "id");
    const writes = [{ put: { key: `results/${id}`, value: "done" } }];
    const attempts = [{ id, token: numberIn(job, "token"), done: memberOf(job, "data"), writes }];
    expectStatus(await caller.write("POST /attempts", { attempts }), "ending a job", 200);
  };

  /** Some first attempts fail with a stack. */
  const failOrEnd = async (job: Json): Promise<void> => {
    const [id, token] = [textIn(job, "id"), numberIn(job, "token")];
    if (numberIn(job, "attempt") > 1 || token % 2 === 0) return end(job);
    const attempts = [{ id, token, failed: { message: "no", stack: "at send", after: 0 } }];
    expectStatus(await caller.write("POST /attempts", { attempts }), "failing a job", 200);
  };

  const work = async (): Promise<void> => {
    const { json } = expectStatus(await caller.send("POST /queues/work/claims", { max: 4 }), "a claim", 200);
    const [first = null, ...others] = listIn(json, "jobs");
    await Promise.all([...others, ...(open === null ? [] : [open])].map(failOrEnd));
    open = first;
  };

  const audit = async (): Promise<string> => {
    await caller.until("the queue is empty", async () => {
      await work();
      const counts = memberOf((await caller.send("GET /queues/work")).json, "jobs");
      return numberIn(counts, "waiting") + numberIn(counts, "running") === 0;
    });
    const counts = memberOf((await caller.send("GET /queues/work")).json, "jobs");
    if (numberIn(counts, "done") !== added.size) throw new Violation(`${added.size} jobs: ${JSON.stringify(counts)}`);
    for (const [id, data] of added) {
      const { json } = await caller.send(`GET /jobs/${id}`);
      if (memberOf(json, "result") !== data) throw new Violation(`the job ${id} is ${JSON.stringify(json)}`);
    }
    const written = listIn((await caller.send("GET /kv?prefix=results/&limit=1000")).json, "keys");
    if (written.length < Math.min(added.size, 1000) || written.some((entry) => numberIn(entry, "version") !== 1)) {
      throw new Violation(`${added.size} jobs made ${written.length} writes, or one of them twice`);
    }
    return `${added.size} jobs`;
  };

  return { clients: [produce, work], audit };
}
