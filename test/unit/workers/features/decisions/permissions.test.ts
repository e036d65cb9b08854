/** Each proposal of a request has its own permission check, audit line and idempotency key. */
import { expect, it, onTestFinished, vi } from "vitest";
import { limits } from "../../../../../src/support/limits.ts";
import type { Transport } from "../../../../../workers/adapters/port.ts";
import { charge } from "../../../../../workers/http/permissions/token-limits.ts";
import { AcceptorObjects } from "../../../../support/acceptor-objects.ts";
import { Gateway, rule, type Client } from "../../../../support/gateway/permissions.ts";
import { idsOf } from "./observing.ts";

function createGateway(): { readonly gateway: Gateway; readonly lines: readonly unknown[] } {
  const [gateway, lines] = [new Gateway(), [] as unknown[]];
  const request = { method: "POST", url: "http://synod.test/ns/n/decisions" };
  const client = { request, isAudited: true, address: () => "192.0.2.1" };
  gateway.context = { ...gateway.context, client, transport: { call: new AcceptorObjects().transport } };
  const log = vi.spyOn(console, "log").mockImplementation((text: string) => {
    for (const line of text.split("\n")) lines.push(JSON.parse(line));
  });
  onTestFinished(() => log.mockRestore());
  return { gateway, lines };
}

async function statusesOf(client: Client, ...ids: readonly string[]): Promise<readonly number[]> {
  const proposals = ids.map((id) => ({ id, value: "secret", idempotencyKey: "k" }));
  const { results } = await client.must("POST /decisions", { proposals });
  return (results as readonly { readonly status: number }[]).map(({ status }) => status);
}

const need = (name: string): object => ({ ns: "n", on: "decisions", may: "write", name });

it("[Z2] [Z19] each proposal is permitted and logged by itself", async () => {
  const { gateway, lines } = createGateway();
  const app = gateway.token(rule("decisions", "write", "a/"), rule("decisions", "read", "b/"));
  // The library sends the empty id in place of an aborted call, which must not look like an attack in the log.
  expect(await statusesOf(app, "a/1", "b/1", "", "a/2")).toEqual([201, 403, 400, 201]);
  await gateway.store.pass(2_000);
  const written = { audit: "write", token: "t1", operation: "propose", outcome: "applied" };
  expect(lines).toMatchObject([
    { audit: "refused", token: "t1", missing: need("b/1") },
    { ...written, resources: [need("a/1")] },
    { ...written, resources: [need("a/2")] },
  ]);
  expect(JSON.stringify(lines)).not.toContain("secret");
  expect((await app.send("GET /decisions/b/1")).status).toBe(404);
});

it("[Z19] the lines of a full request fit its log, also with the longest ids", async () => {
  const { gateway, lines } = createGateway();
  // JSON doubles each quotation mark.
  const ids = idsOf(limits.decisions.groupDecisions).map((id) => id.padEnd(limits.requests.decisionIdBytes, '"'));
  expect(await statusesOf(gateway.token(rule("decisions", "write")), ...ids)).toEqual(ids.map(() => 201));
  await gateway.store.pass(2_000);
  expect(lines).toMatchObject(ids.map((id) => ({ resources: [need(id)] })));
  // The names of token, subject and namespace may be longer than here, and other requests' lines may be added.
  const spareBytes = ids.length * 3 * limits.tokens.auditTextCharacters + limits.tokens.auditEventCharacters;
  expect(JSON.stringify(lines).length + spareBytes).toBeLessThan(256 * 1024);
});

it("[F14] a refused proposal calls no acceptor, and a failed search for the set writes no audit line", async () => {
  const { gateway, lines } = createGateway();
  const call = vi.fn<Transport["call"]>(async () => null);
  gateway.context = { ...gateway.context, transport: { call } };
  const app = gateway.token(rule("decisions", "write", "a/"));
  expect(await statusesOf(app, "b/1")).toEqual([403]);
  expect(call).not.toHaveBeenCalled();
  expect((await app.send("POST /decisions", { proposals: [{ id: "a/1", value: "v" }] })).status).toBe(503);
  await gateway.store.pass(2_000);
  expect(lines).toMatchObject([{ audit: "refused" }]);
});

it("[Z6] [Z19] concurrent requests of two tokens keep their own keys and audit lines", async () => {
  const { gateway, lines } = createGateway();
  const tokens = [1, 2].map(() => gateway.token(rule("decisions", "write")));
  const statuses = (await Promise.all(tokens.map(async (token) => statusesOf(token, "a")))).flat();
  expect(new Set(statuses)).toEqual(new Set([200, 201]));
  await gateway.store.pass(2_000);
  for (const token of ["t1", "t2"])
    expect(lines).toContainEqual(expect.objectContaining({ token, resources: [need("a")] }));
  const repeated = tokens.map(async (token) => token.send("PUT /decisions/a", "secret", { "idempotency-key": "k" }));
  expect((await Promise.all(repeated)).map(({ status }) => status)).toEqual(statuses);
});

it("[Z15] sixty proposals in one request use up a token's rate", async () => {
  const { gateway } = createGateway();
  const app = Object.assign(gateway.token(rule("decisions", "write")), { rate: 60 });
  expect(charge(app.context, 0)).toBeNull();
  const ids = Array.from({ length: 60 }, (_, index) => `d${index}`);
  expect(await statusesOf(app, ...ids)).toEqual(ids.map(() => 201));
  expect(charge(app.context, 0)?.code).toBe("rate-limited");
});

it("[Z2] a token lists and awaits only the decisions of its prefix, also with the cursor of another list", async () => {
  const { gateway } = createGateway();
  await statusesOf(gateway.root, "a/1", "a/2", "b/1", "c/1");
  const app = gateway.token(rule("decisions", "read", "b/"));
  expect(await app.must("GET /decisions?prefix=b/")).toMatchObject({ decisions: [{ id: "b/1" }], cursor: null });
  for (const rest of ["", "?prefix=b", "/a/1?wait=1", "/a/9?wait=1"])
    expect((await app.send(`GET /decisions${rest}`)).status, rest).toBe(403);
  const { cursor } = await gateway.root.must("GET /decisions?limit=1");
  expect((await app.send(`GET /decisions?prefix=b/&cursor=${String(cursor)}`)).json["code"]).toBe("invalid-cursor");
});
