/**
 * Orders of four items, whose clean-up meets a warehouse that refuses the second one. Under semantics 12 that clean-up stops
 * there. Under semantics 13, which are the newest, it tries all items (SPEC J31).
 */
import { listIn, memberOf, numberIn, textIn } from "../recorded/json.ts";
import { expectStatus, Violation, type Caller } from "./caller.ts";

/** A workflow with a queue of the same name, and its one run. */
interface Order {
  readonly name: string;
  readonly run: string;
}

const allItems = "0,1,2,3";

/** Starts a run, and cancels it with its clean-up. The job for the first item then waits. */
async function startCleanUp(caller: Caller, name: string): Promise<Order> {
  const steps = { pay: { event: "paid" }, release: { queue: name, each: "input", concurrency: 1, onFailure: true } };
  expectStatus(await caller.write(`PUT /queues/${name}`, { lease: 5, attempts: 100 }), "configuring the queue", 200);
  expectStatus(await caller.write(`PUT /workflows/${name}`, { steps }), "a workflow with a clean-up", 200, 201);
  const started = expectStatus(await caller.write(`POST /workflows/${name}/runs`, { input: 4 }), "a run", 200, 201);
  const run = textIn(started.json, "id");
  expectStatus(await caller.write(`DELETE /runs/${run}?clean-up=true`), "a cancel with its clean-up", 200);
  return { name, run };
}

/** Works until the run has failed. @returns the items that were tried. */
async function finishCleanUp(caller: Caller, { name, run }: Order): Promise<string> {
  const tried = new Set<number>();
  await caller.until(`the run ${run} has failed`, async () => {
    const claim = expectStatus(await caller.send(`POST /queues/${name}/claims`, {}), "a claim", 200);
    for (const job of listIn(claim.json, "jobs")) {
      const index = numberIn(memberOf(job, "data"), "index");
      tried.add(index);
      const outcome = index === 1 ? { failed: { message: "refused", retry: false } } : { done: null };
      const attempts = [{ id: textIn(job, "id"), token: numberIn(job, "token"), ...outcome }];
      expectStatus(await caller.write("POST /attempts", { attempts }), "a report", 200);
    }
    return textIn((await caller.send(`GET /runs/${run}`)).json, "state") === "failed";
  });
  return [...tried].join();
}

/** True if a new clean-up tries all items. */
export const triesAllItems = async (caller: Caller, name: string): Promise<boolean> =>
  (await finishCleanUp(caller, await startCleanUp(caller, name))) === allItems;

/** Leaves one clean-up under way, and one that has stopped at the refused item. @returns what checks both after the upgrade. */
export async function leaveCleanUps(caller: Caller): Promise<() => Promise<void>> {
  const [underWay, stopped] = [await startCleanUp(caller, "under-way"), await startCleanUp(caller, "stopped")];
  await finishCleanUp(caller, stopped);

  return async () => {
    expectStatus(await caller.write(`POST /runs/${stopped.run}/retry`, { from: "release" }), "a retry", 200);
    for (const order of [underWay, stopped]) {
      const tried = await finishCleanUp(caller, order);
      if (tried !== allItems) throw new Violation(`the clean-up of ${order.run} has tried only the items ${tried}`);
    }
  };
}
