/** `PUT /workflows/{workflow}` in front of a real store. */
import { expect, it } from "vitest";
import { workflowKey } from "../../../../../src/store/jobs/workflows/keys.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { Gateway } from "../../../../support/gateway/permissions.ts";

it("[X1] a retry gets the stored outcome of a put that has defined the workflow", async () => {
  const { root, store } = new Gateway();
  const put = { type: "put", key: workflowKey("w"), value: utf8("[]"), condition: { type: "always" } } as const;
  store.before = (request) => {
    if (request.type === "write") store.deliver({ ...request, operation: put });
    return "answered";
  };
  const { status, json } = await root.send(
    "PUT /workflows/w",
    { steps: { a: { queue: "q" } } },
    { "idempotency-key": "k" },
  );
  expect([status, json]).toEqual([201, { workflow: "w", version: 1 }]);
});

it("stores the request whose stored form grows most", async () => {
  const { root } = new Gateway();
  // Each of these numbers is stored with 21 digits.
  const step = `{"event":"e","within":1,"otherwise":[${Array.from({ length: 1300 }, () => "1e20").join()}]}`;
  const body = `{"steps":{${Array.from({ length: 10 }, (_, at) => `"s${at}":${step}`).join()}}}`;
  expect(limits.requests.jsonBodyBytes - body.length).toBeLessThan(200);
  expect(await root.must("PUT /workflows/w", body)).toMatchObject({ version: 1 });
});
