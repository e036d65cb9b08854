/** The address of each view, with the data of the demo. */
import { fillDemo } from "../../../src/cli/demo/fill.ts";
import type { JobPageJson, LeasePageJson, RunPageJson } from "../../../src/client/json-types.ts";
import { undoAfterTest, type Fixture } from "./fixture.ts";

/** These show no data of the server. */
export const forms: readonly string[] = ["new-key", "new-token", "no-such-view"];

export async function demoViews({ synod, ask, namespace }: Fixture): Promise<readonly string[]> {
  const demo = new AbortController();
  undoAfterTest(() => demo.abort());
  await fillDemo(synod, demo.signal);
  await ask("POST", "/tokens", { name: namespace, rules: [{ ns: "*", on: "keys", prefix: "a/", may: ["read"] }] });
  const [job] = (await ask<JobPageJson>("GET", "/queues/emails/jobs?state=dead")).jobs;
  const [run] = (await ask<RunPageJson>("GET", "/workflows/fulfil-order/runs")).runs;
  const [lease] = (await ask<LeasePageJson>("GET", "/leases")).leases;
  const key = await synod.get("features/new-checkout");
  return [
    ...["", "keys", `keys/features%2Fnew-checkout?at=${key?.revision}`, "watch", "leases", `leases/${lease?.id}`],
    ...["locks", "locks/deploy-production", "elections", "elections/scheduler", "decisions/order-1000%2Foutcome"],
    ...["services", "services/payments", "queues", "queues/emails", `jobs/${job?.id}`, "jobs/emails:1-0"],
    ...["workflows", "workflows/fulfil-order", `runs/${run?.id}`, "schedules", "schedules/nightly-report"],
    ...["tokens", `tokens/${namespace}`, "limits", "decisions", "api", "api/listKeys", ...forms],
  ];
}
