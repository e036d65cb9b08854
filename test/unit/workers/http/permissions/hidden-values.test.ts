/** Values that a write, a failure or the reader of a service must not show. `test/sim/property/leaks.test.ts` searches for more. */
import { describe, expect, it } from "vitest";
import { base64, Gateway, rule } from "../../../../support/gateway/permissions.ts";
import { Site } from "../../../../sim/property/leaks/site.ts";

describe("a token that may write a key, but not read it", () => {
  const step = (Verb: string, more: object = {}) => ({ KV: { Verb, Key: "pin", ...more } });

  /** The responses, and the revision that any token can see, if the key has this value. */
  async function responsesWith(value: string, requests: readonly (readonly [string, object | string])[]) {
    const gateway = new Gateway();
    await gateway.root.must("PUT /v1/kv/pin", value);
    const token = gateway.token(rule("keys", "write", "pin"));
    const texts: string[] = [];
    for (const [line, body] of requests) texts.push((await token.send(line, body)).text);
    return { texts, revision: gateway.store.driver.store.revision };
  }

  const guess = { Value: base64("1234") };
  it.each([
    ["set", [["PUT /v1/txn", [step("set", guess)]]]],
    ["cas", [["PUT /v1/txn", [step("cas", { ...guess, Index: 2 })]]]],
    ["a transaction that fails", [["PUT /v1/txn", [step("set", guess), step("cas", { Index: 2 }), step("cas")]]]],
    ["PUT", [["PUT /v1/kv/pin", "1234"]]],
    ["PUT with cas", [["PUT /v1/kv/pin?cas=2", "1234"]]],
  ] as const)("[Z26] cannot test a guess with %s", async (_, requests) => {
    expect(await responsesWith("1234", requests)).toEqual(await responsesWith("9999", requests));
  });

  it("[Z26] does not see the session that holds the key, and leaves it the lock", async () => {
    const gateway = new Gateway();
    const session = String((await gateway.root.must("PUT /v1/session/create"))["ID"]);
    await gateway.root.must(`PUT /v1/kv/pin?acquire=${session}`);
    const { status, text } = await gateway
      .token(rule("keys", "write", "pin"))
      .send("PUT /v1/txn", [step("set", guess)]);
    expect([status, text.includes(session)]).toEqual([200, false]);
    expect((await gateway.root.send("GET /v1/kv/pin")).text).toContain(session);
  });

  it("makes no revision with the stored value once it may read", async () => {
    const gateway = new Gateway();
    const token = gateway.token(rule("keys", "read write", "pin"));
    for (const _ of [1, 2]) await token.must("PUT /v1/kv/pin", "1234");
    expect(gateway.store.driver.store.revision).toBe(2);
  });
});

it.each([
  ["POST /elections/e", "value"],
  ["POST /locks/l", "owner"],
])("[Z26] %s shows the holder's %s only to a reader", async (line, field) => {
  const gateway = new Gateway();
  await gateway.root.must(line, { ttl: 60, [field]: "secret" });
  const ask = async (may: string) => gateway.token(rule("locks", may)).send(line, { ttl: 60, [field]: "mine" });
  const [writer, reader] = [await ask("write"), await ask("read write")];
  expect([writer.status, writer.json["token"], writer.text.includes("secret")]).toEqual([409, 2, false]);
  expect([reader.status, reader.json[field]]).toEqual([409, "secret"]);
});

it.each([
  "/services/web?health=any",
  "/services/web/web-1",
  "/nodes/synod/checks",
  "/v1/health/service/web",
  "/v1/health/state/any",
  "/v1/agent/checks",
])("[Z28] GET %s shows the credentials of a check only to a token that may change it", async (path) => {
  // It accepts an HTTP check, and runs none.
  const gateway = new Site();
  const request = { kind: "http", interval: 10, method: "POST", headers: { authorization: "secret" }, body: "secret" };
  const url = "https://localhost/up?key=secret";
  const checks = [{ kind: "command", args: ["ping", "secret"], interval: 10 }];
  await gateway.root.must("PUT /services/web/web-1", {
    ...{ address: "192.0.2.1", port: 80 },
    checks: [...checks, { ...request, id: "up", url, status: "passing", output: `HTTP POST ${url}: 200 OK` }],
  });
  const textFor = async (may: string) => (await gateway.token(rule("services", may, "web")).send(`GET ${path}`)).text;
  expect(await textFor("read")).toContain("<hidden>");
  expect(await textFor("read")).not.toContain("secret");
  expect(await textFor("read write")).toBe((await gateway.root.send(`GET ${path}`)).text);
});

