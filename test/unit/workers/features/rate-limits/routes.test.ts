/** The routes of rate limits in front of one store. */
import { describe, expect, it } from "vitest";
import { limits } from "../../../../../src/support/limits.ts";
import { charge } from "../../../../../workers/http/permissions/token-limits.ts";
import { Gateway, rule } from "../../../../support/gateway/permissions.ts";

const one = { limit: 1, per: 60 };

describe("taking permits", () => {
  it("responds 200 with the permits that are left, and rounds retryAfter up", async () => {
    const { root, store } = new Gateway();
    const take = async () => root.must("POST /limits/login/ada", { limit: 2, per: 60 });
    expect(await take()).toMatchObject({ allowed: true, remaining: 1, retryAfter: 0 });
    store.skip(1_999);
    await take();
    expect(await take()).toMatchObject({ allowed: false, remaining: 0, retryAfter: 59, retryAfterMs: 58_001 });
  });

  it.each([
    ["POST /limits/a", { limit: 5, per: 60, cost: 6 }, "cost 6 is above limit 5, so this call can never be allowed"],
    ["POST /limits/a", { limit: -1, per: 60 }, "limit"],
    ["PATCH /limits/a", { refund: -1 }, "refund"],
    ["POST /limits/a", { limit: 5, per: "1m" }, "per"],
    ["POST /limits/a", { limit: 5 }, "per"],
    ["POST /limits/a%00b", one, "none of them zero"],
    ["POST /limits/%ff", one, "is text"],
    [`POST /limits/${"a".repeat(513)}`, one, "512 bytes"],
    ["POST /limits", { calls: [{ name: "\ud800", ...one }] }, "calls"],
    ["GET /limits/a", undefined, "limit and per are required"],
    ["GET /limits/a?limit=1&per=0", undefined, "per must be"],
  ])("refuses %s %j", async (line, body, detail) => {
    const { root, store } = new Gateway();
    const { status, json } = await root.send(line, body);
    expect([status, json["detail"], store.asked]).toEqual([400, expect.stringContaining(detail), []]);
  });

  it("[K15] a retry takes once and stores no row, and another call under its key takes its own permits", async () => {
    const gateway = new Gateway();
    const { root, store } = gateway;
    const key = { "idempotency-key": "k" };
    const take = async (name: string, client = root) =>
      (await client.must(`POST /limits/${name}`, { limit: 5, per: 60 }, key))["remaining"];
    expect([await take("a"), await take("a"), await take("b")]).toEqual([4, 4, 4]);
    expect(await root.must("GET /limits/b?limit=5&per=60")).toMatchObject({ remaining: 4 });
    expect(await take("a", gateway.token(rule("limits", "write")))).toBe(3);
    expect(store.driver.sql.all("SELECT id FROM stored_outcomes")).toEqual([]);
    store.skip(16_000);
    expect(await take("a")).toBe(2);
  });
});

it("[Z15] sixty calls in one request use up a token's rate", async () => {
  const app = Object.assign(new Gateway().token(rule("limits", "write")), { rate: 60 });
  expect(charge(app.context, 0)).toBeNull();
  await app.must("POST /limits", { calls: Array.from({ length: 60 }, () => ({ name: "a", ...one })) });
  expect(charge(app.context, 0)?.code).toBe("rate-limited");
});

it("[K18] the limit 0 refuses and the cost 0 is allowed, without a write or a further permission", async () => {
  const gateway = new Gateway();
  const client = gateway.token(rule("limits", "write", "a"));
  await client.must("POST /limits/a", { limit: 5, per: 60, cost: 2 });
  const demands = [{ limit: 0 }, { limit: 0, cost: 0 }, { limit: 5, cost: 0 }, { limit: 1, cost: 0 }];
  const results = [{ allowed: false, retryAfter: 60 }, { allowed: true }, { remaining: 3 }, { allowed: true }];
  for (const [at, demand] of demands.entries())
    expect(await client.must("POST /limits/a", { per: 60, ...demand })).toMatchObject(results[at] ?? {});
  expect(gateway.store.asked).toHaveLength(3);
  const calls = demands.map((demand) => ({ name: "a", per: 60, ...demand }));
  expect(await client.must("POST /limits", { calls })).toMatchObject({ results });
  expect(await gateway.root.must("GET /limits/b?limit=0&per=60")).toMatchObject({ allowed: false });
});

it("[K17] a refund needs the permission to reset, because it can lift a limit", async () => {
  const gateway = new Gateway();
  const status = async (may: string) =>
    (await gateway.token(rule("limits", may, "a")).send("PATCH /limits/a", { refund: 1 })).status;
  expect([await status("read write"), await status("reset")]).toEqual([403, 200]);
});

