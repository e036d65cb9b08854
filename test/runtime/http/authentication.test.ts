/** Authentication: the bearer token at the gateway, and the secret at the internal entrypoint. */
import { createExecutionContext, waitOnExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, expect, it, vi } from "vitest";
import { requestTimer } from "../../../workers/adapters/timers.ts";
import type { Bindings } from "../../../workers/bindings.ts";
import { contextFrom } from "../../../workers/arrival.ts";
import gateway from "../../../workers/gateway.ts";
import { RegionEntrypoint } from "../../../workers/gateway/region-entrypoint.ts";
import { expectProblem, freshNamespace, problemIn } from "../api.ts";

async function at(bindings: Partial<Bindings>, path: string, init: RequestInit = {}): Promise<Response> {
  const context = createExecutionContext();
  const response = await gateway.fetch(new Request(`http://synod.test${path}`, init), { ...env, ...bindings }, context);
  await waitOnExecutionContext(context);
  return response;
}

const closed = { SYNOD_OPEN: "", SYNOD_TOKEN: "the-right-root-token" };
const bearing = (value: string): RequestInit => ({ headers: { authorization: value } });

describe("the token", () => {
  it.each(["/", "/kv/a", "/status", "/nowhere", "/ns/BAD/kv/a"])("is needed for %s", async (path) => {
    const response = await at(closed, path);
    expect(response.headers.get("www-authenticate")).toBe('Bearer realm="synod"');
    await expectProblem(response, 401, "unauthorized");
  });

  it.each([
    "Bearer wrong",
    "Bearer",
    "Bearer ",
    "Basic the-right-root-token",
    "the-right-root-token",
    "Bearer the-right-root-token right",
    "Bearer The-Right-Root-Token",
    "",
  ])("is not %j", async (header) => {
    await expectProblem(await at(closed, "/", bearing(header)), 401, "unauthorized");
  });

  it.each(["Bearer the-right-root-token", "bearer the-right-root-token", "BEARER  the-right-root-token"])(
    "is %j",
    async (header) => {
      expect((await at(closed, "/", bearing(header))).status).toBe(200);
    },
  );

  it("keeps writes out, and says that nothing happened", async () => {
    await expectProblem(await at(closed, "/kv/a", { method: "PUT", body: "x" }), 401, "unauthorized", "not-applied");
  });

  it.each([{}, { SYNOD_TOKEN: "" }])("must be set: %j", async (bindings) => {
    const response = await at({ SYNOD_OPEN: "false", ...bindings }, "/", bearing("Bearer x"));
    const problem = await problemIn(response);
    expect(problem).toMatchObject({ code: "token-not-set", status: 503, retryable: false });
    expect(problem["detail"]).toMatch(/wrangler secret put SYNOD_TOKEN.*\.dev\.vars.*cloudflare\.config\.ts/);
  });

  it("is not asked for where the gateway is open", async () => {
    expect((await at({ SYNOD_OPEN: "true", SYNOD_TOKEN: "the-right-root-token" }, "/")).status).toBe(200);
  });

  it("keeps decisions out of shared caches", async () => {
    const ns = freshNamespace();
    const headers = { authorization: "Bearer the-right-root-token" };
    expect((await at(closed, `${ns}/decisions/a`, { method: "PUT", body: "x", headers })).status).toBe(201);
    const shown = await at(closed, `${ns}/decisions/a`, { headers });
    expect(shown.headers.get("cache-control")).toBe("private, max-age=31536000, immutable");
    await expectProblem(await at(closed, `${ns}/decisions/a`), 401, "unauthorized");
  });
});

it("lets no stack out when something unexpected happens", async () => {
  const broken: Partial<Bindings> = {};
  Object.defineProperty(broken, "SYNOD_OPEN", {
    enumerable: true,
    get() {
      throw new Error("a secret");
    },
  });
  const context = createExecutionContext();
  const log = vi.spyOn(console, "error").mockImplementation(() => undefined);
  const bindings = Object.create(env, Object.getOwnPropertyDescriptors(broken)) as Bindings;
  const response = await gateway.fetch(new Request("http://synod.test/kv/a", { method: "PUT" }), bindings, context);
  const problem = await problemIn(response);
  expect(problem).toMatchObject({ code: "internal", status: 500, outcome: "unknown", retryable: false });
  expect(JSON.stringify(problem)).not.toMatch(/secret|\.ts/);
  expect(log).toHaveBeenCalledWith(expect.stringContaining("a secret"));
  log.mockRestore();
});