it.each([
  { kind: "command", args: ["ping", "secret"] },
  { kind: "http", url: "https://localhost/up?key=secret" },
  { kind: "http", url: "https://localhost/up", headers: { authorization: "secret" } },
  { kind: "http", url: "https://localhost/up", method: "POST", body: "secret" },
])("refuses the copy that a reader has made of the check %j", async (check) => {
  const gateway = new Site();
  const instance = { address: "192.0.2.1", port: 80 };
  await gateway.root.must("PUT /services/web/web-1", { ...instance, checks: [{ ...check, interval: 10 }] });
  const read = await gateway.token(rule("services", "read", "web")).must("GET /services/web/web-1");
  const [shown = {}] = read["checks"] as readonly Readonly<Record<string, unknown>>[];
  const copy = Object.fromEntries([...Object.keys(check), "interval"].map((field) => [field, shown[field]]));
  const { status, text } = await gateway.root.send("PUT /services/web/web-1", { ...instance, checks: [copy] });
  expect([status, text]).toEqual([400, expect.stringContaining("services:write")]);
});

it("[Z28] a stream that reads several services in one call hides the credentials of their checks", async () => {
  const gateway = new Site();
  const checks = [{ kind: "command", args: ["ping", "secret"], interval: 10 }];
  for (const name of ["web", "www"])
    await gateway.root.must(`PUT /services/${name}/${name}-1`, { address: "192.0.2.1", port: 80, checks });
  const { text } = await gateway.exchange(gateway.token(rule("services", "read")), ["GET /services/-/events"]);
  expect(text.match(/<hidden>/g)).toHaveLength(2);
  expect(text).not.toContain("secret");
});

it("[Z28] hides the query of the URL to which a check was redirected", async () => {
  const gateway = new Site();
  const output = "HTTP GET https://localhost/up/?key=secret: 200 OK Output: well?";
  const check = { kind: "http", url: "https://localhost/up?key=secret", interval: 10, status: "passing", output };
  await gateway.root.must("PUT /services/web/web-1", { address: "192.0.2.1", port: 80, checks: [check] });
  const { checks } = await gateway.token(rule("services", "read", "web")).must("GET /services/web/web-1");
  expect(checks).toMatchObject([{ output: output.replace("key=secret", "<hidden>") }]);
});

it("refuses a hidden header in Consul's API too", async () => {
  const Check = { HTTP: "https://localhost/up", Interval: "10s", Header: { Authorization: ["<hidden>"] } };
  const { status, text } = await new Site().root.send("PUT /v1/agent/service/register", { Name: "web", Check });
  expect([status, text]).toEqual([400, expect.stringContaining("services:write")]);
});

it.each([
  "/services/web",
  "/v1/catalog/nodes",
  "/v1/catalog/node/vault",
  "/v1/catalog/service/web",
  "/v1/health/service/web",
  "/v1/health/node/vault",
])("[Z28] GET %s shows no details of a node on which the token has registered itself", async (path) => {
  const gateway = new Gateway();
  await gateway.root.must("PUT /v1/catalog/register", {
    ...{ Node: "vault", Address: "192.0.2.8", NodeMeta: { key: "secret" }, Service: { Service: "db" } },
    Check: { CheckID: "disk", Name: "disk", Status: "passing", Output: "secret", Notes: "secret" },
  });
  const token = gateway.token(rule("services", "read write", "web"));
  await token.must("PUT /v1/catalog/register", { Node: "vault", SkipNodeUpdate: true, Service: { Service: "web" } });
  const { text } = await token.send(`GET ${path}`);
  expect([text.includes("vault"), text.includes("secret")]).toEqual([true, false]);
  expect((await token.send("GET /v1/catalog/service/web?node-meta=key:secret")).text).toBe("[]");
  // Only others can have put a service there that the token may not write.
  const reader = gateway.token(rule("services", "read write", "web"), rule("services", "read", "db"));
  expect((await reader.send(`GET ${path.replace("web", "db")}`)).text).toContain("secret");
});
