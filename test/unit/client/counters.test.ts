/** `add` after a lost response, and against servers that do not know it. */
import { expect, it } from "vitest";
import { op } from "../../../src/client/index.ts";
import {
  batchOf,
  broken,
  problemOf,
  refuse,
  scripted,
  useVirtualTime,
  within,
  written,
  type Script,
} from "./scripted-server.ts";

useVirtualTime();

const operationsIn = (body: unknown): readonly object[] => (body as { operations: object[] }).operations;

const version030: Script = (request, count) => {
  const at = operationsIn(request.body).findIndex((one) => "add" in one);
  if (at < 0) return { results: operationsIn(request.body).map(() => written) };
  const detail = `operations.${at}.add: this field is not known here; known are put, get, delete`;
  return refuse(400, "invalid-body", { detail })(request, count);
};

it("[G6] repeats an add with the same idempotency key", async () => {
  const { client, requests } = scripted(broken, batchOf({ ...written, value: 1 }));
  await within(5_000, client.add("n", 1));
  expect(requests.map(({ key }) => key)).toEqual([expect.any(String), requests[0]?.key]);
});

it("[G12] asks for an upgrade of an older server, and does not fail the other calls of its request", async () => {
  const { client } = scripted(version030);
  const calls = [client.put("a", "1"), client.add("n", 1), client.batch([op.add("n", 1)])];
  const reason = { message: expect.stringContaining("upgrade Synod to 0.4.0") as unknown, outcome: "not-applied" };
  expect(await within(1000, Promise.allSettled(calls))).toMatchObject([
    { value: { revision: 2 } },
    { reason },
    { reason },
  ]);
});

it("[G12] does not hold up the other calls of its request while a region is older", async () => {
  const refused = { status: 503, problem: problemOf(503, "unknown-semantics") };
  const { client } = scripted(({ body }) => ({
    results: operationsIn(body).map((one) => ("add" in one ? refused : written)),
  }));
  const [add, put] = [client.add("n", 1).catch((error: unknown) => error), client.put("a", "1")];
  expect(await within(1, put)).toMatchObject({ revision: 2 });
  expect(await within(20_000, add)).toMatchObject({ code: "unknown-semantics", outcome: "not-applied" });
});
