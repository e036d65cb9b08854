/** Only an API token that may read a job sees the stacks and the workers of its attempts. */
import { expect, it } from "vitest";
import type { ClaimJson } from "../../../../../src/client/json-types.ts";
import { SEMANTICS } from "../../../../../src/store/shared/semantics.ts";
import { Gateway, rule } from "../../../../support/gateway/permissions.ts";

it("[J60] neither the run's reader nor the next worker sees an attempt's stack", async () => {
  const gateway = new Gateway();
  const { root } = gateway;
  gateway.store.driver.semantics = SEMANTICS;
  await root.must("PUT /workflows/w", { steps: { only: { queue: "q" } } });
  const run = String((await root.send("POST /workflows/w/runs", {})).json["id"]);
  const claim = await root.send("POST /queues/q/claims", { worker: "hidden-host" });
  const { id = "", token } = (claim.json as unknown as ClaimJson).jobs[0] ?? {};
  await root.must("POST /attempts", { attempts: [{ id, token, failed: { stack: "hidden-line", after: 0 } }] });

  const other = gateway.token(rule("jobs", "read", "w"), rule("jobs", "work", "q"));
  const responses = [
    await other.send(`GET /jobs/${id}`),
    await other.send(`GET /runs/${run}`),
    await other.send(`GET /runs/${run}/steps/only`),
    await other.send("POST /queues/q/claims", {}),
  ];
  expect(responses.map(({ status }) => status)).toEqual([403, 200, 200, 200]);
  expect(JSON.stringify(responses)).not.toContain("hidden");
  const reader = gateway.token(rule("jobs", "read", "q"));
  const { json } = await reader.send(`GET /jobs/${id}`);
  expect(json["history"]).toMatchObject([{ worker: "hidden-host", stack: "hidden-line" }, { state: "running" }]);
});
