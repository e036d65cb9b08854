/** A token that no majority confirms renews instances and ttl checks by sending their stored data again. */
import { expect, it } from "vitest";
import { Gateway, rule, type Client } from "../../../../support/gateway/permissions.ts";

const instance = { address: "127.0.0.1", port: 80, ttl: 30 };
const refusal = { code: "no-quorum", outcome: "not-applied" };

/** @param writes what the token sends while it is still confirmed. */
async function unconfirmedAfter(...writes: readonly (readonly [string, object?])[]): Promise<[Gateway, Client]> {
  const gateway = new Gateway();
  gateway.store.endsLeases = true;
  const token = gateway.token(rule("services", "read write"), rule("locks", "write"));
  for (const [line, body] of writes) await token.must(line, body);
  token.state = "unconfirmed";
  return [gateway, token];
}

it("[Z12] a repeated registration keeps its instance, and gets the response of a confirmed token", async () => {
  const [gateway, token] = await unconfirmedAfter(["PUT /services/web/a", instance], ["PUT /services/web/b", instance]);
  const confirmed = await gateway.root.must("PUT /services/web/a", instance);
  for (const _ of [1, 2, 3]) {
    gateway.store.skip(20_000);
    expect(await token.must("PUT /services/web/a", instance)).toEqual(confirmed);
  }
  expect(await token.must("GET /services/web")).toMatchObject({ instances: [{ instance: "a" }] });
});

it.each([
  ["a changed instance", "a", { ...instance, port: 81 }, {}],
  ["another ttl", "a", { ...instance, ttl: 60 }, {}],
  ["a new instance", "b", instance, {}],
  ["a new owner", "a", instance, { "synod-registration": "other" }],
  ["a sequence number", "a", instance, { "synod-session": "0123456789abcdef", "synod-sequence": "1" }],
])("[Z12] a registration with %s is refused, whatever Synod-Renewal says", async (_, id, body, headers) => {
  const [, token] = await unconfirmedAfter(["PUT /services/web/a", instance]);
  const { json } = await token.send(`PUT /services/web/${id}`, body, { ...headers, "synod-renewal": "now" });
  expect(json).toMatchObject(refusal);
});

it("[Z12] a proposal is refused, although its route declares a permission that the token has", async () => {
  const token = new Gateway().token(rule("decisions", "read write"));
  token.state = "unconfirmed";
  const { json } = await token.send("PUT /decisions/a", {});
  expect(json).toMatchObject({ ...refusal, detail: expect.stringContaining("no majority confirms") as string });
});

it("[Z12] a repeated registration still obeys its guard", async () => {
  const [, token] = await unconfirmedAfter(["PUT /services/web/a", instance]);
  expect((await token.send("PUT /services/web/a", instance, { "if-lock": "l;7" })).status).toBe(412);
});

it("[Z12] a retry with the idempotency key of such a renewal works once the token is confirmed", async () => {
  const [, token] = await unconfirmedAfter(["PUT /services/web/a", instance]);
  const headers = { "idempotency-key": "renewal-1" };
  await token.must("PUT /services/web/a", instance, headers);
  token.state = "confirmed";
  expect(await token.must("PUT /services/web/a", instance, headers)).toMatchObject({ renewed: true });
});

const check = { CheckID: "up", Name: "up", TTL: "30s" };

it.each([
  ["an instance", ["PUT /v1/agent/service/register", { Name: "web", Check: check }]],
  [
    "an instance that ends with it",
    ["PUT /v1/agent/service/register", { Name: "web", Check: { ...check, DeregisterCriticalServiceAfter: "1m" } }],
  ],
  ["a node", ["PUT /v1/agent/check/register", check]],
] as const)("[Z12] a ttl check of %s keeps its state, but gets no new one", async (_, registration) => {
  const [gateway, token] = await unconfirmedAfter(registration, ["PUT /v1/agent/check/pass/up?note=fine"]);
  const status = async (): Promise<unknown> => (await token.must("GET /v1/agent/checks"))["up"];
  for (let count = 0; count < 10; count += 1) {
    gateway.store.skip(20_000);
    await token.must("PUT /v1/agent/check/pass/up?note=fine");
  }
  for (const other of ["pass/up?note=other", "warn/up?note=fine", "fail/up?note=fine"]) {
    expect((await token.send(`PUT /v1/agent/check/${other}`)).text).toBe("No cluster leader");
  }
  expect(await status()).toMatchObject({ Status: "passing", Output: "fine" });

  gateway.store.skip(40_000);
  expect((await token.send("PUT /v1/agent/check/pass/up?note=fine")).text).toBe("No cluster leader");
  expect(await status()).toMatchObject({ Status: "critical" });
});