describe("a deployment that makes no sense", () => {
  it.each(["", "wnam", "wnam,enam", "wnam,enam,mars", "wnam,enam,wnam"])("says so: %j", async (regions) => {
    await expectProblem(await at({ SYNOD_REGIONS: regions }, "/"), 500, "misconfigured");
  });
});

describe("the internal entrypoint", () => {
  const entrypoint = (bindings: Partial<Bindings> = {}): RegionEntrypoint =>
    new RegionEntrypoint(createExecutionContext(), { ...env, SYNOD_SECRET: "s3", ...bindings });
  const here = { namespace: "default", region: "wnam" };

  it("calls the objects of this process", async () => {
    const told = await entrypoint().call("s3", "clock", here, "");
    expect(JSON.parse(told)).toMatchObject({ region: "wnam", dataCentre: "local" });
  });

  it.each([undefined, null, "", "wrong", 3, ["s3"]])("stays shut to %j", async (secret) => {
    await expect(entrypoint().call(secret, "clock", here, "")).rejects.toThrow("wrong secret");
    await expect(entrypoint().open(secret, "nowhere", here)).rejects.toThrow("wrong secret");
  });

  it("is not there without a secret", async () => {
    await expect(entrypoint({ SYNOD_SECRET: "" }).call("", "clock", here, "")).rejects.toThrow(
      "accepts no calls of other processes",
    );
  });

  it.each([
    ["nowhere", here],
    ["constructor", here],
    [null, here],
    ["clock", null],
    ["clock", "default/wnam"],
    ["clock", { namespace: "default" }],
    ["clock", { namespace: "default", region: "mars" }],
    ["clock", { namespace: "BAD", region: "wnam" }],
  ])("has no port %j at %j", async (port, address) => {
    await expect(entrypoint().call("s3", port, address, "")).rejects.toThrow("no such port");
  });

  it("calls no object that another process holds", async () => {
    await expect(entrypoint({ SYNOD_HOME: "enam" }).call("s3", "clock", here, "")).rejects.toThrow("no such port");
    expect(await entrypoint({ SYNOD_HOME: "wnam" }).call("s3", "clock", here, "")).toContain("wnam");
  });

  it("takes no more than a message", async () => {
    for (const message of [undefined, 3, "x".repeat(8 * 1024 * 1024 + 1)]) {
      await expect(entrypoint().call("s3", "acceptor", here, message)).rejects.toThrow("no such message");
    }
  });

  it("opens connections only between replicas, and from replicas to acceptors", async () => {
    await expect(entrypoint().open("s3", "clock", here)).rejects.toThrow("no connections to clock");
    await expect(entrypoint().open("s3", "client", here)).rejects.toThrow("no connections to client");
  });

  it("serves no route of the API", async () => {
    expect((await entrypoint().fetch(new Request("http://synod/kv/a"))).status).toBe(404);
  });
});

describe("the time for waiting", () => {
  it("goes on when this machine's clock is set back", () => {
    const execution = { waitUntil: () => undefined };
    const context = contextFrom(env, { namespace: "n", region: "wnam" }, execution, requestTimer);
    const [before, read] = [context.now(), Date.now()];
    const set = vi.spyOn(Date, "now").mockReturnValue(read - 2_000);
    expect(context.now()).toBeGreaterThan(before);
    set.mockReturnValue(read - 2_000 + 500);
    expect(context.now() - before).toBeGreaterThanOrEqual(500);
    expect(context.clock()).toBeLessThan(read);
    set.mockRestore();
  });
});

