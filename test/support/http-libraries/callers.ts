/** Calls a service through real HTTP libraries. Runs in Node and in workerd, against the servers of `instances.ts`. */
import { Hono } from "hono";
import { hc } from "hono/client";
import { proxy as forward } from "hono/proxy";
import { secureHeaders } from "hono/secure-headers";
import ky from "ky";

/** No call may use this address. */
const origin = "http://127.0.0.1:1";
const api = new Hono().put("/charges/:id", (c) => c.text(""));

/** @param newService returns the service of a new client, which knows of no failure. */
export async function callThroughLibraries(
  newService: () => { readonly fetch: typeof fetch },
): Promise<readonly string[]> {
  const client = hc<typeof api>(origin, { fetch: newService().fetch });
  const payments = newService();
  const proxy = new Hono().all("/payments/*", async (c) => payments.fetch(c.req.raw));
  const secured = new Hono()
    .use(secureHeaders())
    .all("/payments/*", async (c) => forward(c.req.url, { raw: c.req.raw, customFetch: newService().fetch }));
  const large = { method: "POST", body: "a".repeat(2_000_000), headers: { "content-length": "2000000" } };
  const responses = [
    await client.charges[":id"].$put({ param: { id: "7" } }, { init: { body: "hono" } }),
    await ky.put(`${origin}/charges/8?full`, { fetch: newService().fetch, json: "ky", retry: 0, timeout: false }),
    await proxy.request(`${origin}/payments/9`, { method: "PUT", body: "proxy", headers: { expect: "100-continue" } }),
    await proxy.request(`${origin}/payments/large`, large),
    await secured.request(`${origin}/payments/10`, { method: "PUT", body: "secured" }),
  ];
  return Promise.all(responses.map(async (response) => response.text()));
}
