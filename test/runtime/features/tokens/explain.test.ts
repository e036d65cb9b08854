/** An explanation runs the real handler, and neither reads nor changes anything. */
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import type { Rule } from "../../../../src/tokens/rules.ts";
import { explainer } from "../../../../workers/gateway/explain.ts";
import { subjects } from "../../../../workers/gateway/routes.ts";
import { contextWith } from "../../contexts.ts";

const explain = explainer(() => Object.values(subjects).flat());
const rule: Rule = { ns: "shop", on: "keys", prefix: "a/", may: ["write"] };

async function explained(
  method: string,
  path: string,
  body?: object,
  root = false,
  rules: readonly Rule[] = [rule],
  headers: Readonly<Record<string, string>> = {},
) {
  const context = contextWith(() => ({ call: async () => expect.fail("an explanation calls no object") }));
  const sent =
    body === undefined
      ? {}
      : { body: JSON.stringify(body), headers: { "content-type": "application/json", ...headers } };
  const holder = root ? { root, number: 0, rules: [] } : { root, number: 1, rules };
  return explain(new Request(`https://synod.test/ns/shop${path}`, { method, ...sent }), holder, context, env);
}

it("lists each need once, also those after a missing one, with the rules that give it", async () => {
  const put = { put: { key: "a/1", value: "x" } };
  expect(await explained("POST", "/batch", { operations: [{ get: { key: "b" } }, put, put] })).toEqual({
    allowed: false,
    needs: [
      { need: { ns: "shop", on: "keys", may: "read", name: "b" }, allowed: false, rules: [] },
      { need: { ns: "shop", on: "keys", may: "write", name: "a/1" }, allowed: true, rules: [rule] },
    ],
    invalid: null,
  });
});

it.each([
  ["/batch", "operations"],
  ["/txn", "then"],
])("says that an add of %s also needs read", async (path, list) => {
  const { allowed, needs } = await explained("POST", path, { [list]: [{ add: { key: "a/1", by: 1 } }] });
  expect(allowed).toBe(false);
  expect(needs).toContainEqual({
    need: { ns: "shop", on: "keys", may: "read", name: "a/1" },
    allowed: false,
    rules: [],
  });
});

it("allows a token its own lease, and root everything", async () => {
  expect(await explained("PUT", "/kv/a/1?lease=7", {})).toMatchObject({
    allowed: true,
    needs: [{}, { need: { on: "leases" } }],
  });
  expect(await explained("PUT", "/kv/b?lease=7", {}, true)).toMatchObject({
    allowed: true,
    needs: [{ rules: [] }, {}],
  });
});

it.each([
  ["GET", "/kv?limit=x", undefined, 400, "invalid-query"],
  ["GET", "/nowhere", undefined, 404, "not-found"],
  ["POST", "/v3/kv/range", {}, 400, "key is not provided"],
])("shows the response to the invalid request %s %s", async (method, path, body, status, text) => {
  const invalid = { status, body: expect.stringContaining(text) as unknown };
  expect(await explained(method, path, body)).toEqual({ allowed: false, needs: [], invalid });
});

it.each([
  ["POST", "/workflows/video/runs", {}, "jobs:add"],
  ["POST", "/runs/video:3-0/retry", {}, "jobs:add"],
  ["POST", "/schedules/video/start", {}, "jobs:add"],
  ["POST", "/schedules/video/resume", {}, "jobs:add"],
  ["PUT", "/v1/agent/service/deregister/web-1", undefined, "services:write"],
  ["PUT", "/v1/agent/check/pass/web-1", undefined, "services:write"],
  ["GET", "/dns-query?name=host.node.consul", undefined, "services:read"],
])(
  "says that %s %s depends on stored data, unless the token has the permission on all names",
  async (method, path, body, action) => {
    const on = (name: { readonly name?: string }): readonly Rule[] => [
      { ns: "shop", on: "jobs", may: ["add", "manage"], ...name },
      { ns: "shop", on: "services", may: ["read", "write"], ...name },
    ];
    const { allowed, dependsOnStoredData = [] } = await explained(method, path, body, false, on({ name: "video" }));
    expect([allowed, dependsOnStoredData.map((one) => `${one.on}:${one.may}`)]).toEqual([true, [action]]);
    expect(await explained(method, path, body, false, on({}))).not.toHaveProperty("dependsOnStoredData");
  },
);

const writer: readonly Rule[] = [{ ns: "shop", on: "services", may: ["write"], name: "web" }];

it("says that a registration through Consul's API depends on the stored instance and its checks", async () => {
  const { dependsOnStoredData } = await explained("PUT", "/v1/agent/service/register", { Name: "web" }, false, writer);
  expect(dependsOnStoredData).toMatchObject([{ may: "write" }, { may: "check" }]);
});

it("names the guard of a request that reads before it writes", async () => {
  const body = { address: "192.0.2.1", port: 80, ttl: 10 };
  const { allowed, needs } = await explained("PUT", "/services/web/web-1", body, false, writer, { "if-lock": "l;2" });
  expect([allowed, needs.at(-1)?.need]).toEqual([false, { ns: "shop", on: "locks", may: "read", name: "l" }]);
});

it("shows the response to a request that its handler finds invalid after the check", async () => {
  const { allowed, invalid } = await explained("GET", "/v1/health/state/any?filter=(", undefined, false, writer);
  expect([allowed, invalid?.status]).toEqual([false, 400]);
});