describe("a token with characters that a subprotocol may not have", () => {
  it.each([
    ["twelve-chars-a/b+c==", "dHdlbHZlLWNoYXJzLWEvYitjOQ", 401],
    ["twelve-chars-a/b+c==", "dHdlbHZlLWNoYXJzLWEvYitjPT0", 101],
    ["twelve-chars-a???>>>???", "dHdlbHZlLWNoYXJzLWE_Pz8-Pj4_Pz8", 101],
  ])("%s may come as base64url: %s", async (token, encoded, status) => {
    const headers = { upgrade: "websocket", "sec-websocket-protocol": `synod, bearer-base64url.${encoded}` };
    const response = await at({ SYNOD_OPEN: "", SYNOD_TOKEN: token }, "/time", { headers });
    response.webSocket?.accept();
    response.webSocket?.close();
    expect(response.status).toBe(status);
  });
});

describe("SYNOD_PUBLIC_TIME", () => {
  const offered = { ...closed, SYNOD_PUBLIC_TIME: "true" };

  it.each(["/time", "/time?region=weur&nonce=a", "/time/regions?t1=1", "/time/keys", "/ns/team/time"])(
    "opens %s, which otherwise needs a token",
    async (path) => {
      await expectProblem(await at(closed, path), 401, "unauthorized");
      await expectProblem(await at({ ...closed, SYNOD_PUBLIC_TIME: "false" }, path), 401, "unauthorized");
      const response = await at(offered, path, { headers: { origin: "https://elsewhere.test" } });
      expect([response.status, response.headers.get("access-control-allow-origin")]).toEqual([200, "*"]);
    },
  );

  it("opens the WebSocket", async () => {
    const socket = (await at(offered, "/time", { headers: { upgrade: "websocket" } })).webSocket;
    socket?.accept();
    const answer = new Promise((resolve) => socket?.addEventListener("message", ({ data }) => resolve(data)));
    socket?.send('{"t1":7,"region":"weur"}');
    expect(JSON.parse((await answer) as string)).toMatchObject({ t1: 7, region: "weur" });
    socket?.close();
  });

  it.each(["/", "/kv/time", "/status", "/time/other", "/timers", "/tokens/self"])("does not open %s", async (path) => {
    await expectProblem(await at(offered, path), 401, "unauthorized");
  });

  it("still refuses a wrong token, and a deployment without a root token", async () => {
    await expectProblem(await at(offered, "/time", bearing("Bearer wrong")), 401, "unauthorized");
    await expectProblem(await at({ ...offered, SYNOD_TOKEN: "" }, "/time"), 503, "token-not-set");
  });

  it.each(["/time", "/time?region=weur", "/time/regions"])("keeps the rate limit of %s", async (path) => {
    const spent = { limit: async () => Promise.resolve({ success: false }) };
    const headers = { "cf-connecting-ip": "203.0.113.1" };
    await expectProblem(await at({ ...offered, TIME_RATE: spent }, path, { headers }), 429, "rate-limited");
  });
});

describe("[Z15] the limit of an address on requests for the time", () => {
  const spent = { TIME_RATE: { limit: async () => Promise.resolve({ success: false }) } };
  const withToken = { "cf-connecting-ip": "203.0.113.1", authorization: "Bearer the-right-root-token" };

  it.each(["/time", "/time?region=weur", "/time/regions"])("spares %s with a token", async (path) => {
    expect((await at({ ...closed, ...spent }, path, { headers: withToken })).status).toBe(200);
  });

  it("spares the messages of a WebSocket with a token", async () => {
    const headers = { ...withToken, upgrade: "websocket" };
    const { status, webSocket } = await at({ ...closed, ...spent }, "/time", { headers });
    expect(status).toBe(101);
    webSocket?.accept();
    const answer = new Promise((resolve) => webSocket?.addEventListener("message", ({ data }) => resolve(data)));
    webSocket?.send("{}");
    expect(await answer).toContain('"t2":');
    webSocket?.close();
  });

  it.each(["127.0.0.1", "::1", "172.17.0.1"])("spares %s only if the server needs no token", async (address) => {
    const headers = { "cf-connecting-ip": address };
    expect((await at(spent, "/time", { headers })).status).toBe(200);
    expect((await at({ ...closed, ...spent, SYNOD_PUBLIC_TIME: "true" }, "/time", { headers })).status).toBe(429);
  });
});

