/** Authentication of the Consul API: the deployment's token, in every form that Consul's clients send. */
import { createExecutionContext, waitOnExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import gateway from "../../../../../workers/gateway.ts";
import { consulError } from "./client.ts";

async function at(path: string, headers: Record<string, string> = {}): Promise<Response> {
  const context = createExecutionContext();
  const bindings = { ...env, SYNOD_OPEN: "", SYNOD_TOKEN: "the-right-root-token" };
  const response = await gateway.fetch(new Request(`http://synod.test${path}`, { headers }), bindings, context);
  await waitOnExecutionContext(context);
  return response;
}

it.each([
  ["", { "x-consul-token": "the-right-root-token" }],
  ["?token=the-right-root-token", {}],
  ["", { authorization: "Bearer the-right-root-token" }],
])("accepts a request with the token: %j %j", async (query, headers) => {
  expect((await at(`/v1/status/peers${query}`, headers)).status).toBe(200);
});

it.each([
  ["", {}],
  ["?token=wrong", {}],
  ["", { "x-consul-token": "wrong" }],
])("rejects a request without the token: %j %j", async (query, headers) => {
  const [status, text] = await consulError(await at(`/v1/status/peers${query}`, headers));
  expect([status, text]).toEqual([403, "Permission denied: send the deployment's token as X-Consul-Token"]);
});

it("accepts a token in the query string on no other route", async () => {
  expect((await at("/status?token=the-right-root-token")).status).toBe(401);
});
