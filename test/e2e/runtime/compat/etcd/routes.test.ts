/** Tests the general parts of the etcd API: paths, methods, authentication, unsupported calls and status. */
import { createExecutionContext, waitOnExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, expect, it } from "vitest";
import type { Bindings } from "../../../../../workers/bindings.ts";
import gateway from "../../../../../workers/gateway.ts";
import { freshNamespace, get, send } from "../../../../runtime/api.ts";
import { b64, etcd, etcdError, post } from "./client.ts";
import { ClientEnd, upgrade } from "../../../../runtime/sockets.ts";

describe("paths and methods", () => {
  it.each(["/v3/nothing", "/v3", "/v3/", "/v3/kv", "/v3/kv/lease/keepalive", "/v3/constructor"])(
    "%s is nothing",
    async (path) => {
      const response = await post(path);
      expect([response.status, await response.text()]).toEqual([404, "Not Found\n"]);
    },
  );

  it.each(["GET", "PUT", "DELETE", "OPTIONS"])("%s is not for calls", async (method) => {
    const response = await send(method, "/v3/kv/range");
    expect([response.status, await response.text()]).toEqual([405, "Method Not Allowed\n"]);
  });

  it("has a version and a health of its own", async () => {
    const ns = freshNamespace();
    expect(await (await get(`${ns}/version`)).json()).toEqual({ etcdserver: "3.4.23", etcdcluster: "3.4.0" });
    expect(await (await get(`${ns}/health`)).json()).toEqual({ health: "true" });
    expect((await post("/version")).status).toBe(405);
  });

  it("reports an invalid namespace in etcd's format", async () => {
    expect(await etcdError(await post("/ns/BAD/v3/kv/range"))).toEqual([400, 3, expect.stringContaining("namespace")]);
  });
});

describe("members and maintenance", () => {
  it("shows one member for each region, with the address of the request", async () => {
    const ns = freshNamespace();
    const { members } = await etcd(`${ns}/v3/cluster/member/list`);
    expect(members).toHaveLength(3);
    expect(members).toContainEqual({
      ID: expect.stringMatching(/^[0-9]+$/) as unknown,
      name: "wnam",
      peerURLs: [`http://synod.test${ns}`],
      clientURLs: [`http://synod.test${ns}`],
    });
    await etcd(`${ns}/v3/kv/put`, { key: b64("a") });
    const status = await etcd(`${ns}/v3/maintenance/status`);
    expect(status).toMatchObject({ version: "3.4.23", header: { revision: "2" } });
    expect(Number(status["dbSize"])).toBeGreaterThan(4096);
    expect((members as { ID: string }[]).map(({ ID }) => ID)).toContain(status["leader"]);
    expect(await etcd(`${ns}/v3/maintenance/hash`)).toMatchObject({ hash: expect.any(Number) as unknown });
    expect(await etcd(`${ns}/v3/maintenance/alarm`)).toEqual({});
    expect(await etcd(`${ns}/v3/maintenance/defragment`)).toEqual({});
  });

  it.each([
    "cluster/member/add",
    "cluster/member/remove",
    "cluster/member/update",
    "cluster/member/promote",
    "maintenance/snapshot",
    "maintenance/transfer-leadership",
  ])("%s is not supported, and says so", async (call) => {
    expect(await etcdError(await post(`/v3/${call}`))).toEqual([
      501,
      12,
      expect.stringContaining("not supported by Synod"),
    ]);
  });

  it("hashes the present under the names of etcd 3.5, and no past", async () => {
    const ns = freshNamespace();
    await etcd(`${ns}/v3/kv/put`, { key: b64("a") });
    const hashed = await etcd(`${ns}/v3/maintenance/hash`);
    // A lease makes no revision.
    await etcd(`${ns}/v3/lease/grant`, { TTL: 600 });
    for (const call of ["maintenance/hashkv", "kv/hashkv"]) {
      expect(await etcd(`${ns}/v3/${call}`, { revision: 2 })).toEqual(hashed);
      expect((await etcdError(await post(`${ns}/v3/${call}`, { revision: 1 })))[0]).toBe(501);
    }
  });

  it("answers streams over a WebSocket", async () => {
    const ns = freshNamespace();
    const client = new ClientEnd(await upgrade(`${ns}/v3/watch`));
    const next = async (): Promise<unknown> => JSON.parse(String(await client.first(() => true)));
    client.send({ create_request: { key: b64("a") } });
    expect(await next()).toMatchObject({ result: { created: true } });
    await etcd(`${ns}/v3beta/kv/put`, { key: b64("a"), value: b64("1") });
    expect(await next()).toMatchObject({ result: { events: [{ kv: { value: b64("1") } }] } });
    client.send({ cancel_request: { watch_id: 0 } });
    expect(await next()).toMatchObject({ result: { canceled: true } });
    client.socket.close(1000);
    const leases = new ClientEnd(await upgrade(`${ns}/v3/lease/keepalive`));
    leases.send({ ID: 7 });
    expect(JSON.parse(String(await leases.first(() => true)))).toMatchObject({ result: { ID: "7" } });
    leases.socket.close(1000);
  });

  it("refuses a value that is too large in etcd's words", async () => {
    const value = b64("v".repeat(1_600_000));
    const refused = await post(`${freshNamespace()}/v3/kv/put`, { key: b64("a"), value });
    expect(await etcdError(refused)).toEqual([400, 3, "etcdserver: request is too large"]);
  });

  it("takes every member id of 64 bits in an alarm", async () => {
    for (const memberID of ["9223372036854775808", "18446744073709551615", "-1"]) {
      expect(await etcd("/v3/maintenance/alarm", { action: "DEACTIVATE", memberID })).toEqual({});
    }
    expect((await etcdError(await post("/v3/maintenance/alarm", { memberID: "18446744073709551616" })))[0]).toBe(400);
  });

  it("raises no alarms", async () => {
    expect((await etcdError(await post("/v3/maintenance/alarm", { action: "ACTIVATE" })))[0]).toBe(501);
  });
});