describe("a web page", () => {
  const open = { SYNOD_OPEN: "true", SYNOD_HOSTS: "synod.test,synod.example" };
  const foreign = { origin: "https://elsewhere.test" };
  const sent = async (path: string, headers: Readonly<Record<string, string>>, more: RequestInit = {}, bindings = {}) =>
    at({ ...open, ...bindings }, path, { method: "POST", body: "{}", headers, ...more });

  it.each(["/txn", "/kv/a", "/locks/a", "/nowhere", "/decisions/a", "/ns/x/txn", "/services/a"])(
    "of another origin may not send to %s",
    async (path) => {
      const response = await sent(path, foreign);
      expect(response.headers.get("access-control-allow-origin")).toBeNull();
      await expectProblem(response, 401, "unauthorized", "not-applied");
    },
  );

  it.each(["null", "http://synod.test:81", "https://synod.test", "http://localhost.elsewhere.test"])(
    "of the origin %s is of another one",
    async (origin) => expect((await sent("/nowhere", { origin })).status).toBe(401),
  );

  it.each(["http://synod.test", "http://localhost:3000", "http://127.0.0.1:5173"])(
    "of the origin %s is let in",
    async (origin) => expect((await sent("/nowhere", { origin })).status).toBe(404),
  );

  it("that only includes what it cannot read is refused, and a link to here is followed", async () => {
    const included = { "sec-fetch-site": "cross-site", "sec-fetch-mode": "no-cors" };
    const read = { method: "GET", body: null };
    expect((await sent("/", included, read)).status).toBe(401);
    expect((await sent("/", { ...included, "sec-fetch-mode": "navigate" }, read)).status).toBe(200);
  });

  const named = async (host: string, path = "/"): Promise<Response> => {
    const context = createExecutionContext();
    const response = await gateway.fetch(new Request(`http://${host}${path}`), { ...env, ...open }, context);
    await waitOnExecutionContext(context);
    return response;
  };

  it("whose own name leads to this machine is refused", async () => {
    const hosts = ["rebound.example", "rebound.example:8787", "1.2.3.4.rebound.example", "rebound.example."];
    for (const host of [...hosts, "a.local.example", "a.notlocal", "a.xn--p1ai", "in-addr.arpa"]) {
      expect((await named(host)).status, host).toBe(401);
    }
    for (const host of ["localhost:1", "127.0.0.1:1", "[::1]:1", "10.0.0.7", "a.localhost", "synod", "synod.example"]) {
      expect((await named(host)).status, host).toBe(200);
    }
  });

  it.each([
    ...["host.docker.internal:8787", "HOST.Docker.Internal", "pi.local", "localhost.", "nas.home.arpa", "synod.lan"],
    ...["synod.default", "synod.team-1", "synod.shop.svc", "synod.shop.svc.cluster.local.", "synod.service.consul"],
  ])("cannot have the name %s, so it is accepted", async (host) => {
    for (const path of ["/", "/version", "/v1/catalog/datacenters"]) expect((await named(host, path)).status).toBe(200);
  });

  it.each(["/kv/a", "/status", "/health", "/v3/kv/range", "/v1/kv/a", "/agent/a/v1/agent/self", "/dns-query", "/time"])(
    "with an unknown name is told of SYNOD_HOSTS at %s",
    async (path) => expect(await (await named("rebound.example", path)).text()).toContain("SYNOD_HOSTS"),
  );

  it("may read the time, whatever its origin", async () => {
    const response = await sent("/time", foreign, { method: "GET", body: null });
    expect(response.status).toBe(200);
    expect(response.headers.get("access-control-allow-origin")).toBe("*");
  });

  it("of a listed origin may read and write, with a token where one is asked for", async () => {
    const listed = { SYNOD_ORIGINS: "https://other.test, https://elsewhere.test" };
    const put = { method: "PUT", body: "x" };
    for (const bindings of [listed, { ...listed, ...closed }]) {
      const response = await sent(
        "/ns/cors/kv/a",
        { ...foreign, authorization: "Bearer the-right-root-token" },
        put,
        bindings,
      );
      expect(response.ok).toBe(true);
      expect(response.headers.get("access-control-allow-origin")).toBe("https://elsewhere.test");
      expect(response.headers.get("access-control-expose-headers")).toBe("*");
      expect(response.headers.get("vary")).toContain("Origin");
    }
    const refused = await sent("/ns/cors/kv/a", foreign, put, { ...listed, ...closed });
    expect(refused.status).toBe(401);
    expect(refused.headers.get("access-control-allow-origin")).toBe("https://elsewhere.test");
  });

  it.each([
    ["https://elsewhere.test", "https://elsewhere.test", 200],
    ["https://elsewhere.test", "*", 200],
    ["https://elsewhere.test", "https://other.test", 403],
    ["http://localhost:3000", "http://localhost:3000", 200],
    ["http://localhost:3000", "", 403],
    ["http://localhost:3000", "https://other.test", 403],
  ])("of %s writes by Consul's API only if it is listed in '%s'", async (origin, listed, status) => {
    const response = await sent("/ns/cors/v1/kv/a", { origin }, { method: "PUT" }, { SYNOD_ORIGINS: listed });
    expect(response.status).toBe(status);
    expect(response.headers.get("access-control-allow-origin")).toBe(status === 200 ? origin : null);
  });

  it.each([
    ["https://elsewhere.test/", 204],
    ["https://Elsewhere.test:443", 204],
    ["https://elsewhere.test/app", 401],
    ["https://elsewhere.test:8443/", 401],
    ["http://elsewhere.test/", 401],
  ])("is compared with the origin of the listed address %s", async (address, status) => {
    const asked = { ...foreign, "access-control-request-method": "PUT" };
    const bindings = { ...closed, SYNOD_ORIGINS: address };
    expect((await sent("/kv/a", asked, { method: "OPTIONS", body: null }, bindings)).status).toBe(status);
  });

  it("that is not listed is told of SYNOD_ORIGINS in the refusal of its preflight", async () => {
    const asked = { origin: "http://127.0.0.1:5173", "access-control-request-method": "PUT" };
    for (const bindings of [open, closed]) {
      const response = await sent("/kv/a", asked, { method: "OPTIONS", body: null }, bindings);
      expect([response.status, response.headers.get("access-control-allow-origin")]).toEqual([401, null]);
      expect(await response.text()).toContain("SYNOD_ORIGINS");
    }
  });

  it("that is not listed gets Consul's response to a preflight, to which a proxy can add CORS headers", async () => {
    const asked = { origin: "http://127.0.0.1:5173", "access-control-request-method": "PUT" };
    const response = await sent("/v1/kv/a", asked, { method: "OPTIONS", body: null });
    expect([response.status, response.headers.get("access-control-allow-origin")]).toEqual([200, null]);
  });

  it("gets a preflight answer without a token", async () => {
    const asked = {
      "access-control-request-method": "PUT",
      "access-control-request-headers": "authorization, if-match",
    };
    const preflight = async (headers: Readonly<Record<string, string>>): Promise<Response> =>
      sent(
        "/kv/a",
        { ...asked, ...headers },
        { method: "OPTIONS", body: null },
        { ...closed, SYNOD_ORIGINS: "https://elsewhere.test" },
      );
    const response = await preflight(foreign);
    expect(response.status).toBe(204);
    expect(Object.fromEntries(response.headers)).toMatchObject({
      "access-control-allow-origin": "https://elsewhere.test",
      "access-control-allow-methods": "GET, HEAD, PUT, POST, PATCH, DELETE",
      "access-control-allow-headers": "authorization, if-match",
    });
    const other = await preflight({ origin: "https://unknown.test" });
    expect(other.ok).toBe(false);
    expect(other.headers.get("access-control-allow-origin")).toBeNull();
  });
});
