/** Writes and reads a run that keeps a late result, and a step that names its failed job. */
import type { Client } from "./client.ts";
import { textIn, type Json } from "./json.ts";
import { claim, longLease, report } from "./requests/jobs.ts";

/** @returns the ids of the run and of its dead job. */
export async function writeLateResult(client: Client): Promise<Json> {
  await client.send("configure", "PUT /queues/pay", { lease: longLease });
  await client.send("define", "PUT /workflows/payouts", { steps: { pay: { queue: "pay", each: "input" } } });
  const { body } = await client.send("start", "POST /workflows/payouts/runs", { input: ["ada", "bob"] });
  const [failing, late] = await claim(client, "claim", "pay", 2);
  await report(client, "fail the run", { ...failing, failed: { message: "no such account", retry: false } });
  await report(client, "finish after the failure", { ...late, done: "paid" });
  return { run: textIn(body, "id"), dead: failing?.id ?? "" };
}

export async function readLateResult(client: Client, notes: Json): Promise<void> {
  const run = `/runs/${textIn(notes, "run")}`;
  await client.send("failed run", `GET ${run}`);
  await client.send("parts", `GET ${run}/steps/pay`);
  await client.send("retry", `POST ${run}/retry`, {});
  await client.send("replaced job", `GET /jobs/${textIn(notes, "dead")}`);
  const [repeated] = await claim(client, "claim the failed part", "pay");
  await report(client, "finish the failed part", { ...repeated, done: "paid later" });
  await client.send("repaired run", `GET ${run}`);
}