describe("authentication, which is off", () => {
  it.each([
    ["authenticate", { name: "root" }, 412, 9, "etcdserver: authentication is not enabled"],
    ["authenticate", { name: "root", password: "x" }, 412, 9, "etcdserver: authentication is not enabled"],
    ["enable", {}, 412, 9, "etcdserver: root user does not exist"],
    ["user/get", { name: "x" }, 412, 9, "etcdserver: user name not found"],
    ["role/get", { role: "x" }, 412, 9, "etcdserver: role name not found"],
    ["user/add", {}, 400, 3, "etcdserver: user name is empty"],
    ["user/add", { name: "x" }, 501, 12, "etcdserver: not supported by Synod: adding a user"],
    ["role/add", { name: "x" }, 501, 12, "etcdserver: not supported by Synod: adding a role"],
  ])("%s %j", async (call, message, status, code, text) => {
    expect(await etcdError(await post(`/v3/auth/${call}`, message))).toEqual([status, code, text]);
  });

  it.each(["user/list", "role/list", "disable"])("%s", async (call) => {
    expect(await etcd(`${freshNamespace()}/v3/auth/${call}`)).toEqual({ header: { revision: "1" } });
  });
});

describe("authentication", () => {
  async function at(bindings: Partial<Bindings>, init: RequestInit, path = "/v3/kv/range"): Promise<Response> {
    const context = createExecutionContext();
    const request = new Request(`http://synod.test${path}`, { method: "POST", body: '{"key":"YQ=="}', ...init });
    const response = await gateway.fetch(request, { ...env, ...bindings }, context);
    await waitOnExecutionContext(context);
    return response;
  }
  const closed = { SYNOD_OPEN: "", SYNOD_TOKEN: "the-right-root-token" };

  it("is the bearer of the token", async () => {
    expect(await etcdError(await at(closed, {}))).toEqual([401, 16, "etcdserver: invalid auth token"]);
    const wrong = await at(closed, { headers: { authorization: "Bearer wrong" } });
    expect(await etcdError(wrong)).toEqual([401, 16, "etcdserver: invalid auth token"]);
    expect((await at(closed, { headers: { authorization: "Bearer the-right-root-token" } })).status).toBe(200);
    const unset = await at({ SYNOD_OPEN: "", SYNOD_TOKEN: "" }, {});
    expect((await etcdError(unset)).slice(0, 2)).toEqual([503, 14]);
  });

  it.each(["/v3", "/v3beta", "/v3alpha"])(
    "logs in with the token as its password at %s, and sends it bare",
    async (v3) => {
      const login = async (password: string) =>
        at(closed, { body: JSON.stringify({ name: "root", password }) }, `${v3}/auth/authenticate`);
      const failed = "etcdserver: authentication failed, invalid user ID or password";
      expect(await etcdError(await login("wrong"))).toEqual([400, 3, failed]);
      const { token } = await (await login("the-right-root-token")).json<{ readonly token: string }>();
      expect((await at(closed, { headers: { authorization: token } }, `${v3}/kv/range`)).status).toBe(200);
      expect((await at(closed, { headers: { authorization: "wrong" } }, `${v3}/kv/range`)).status).toBe(401);
      const status = await at(closed, { body: "{}" }, `${v3}/auth/status`);
      expect(await status.json()).toMatchObject({ enabled: true });
      expect((await at(closed, { body: "{}" }, `${v3}/cluster/member/list`)).status).toBe(200);
      expect((await at(closed, { body: "{}" }, `${v3}/maintenance/status`)).status).toBe(401);
      // The other APIs accept no token without its scheme.
      expect((await at(closed, { method: "GET", body: null, headers: { authorization: token } }, "/kv/a")).status).toBe(
        401,
      );
    },
  );

  it.each([
    "/version",
    "/health",
    "/livez",
    "/livez/serializable_read",
    "/readyz",
    "/readyz/linearizable_read",
    "/readyz/serializable_read",
    "/readyz/data_corruption",
    "/readyz/non_learner",
  ])("gets %s before it logs in", async (path) => {
    const asked = { method: "GET", body: null };
    expect((await at(closed, asked, path)).status).toBe(200);
    const isStored = path === "/health" || path.startsWith("/readyz");
    expect((await at(closed, asked, `/ns/other${path}`)).status).toBe(isStored ? 401 : 200);
  });

  it.each(["/version", "/health", "/livez", "/readyz", "/readyz/serializable_read", "/v3/unknown", "/v3/kv/range"])(
    "gets no response to GET %s that a cache may keep",
    async (path) => {
      const response = await at({}, { method: "GET", body: null }, path);
      expect(response.headers.get("cache-control")).toBe("no-store");
    },
  );

  it("is no page of another origin, where there is no token", async () => {
    const stranger = { headers: { origin: "http://elsewhere.test" } };
    expect((await etcdError(await at({}, stranger))).slice(0, 2)).toEqual([403, 7]);
    expect((await at({}, { headers: { origin: "http://synod.test" } })).status).toBe(200);
  });

  it("sends nothing compressed", async () => {
    const response = await at({}, { headers: { "content-encoding": "gzip" } });
    expect((await etcdError(response)).slice(0, 2)).toEqual([400, 3]);
  });
});

it("[X1] grants one lease to a request and its retry, and tells both its id", async () => {
  const ns = freshNamespace();
  const grant = async (): Promise<unknown> => {
    const sent = { headers: { "idempotency-key": "once" }, body: '{"TTL":600}' };
    const granted: { readonly ID: string } = await (await send("POST", `${ns}/v3/lease/grant`, sent)).json();
    return granted.ID;
  };
  const id = await grant();
  expect(await grant()).toBe(id);
  expect(await etcd(`${ns}/v3/lease/leases`)).toMatchObject({ leases: [{ ID: id }] });
});