describe("refusals from memory", () => {
  it("[K14] call no object until retryAfter, and for at most a minute", async () => {
    const { root, store } = new Gateway();
    const take = async () => root.must("POST /limits/a", { limit: 1, per: 90 });
    await take();
    await take();
    store.skip(59_999);
    expect([await take(), store.asked.length]).toMatchObject([{ allowed: false, retryAfterMs: 30_001 }, 2]);
    store.skip(1);
    expect([await take(), store.asked.length]).toMatchObject([{ allowed: false }, 3]);
    store.skip(30_000);
    expect(await take()).toMatchObject({ allowed: true });
  });

  it("[K14] refuse no smaller cost, other limit, other period or other namespace", async () => {
    const gateway = new Gateway();
    const { root, store } = gateway;
    const take = async (more: object) => root.must("POST /limits/a", { limit: 10, per: 60, ...more });
    await take({ cost: 3 });
    store.skip(5_000);
    await take({ cost: 5 });
    store.skip(5_000);
    expect(await take({ cost: 4 })).toMatchObject({ allowed: false, retryAfter: 50 });
    expect([await take({ cost: 9 }), store.asked.length]).toMatchObject([{ allowed: false, retryAfter: 50 }, 3]);
    for (const more of [{ cost: 2 }, { cost: 4, limit: 20 }, { cost: 4, per: 1 }])
      expect(await take(more)).toMatchObject({ allowed: true });
    gateway.context = { ...gateway.context, namespace: "other" };
    const asked = store.asked.length;
    store.before = () => "refused";
    await root.send("POST /limits/a", { limit: 10, per: 60, cost: 4 });
    expect(store.asked.length).toBeGreaterThan(asked);
  });

  it("[K14] ignore the reserve and the idempotency key, and ask the store once for each lower cost", async () => {
    const { root, store } = new Gateway();
    const take = async (cost: number, reserve: number) =>
      root.must("POST /limits/a", { limit: 10, per: 60, cost, reserve }, { "idempotency-key": `${cost}-${reserve}` });
    await take(10, 10);
    for (const reserve of [1, 5, 9])
      for (const cost of [3, 9, 2, 7, 1]) expect(await take(cost, reserve)).toMatchObject({ allowed: false });
    expect(store.asked).toHaveLength(4);
  });

  it("[K15] do not refuse the retry of a call that has taken the last permit", async () => {
    const { root, store } = new Gateway();
    const take = async (key: string) => (await root.must("POST /limits/a", one, { "idempotency-key": key }))["allowed"];
    expect([await take("first"), await take("second"), await take("first")]).toEqual([true, false, true]);
    expect([await take("second"), await take("third"), store.asked.length]).toEqual([false, false, 3]);
  });

  it("[K15] spare the retries of only the most recent calls, so that the gateway's memory is bounded", async () => {
    const { root, store } = new Gateway();
    const take = async (name: string, key: string) =>
      root.must(`POST /limits/${name}`, one, { "idempotency-key": key });
    const retryReachesStore = async (name: string): Promise<boolean> => {
      const before = store.asked.length;
      await take(name, name);
      return store.asked.length > before;
    };
    for (const name of ["oldest", "next"]) for (const key of [name, "refused"]) await take(name, key);

    // With the two calls above, these are one too many.
    const { rememberedNames } = limits.rateLimits;
    const other = { name: "other", limit: rememberedNames, per: 60 };
    const calls = Array.from({ length: rememberedNames - 1 }, (_, at) => ({ ...other, idempotencyKey: `key-${at}` }));
    while (calls.length > 0)
      await root.must("POST /limits", { calls: calls.splice(0, limits.requests.batchOperations) });

    expect([await retryReachesStore("oldest"), await retryReachesStore("next")]).toEqual([false, true]);
  });

  it("[K14] end with a reset through the same gateway, and need the permission", async () => {
    const gateway = new Gateway();
    const { root } = gateway;
    for (const _ of [1, 2]) await root.must("POST /limits/a", one);
    const other = gateway.token(rule("limits", "write", "b"));
    expect((await other.send("POST /limits/a", one)).status).toBe(403);
    const calls = ["a", "b"].map((name) => ({ name, ...one }));
    expect(await other.must("POST /limits", { calls })).toMatchObject({
      results: [{ status: 403 }, { allowed: true }],
    });
    expect(await root.must("DELETE /limits/a")).toEqual({ reset: true });
    expect(await root.must("POST /limits/a", one)).toMatchObject({ allowed: true });
  });
});

it("permissions apply by prefix, and no other kind of rule includes them", async () => {
  const gateway = new Gateway();
  const lines = ["POST /limits/a/x", "GET /limits/a/x?limit=1&per=1", "GET /limits?prefix=a/", "DELETE /limits/a/x"];
  const outside = ["POST /limits/b", "GET /limits/b?limit=1&per=1", "GET /limits", "DELETE /limits/b"];
  const allowed = async (...rules: readonly ReturnType<typeof rule>[]) => {
    const client = gateway.token(...rules);
    const send = async (line: string) => client.send(line, line.startsWith("POST") ? one : undefined);
    const responses = await Promise.all([...lines, ...outside].map(send));
    return [...lines, ...outside].filter((_, at) => responses[at]?.status !== 403);
  };
  expect(await allowed(rule("limits", "write", "a/"))).toEqual(lines.slice(0, 1));
  expect(await allowed(rule("limits", "read", "a/"))).toEqual(lines.slice(1, 3));
  expect(await allowed(rule("limits", "reset", "a/"))).toEqual(lines.slice(3));
  expect(await allowed(...(["keys", "locks", "store"] as const).map((kind) => rule(kind, "read write")))).toEqual([]);
});

it("lists the names in use page by page, with any Unicode", async () => {
  const { root, store } = new Gateway();
  expect(await root.must("GET /limits")).toEqual({ limits: [], cursor: null });
  const names = ["é/", "é/..", "é/a b?#%", "é/\uffff", "é/😀"];
  for (const name of [...names, "a", "ü"]) await root.must(`POST /limits/${encodeURIComponent(name)}`, one);
  await root.must("POST /limits/%C3%A9/idle", { limit: 1, per: 1 });
  store.skip(1_000);
  const listed: { readonly name: string }[] = [];
  for (let rest = ""; ;) {
    const page = await root.must(`GET /limits?prefix=%C3%A9/&limit=1${rest}`);
    listed.push(...(page["limits"] as typeof listed));
    if (page["cursor"] === null) break;
    rest = `&cursor=${page["cursor"] as string}`;
  }
  expect(listed).toMatchObject(names.map((name) => ({ name, ...one, remaining: 0, retryAfter: 59 })));
});
