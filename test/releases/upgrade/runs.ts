/** Runs of a workflow with two steps. Each acknowledged run must end, and each step must be done once. */
import { listIn, memberOf, numberIn, textIn, type Json } from "../recorded/json.ts";
import { expectStatus, Violation, type Caller } from "./caller.ts";
import type { Workload } from "./load.ts";

export async function startRuns(caller: Caller): Promise<Workload> {
  expectStatus(await caller.write("PUT /queues/steps", { lease: 5, attempts: 100 }), "configuring the queue", 200);
  const steps = { first: { queue: "steps" }, second: { queue: "steps", after: ["first"] } };
  expectStatus(await caller.write("PUT /workflows/pair", { steps }), "defining a workflow", 200, 201);
  const started: string[] = [];
  /** Attempts that are left running for one round, so that they span restarts. */
  let open: readonly Json[] = [];

  const work = async (): Promise<void> => {
    const attempts = open.map((job) => {
      const data = memberOf(job, "data");
      const done =
        textIn(data, "step") === "first" ? memberOf(data, "input") : memberOf(memberOf(data, "results"), "first");
      return { id: textIn(job, "id"), token: numberIn(job, "token"), done };
    });
    if (attempts.length > 0) expectStatus(await caller.write("POST /attempts", { attempts }), "ending steps", 200);
    open = listIn(
      expectStatus(await caller.send("POST /queues/steps/claims", { max: 4 }), "a claim", 200).json,
      "jobs",
    );
  };

  const round = async (): Promise<void> => {
    const reply = await caller.send("POST /workflows/pair/runs", {
      key: String(started.length),
      input: started.length,
    });
    started.push(textIn(expectStatus(reply, "starting a run", 200, 201).json, "id"));
    await work();
  };

  const audit = async (): Promise<string> => {
    for (const [input, id] of started.entries()) {
      const run = await caller.until(`the run ${id} is done`, async () => {
        const { json } = expectStatus(await caller.send(`GET /runs/${id}`), "reading a run", 200);
        if (textIn(json, "state") === "done") return json;
        await work();
        return false;
      });
      if (memberOf(memberOf(memberOf(run, "steps"), "second"), "result") !== input)
        throw new Violation(`the run ${id} is ${JSON.stringify(run)}`);
    }
    const counts = memberOf((await caller.send("GET /queues/steps")).json, "jobs");
    if (numberIn(counts, "done") !== 2 * started.length)
      throw new Violation(`${started.length} runs: ${JSON.stringify(counts)}`);
    return `${started.length} runs`;
  };

  return { clients: [round], audit };
}
