/** Inputs of real clients of Consul that other services do not send, and the words that clients look for in answers. */
import { describe, expect, inject, it } from "vitest";
import { freshNamespace, get, send, until } from "../../../../runtime/api.ts";
import { putText } from "./client.ts";
import { Consul, type Json } from "./services.ts";

const unknownSession = "00000000-0000-4000-8000-000000000000";

describe("words that clients look for", () => {
  it("begin the answer for a session that has ended", async () => {
    const response = await putText(`${freshNamespace()}/v1/kv/leader?acquire=${unknownSession}`, "me");
    expect([response.status, await response.text()]).toEqual([500, `invalid session "${unknownSession}"`]);
  });

  it("say that a value of a transaction is too large", async () => {
    const Value = btoa("x".repeat(1_600_000));
    const body = JSON.stringify([{ KV: { Verb: "set", Key: "state", Value } }]);
    const response = await send("PUT", `${freshNamespace()}/v1/txn`, { body });
    expect([response.status, await response.text()]).toEqual([
      413,
      'Value for key "state" is too large (1600000 > 1572864 bytes)',
    ]);
  });

  it.each(["pass", "warn", "fail", "update"])("say that a check to %s is gone", async (verb) => {
    const consul = new Consul();
    const [status, text] = await consul.refusedPut(`agent/check/${verb}/web`, { Status: "passing" });
    expect(status).toBe(404);
    expect(text).toMatch(/^Unknown check ID "web"\..* does not have associated TTL$/);
  });
});

describe("a store that was never written", () => {
  it("has a leader, so that probes let clients write", async () => {
    const leader = await new Consul().json<string>("status/leader");
    expect(leader).toMatch(/^[a-z-]+\.synod:8300$/);
  });

  it("has an empty list of keys, while a missing prefix is not found", async () => {
    const at = `${freshNamespace()}/v1/kv`;
    const [all, some] = [await get(`${at}/?keys`), await get(`${at}/app/?keys`)];
    expect([all.status, await all.json(), some.status]).toEqual([200, [], 404]);
    expect((await get(`${at}/?recurse`)).status).toBe(404);
  });
});

describe("durations", () => {
  it.each([
    [{ TTL: "20" }, 'missing unit in duration "20"'],
    [{ TTL: "1m30" }, 'missing unit in duration "1m30"'],
    [{ TTL: "20 sec" }, 'unknown unit " sec" in duration "20 sec"'],
    [{ TTL: "soon" }, 'invalid duration "soon"'],
  ])("of %j are refused in Go's words", async (check, words) => {
    const consul = new Consul();
    const [status, text] = await consul.refusedPut("agent/service/register", { Name: "web", Check: check });
    expect([status, text]).toEqual([400, expect.stringContaining(`time: ${words}`)]);
  });

  it("without quotes are nanoseconds, and short ones become one second", async () => {
    const consul = new Consul();
    const Checks = [
      { TTL: 20 },
      { HTTP: `${inject("checkedServer")}/durations`, Interval: 20_000_000_000, Timeout: 3_000_000_000 },
    ];
    await consul.done("agent/service/register", { Name: "web", Checks });
    expect(await consul.json("agent/checks")).toMatchObject({
      "service:web:1": { Type: "ttl" },
      "service:web:2": { Interval: "20s", Timeout: "3s" },
    });
  });
});

describe("numbers and members", () => {
  it.each([
    [
      { Passing: 0, Warning: 0 },
      { Passing: 1, Warning: 1 },
    ],
    [{ Passing: 5 }, { Passing: 5, Warning: 1 }],
  ])("read the weights %j as Consul does", async (Weights, expected) => {
    const consul = new Consul();
    await consul.done("agent/service/register", { Name: "web", Weights });
    expect((await consul.json<Json>("agent/service/web"))["Weights"]).toEqual(expected);
  });

  it("drop a tag that is null, like an empty one", async () => {
    const consul = new Consul();
    await consul.done("agent/service/register", { Name: "web", Tags: ["blue", null] });
    expect((await consul.json<Json>("agent/service/web"))["Tags"]).toEqual(["blue"]);
  });

  it.each([{ SidecarService: { Port: 20_000 } }, { Native: true }])(
    "refuse the mesh that %j asks for",
    async (Connect) => {
      const [status, text] = await new Consul().refusedPut("agent/service/register", { Name: "web", Connect });
      expect([status, text]).toEqual([400, expect.stringContaining("Synod has no service mesh")]);
    },
  );
});

describe("a mistake in a registration", () => {
  const HTTP = "http://127.0.0.1/health";

  it.each([
    ["agent/service/register", { Nmae: "web" }, '"Nmae"; did you mean Name? (line 1, column 2)'],
    ["agent/service/register", { Name: "web", Check: { HTTP, Intervall: "10s" } }, "did you mean Interval?"],
    ["agent/service/register", { Name: "web", Check: { URL: HTTP, Interval: "10s" } }, 'unknown field "Check.URL"'],
    ["agent/service/register", { Name: "web", Meta: { port: 80 } }, "Meta.port of type string (line 1, column 23)"],
    ["agent/service/register", { Port: 80 }, "Missing service name"],
    ["agent/check/register", { Nam: "disk", TTL: "10s" }, "did you mean Name?"],
    ["agent/check/register", { Name: "disk", TLL: "10s" }, "did you mean TTL?"],
    ["catalog/register", { Node: "db", Adress: "10.0.0.1" }, "did you mean Address?"],
    ["catalog/deregister", { Nodes: "db" }, "did you mean Node?"],
  ])("is named by %s for %j", async (path, body, words) => {
    expect(await new Consul().refusedPut(path, body)).toEqual([400, expect.stringContaining(words)]);
  });
});

describe("a check whose target has moved", () => {
  const server = inject("checkedServer");
  const answers = async (name: string, status: number, location?: string) =>
    fetch(`${server}/control/${name}`, {
      method: "PUT",
      body: JSON.stringify({ status, body: name, headers: location === undefined ? {} : { location } }),
    });

  it("follows it, unless the client disables that", async () => {
    const consul = new Consul();
    await answers("moved", 302, "/arrived");
    await answers("arrived", 200);
    const check = { HTTP: `${server}/moved`, Interval: "1s" };
    const Checks = [check, { ...check, DisableRedirects: true }];
    await consul.done("agent/service/register", { Name: "web", Checks });
    const shown = await until("both have run", async () => {
      const all = Object.values(await consul.json<Readonly<Record<string, Json>>>("agent/checks"));
      return all.every(({ Output }) => Output !== "") ? all : null;
    });
    expect(shown.map(({ Status, Output }) => [Status, Output])).toEqual([
      ["passing", `HTTP GET ${server}/arrived: 200 OK Output: arrived`],
      ["critical", `HTTP GET ${server}/moved: 302 Found Output: moved`],
    ]);
  });
});
