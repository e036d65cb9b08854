/** `limit` of the library, against the gateway's routes and one store. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Synod, type LimitOptions } from "../../../src/client/index.ts";
import { withDeployment } from "../../../src/client/transport/binding.ts";
import { problemOf } from "./scripted-server.ts";
import { Server } from "./limit-server.ts";

const five = { limit: 5, per: 60 };
const many = async (count: number, synod: Synod, options: LimitOptions) =>
  (await Promise.all(Array.from({ length: count }, async () => synod.limit("a", options)))).filter((one) => one.allowed)
    .length;

beforeEach(() => void vi.useFakeTimers({ toFake: ["Date", "performance"] }));
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

it("takes, peeks, lists and resets a name with any characters", async () => {
  const synod = new Synod(new Server());
  const name = "login/../é 😀?#%";
  expect(await synod.limit(name, { ...five, cost: 5 })).toEqual({
    allowed: true,
    remaining: 0,
    retryAfter: 0,
    retryAfterMs: 0,
    resetAfter: 60,
    resetAfterMs: 60_000,
  });
  expect(await synod.limit(name, five)).toMatchObject({ allowed: false, retryAfter: 60 });
  expect(await synod.peekLimit(name, { ...five, limit: 6 })).toMatchObject({ allowed: true, remaining: 1 });
  expect((await synod.limits({ prefix: "login/../é" }).next()).value).toMatchObject({ name, ...five });
  expect([await synod.resetLimit(name), await synod.resetLimit(name)]).toEqual([true, false]);
  expect(await synod.limit(name, five)).toMatchObject({ allowed: true, remaining: 4 });
});

it.each([
  ["a", { ...five, cost: 6 }, "limit: cost 6 is above limit 5, so this call can never be allowed"],
  ["a", { limit: 5 }, "limit: per must be a number"],
])("refuses the arguments %j %j without a request", async (name, options, message) => {
  const server = new Server();
  const call = new Synod(server).limit(name, { ...options, ifUnreachable: "allow" } as LimitOptions);
  await expect(call).rejects.toMatchObject({
    code: "invalid-argument",
    message: expect.stringContaining(message) as unknown,
  });
  expect(server.requests).toBe(0);
});

it("counts names that are empty, long or not Unicode, each by itself", async () => {
  const synod = new Synod(new Server());
  const names = ["", "a\0", "a\ud800", "a\ud801", `a${"😀".repeat(500)}`, "€".repeat(500), "€".repeat(501)];
  for (const name of names) expect(await synod.limit(name, { ...five, cost: 2 })).toMatchObject({ remaining: 3 });
  for (const name of names) {
    await synod.refundLimit(name);
    expect([await synod.peekLimit(name, five), await synod.resetLimit(name)]).toMatchObject([{ remaining: 4 }, true]);
  }
});

it("[K18] refuses with the limit 0, and allows the cost 0 after a refusal", async () => {
  const server = new Server();
  const synod = new Synod(server, { share: true });
  expect([await synod.limit("a", { limit: 0, per: 60 }), server.requests]).toMatchObject([{ retryAfter: 60 }, 0]);
  await many(6, synod, five);
  expect(await synod.limit("a", { ...five, cost: 0 })).toMatchObject({ allowed: true, remaining: 0 });
});

it("warns of a period in milliseconds, and once of two periods on a name", async () => {
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  const synod = new Synod(new Server());
  for (const per of [900_000, 30 * 86_400]) await synod.limit(String(per), { limit: 5, per });
  for (const name of ["a", "b"]) for (const per of [1, 60]) await synod.limit(name, { limit: 5, per });
  expect(warn.mock.calls.flat()).toEqual([
    expect.stringContaining("did you mean 900?"),
    expect.stringContaining('"a" is used with per: 1 and per: 60'),
  ]);
});

it("[K17] a refund whose response is lost frees one permit, and ends the remembered refusal", async () => {
  const server = new Server();
  const synod = new Synod(server, { share: true });
  await many(6, synod, five);
  server.afterwards = () => {
    if (server.requests === 2) throw new Error("the connection was reset");
  };
  expect([await synod.refundLimit("a"), server.requests, await many(3, synod, five)]).toEqual([true, 3, 1]);
});

it("[K14] repeats no refusal through a program's own fetch, which may serve several tenants", async () => {
  let tenant = new Server();
  const synod = new Synod({ fetch: async (url, init) => tenant.fetch(url, init) });
  expect(await many(6, synod, five)).toBe(5);
  tenant = new Server();
  expect(await many(6, synod, five)).toBe(5);
});

it("[K14] concurrent calls share a request, and refused calls send none until retryAfter", async () => {
  const server = new Server();
  const synod = new Synod(server, { share: true });
  expect([await many(64, synod, five), server.requests]).toEqual([5, 1]);
  server.pass(59_000);
  expect([await synod.limit("a", five), server.requests]).toMatchObject([{ allowed: false, retryAfter: 1 }, 1]);
  server.pass(1_000);
  expect(await synod.limit("a", five)).toMatchObject({ allowed: true });
  synod.close();
  await expect(synod.limit("a", five)).rejects.toMatchObject({ code: "closed" });
});

it.each([1, 3])("[K15] %i calls whose response is lost take their permits once", async (count) => {
  const server = new Server();
  server.afterwards = () => {
    if (server.requests === 1) throw new Error("the connection was reset");
  };
  const synod = new Synod(server, { share: true });
  expect([await many(count, synod, five), server.requests]).toEqual([count, 2]);
  expect(await synod.peekLimit("a", five)).toMatchObject({ remaining: 5 - count });
});

describe("a reserve", () => {
  const options = { limit: 100, per: 60, reserve: 10 };

  it("[K12] serves later calls without a request, until a tenth of the period has passed since it was asked for", async () => {
    const server = new Server();
    const synod = new Synod(server);
    await synod.limit("a", { ...options, cost: 10 });
    server.afterwards = () => server.pass(2_000);
    expect(await synod.limit("a", options)).toMatchObject({ allowed: true, remaining: 89 });
    server.pass(3_999);
    const late = { remaining: 86, resetAfterMs: 60_001 };
    expect([await synod.limit("a", { ...options, cost: 3 }), server.requests]).toMatchObject([late, 2]);
    server.pass(1);
    expect([await synod.limit("a", options), server.requests]).toMatchObject([{ remaining: 79 }, 3]);
  });

  it.each([true, false])("takes no more than concurrent callers need (share: %s)", async (share) => {
    const server = new Server();
    const synod = new Synod(server, { share });
    expect([await many(64, synod, options), server.requests]).toEqual([64, share ? 1 : 9]);
    expect(await synod.peekLimit("a", options)).toMatchObject({ remaining: 35 });
    expect(await many(64, synod, options)).toBe(36);
  });

  it("[K19] wastes nothing on clients that call once, or seldom", async () => {
    const [server, wide] = [new Server(), { limit: 1000, per: 3600, reserve: 100 }];
    const seldom = new Synod(server);
    for (let call = 0; call < 10; call += 1) {
      for (const synod of [new Synod(server), seldom]) await synod.limit("a", wide);
      server.pass(60_000);
    }
    expect(await seldom.peekLimit("a", wide)).toMatchObject({ remaining: 980 });
  });

  it("is dropped by a reset, because the store no longer counts its permits", async () => {
    const synod = new Synod(new Server());
    await many(2, synod, options);
    await synod.resetLimit("a");
    expect(await many(120, synod, { limit: 100, per: 60 })).toBe(100);
    expect(await synod.limit("a", options)).toMatchObject({ allowed: false });
  });

  it("serves its other callers if the first one aborts", async () => {
    const synod = new Synod(new Server());
    await synod.limit("a", { ...options, cost: 10 });
    const controller = new AbortController();
    const first = synod.limit("a", { ...options, signal: controller.signal });
    const others = many(3, synod, options);
    controller.abort(new Error("gone"));
    await expect(first).rejects.toThrow("gone");
    expect(await others).toBe(3);
  });
});

describe("while Synod cannot be reached", () => {
  const silent = { fetch: async () => new Promise<Response>(() => undefined) };

  it.each([{}, { reserve: 3 }])("[K16] a call fails, unless its caller has chosen a result %j", async (more) => {
    const synod = new Synod(silent);
    const options = { ...five, ...more, timeout: 0.01 };
    await expect(synod.limit("a", options)).rejects.toMatchObject({ code: "deadline" });
    const error = { code: "deadline" };
    expect(await synod.limit("a", { ...options, ifUnreachable: "allow" })).toMatchObject({ allowed: true, error });
    expect(await synod.limit("a", { ...options, ifUnreachable: "refuse" })).toMatchObject({
      allowed: false,
      retryAfter: 1,
      error,
    });
    synod.close();
  });

  it.each([60, 0.5])("[K16] a refusal during a flood also refuses the calls that time out (per: %d)", async (per) => {
    vi.useFakeTimers({ toFake: ["Date", "performance", "setTimeout", "clearTimeout"] });
    const server = new Server();
    const fetch: Server["fetch"] = async (url, init) => (server.requests === 0 ? server : silent).fetch(url, init);
    const synod = new Synod({ fetch }, { share: true });
    const options = { limit: 5, per, timeout: 1, ifUnreachable: "allow" } as const;
    const [answered, waiting] = [many(256, synod, options), many(4, synod, options)];
    expect(await answered).toBe(5);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(await waiting).toBe(0);
  });

  it("[K16] a flood without any response gets only the limit, and a later burst is allowed", async () => {
    const synod = new Synod(silent, { share: true });
    const options = { ...five, timeout: 0.01, ifUnreachable: "allow" } as const;
    expect([await many(261, synod, options), await many(260, synod, options)]).toEqual([5, 260]);
  });

  it("[K16] a flood counts costs, and refuses no call of another name or of the next period", async () => {
    const synod = new Synod(silent, { share: true });
    const options = { ...five, cost: 2, timeout: 0.01, ifUnreachable: "allow" } as const;
    const [flood, other] = [many(300, synod, options), synod.limit("b", options)];
    vi.advanceTimersByTime(60_000);
    const later = many(10, synod, options);
    expect([await flood, (await other).allowed, await later]).toEqual([2, true, 10]);
  });

  it("[K16] logs once a minute that it allows calls without permits", async () => {
    const warn = vi.spyOn(console, "warn").mockReturnValue();
    const counts: number[] = [];
    for (const ms of [3_600_000, 59_000, 1_000]) {
      vi.advanceTimersByTime(ms);
      await many(3, new Synod(silent), { ...five, timeout: 0.01, ifUnreachable: "allow" });
      counts.push(warn.mock.calls.length);
    }
    expect(counts).toEqual([1, 1, 2]);
  });

  it.each([
    [401, "unauthorized", false],
    [429, "rate-limited", true],
    [507, "quota-exceeded", true],
  ])("[K16] an answer with %i is an error in any case", async (status, code, retryable) => {
    const problem = { ...problemOf(status, code), retryable, outcome: "not-applied" };
    const synod = new Synod({ fetch: async () => Response.json(problem, { status }) }, { share: true });
    for (const count of [1, 2])
      await expect(many(count, synod, { ...five, ifUnreachable: "allow" })).rejects.toMatchObject({ code });
  });
});

describe("in a Worker", () => {
  beforeEach(() => void vi.stubGlobal("WebSocketPair", class {}));

  it("[K14] the clients of one binding, token and namespace share refusals and reserves", async () => {
    const [server, env] = [new Server(), {}];
    const client = (options = {}, deployment = env) =>
      new Synod(withDeployment(deployment, { fetch: server.fetch }), options);
    const options = { limit: 3, per: 60, reserve: 3 };
    const results = [];
    for (let call = 0; call < 6; call += 1) results.push((await client().limit("a", options)).allowed);
    expect([results, server.requests]).toEqual([[true, true, true, false, false, false], 3]);
    const own = () => new Synod("http://synod", { fetch: server.fetch });
    const others = [
      client({ token: "t" }),
      client({ namespace: "b" }),
      client({ headers: { a: "b" } }),
      client({}, {}),
    ];
    for (const other of [...others, own(), own()]) await other.limit("a", options);
    expect(server.requests).toBe(9);
    // A program's own object may send each caller to another tenant.
    for (const other of [new Synod(server), new Synod(server)]) await other.limit("a", options);
    expect(server.requests).toBe(11);
  });

  it("[G14] a call does not wait for the reserve that an earlier call has asked for", async () => {
    const server = new Server();
    let calls = 0;
    const fetch = async (url: string, init: RequestInit): Promise<Response> =>
      (calls += 1) === 2 ? new Promise<Response>(() => undefined) : server.fetch(url, init);
    const binding = withDeployment({}, { fetch });
    const [first, options] = [new Synod(binding), { limit: 100, per: 60, reserve: 10 }];
    await first.limit("a", { ...options, cost: 10 });
    const stuck = first.limit("a", options).catch(() => undefined);
    await expect.poll(() => calls).toBe(2);
    expect(await new Synod(binding).limit("a", options)).toMatchObject({ allowed: true });
    first.close();
    await stuck;
  });
});
