/** A refused duration names its unit. */
import { expect, it } from "vitest";
import { Synod } from "../../../../src/client/index.ts";
import { Gateway } from "../../../support/gateway/permissions.ts";

it.each<[string, object?]>([
  ["PUT /workflows/w", { steps: { a: { sleep: "11d" } } }],
  ["PUT /workflows/w", { steps: { a: { event: "go", within: 1e12 } } }],
  ["PUT /queues/q", { lease: "1m" }],
  ["PUT /queues/q", { backoff: { delay: "1m" } }],
  ["POST /queues/q/jobs", { delay: "1h" }],
  ["PUT /schedules/s", { every: "1h", job: { queue: "q" } }],
  ["POST /leases", { ttl: "30s" }],
  ["PUT /services/s/i", { address: "127.0.0.1", port: 80, ttl: "30s" }],
  ["PUT /kv/a?ttl=30s"],
  ["GET /jobs/q:1-0?wait=30s"],
])("%s %j asks for seconds", async (line, body) => {
  const { status, text } = await new Gateway().root.send(line, body);
  expect([status, text]).toEqual([400, expect.stringContaining("number of seconds")]);
});

it("other numbers are not called seconds", async () => {
  const { root } = new Gateway();
  expect((await root.send("GET /kv/a?consistency=local&max-age=1s")).text).toContain("number of milliseconds");
  expect((await root.send("PUT /queues/q", { attempts: "many" })).text).toContain("whole number from 1");
});

it.each<[object, string]>([
  [{ sleep: "11d" }, "invalid-body"],
  [{ sleep: "11" }, "invalid-argument"],
  [{ slep: 11 }, "invalid-argument"],
  [{ queue: 1 }, "invalid-argument"],
  [{ sleep: 1, after: "b" }, "invalid-argument"],
  [{ sleep: 1, onFailure: 1 }, "invalid-argument"],
])("the library reports the step %j as %s, as its releases do", async (step, code) => {
  const body = { steps: { a: step } };
  const synod = new Synod({ fetch: async () => new Gateway().root.open("PUT /workflows/w", { body }) });
  await expect(synod.workflow("w").put(body as never)).rejects.toMatchObject({
    code,
    message: expect.stringContaining("steps.a.") as unknown,
  });
});
