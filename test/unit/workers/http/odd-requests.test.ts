/** Unusual values in requests get the right answer, and harm no other request. */
import { describe, expect, it } from "vitest";
import { base64, Gateway } from "../../../support/gateway/permissions.ts";
import { initialized } from "../features/regions/deployment.ts";

const instance = { address: "127.0.0.1", port: 80, ttl: 60 };

/** Different names that have the form of a region's. */
const regions = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => `x${String(at).replaceAll(/\d/g, (digit) => "abcdefghij".charAt(+digit))}`);

describe("a value that the replica could not decode", () => {
  it("[W3] 64 regions in failover besides the nearest one are refused, for that lookup alone", async () => {
    const gateway = new Gateway();
    gateway.context = { ...gateway.context, coalesces: true };
    const queries = ["", `?failover=${regions(64).join()}`, "?order=name", "?health=any"];

    const results = await Promise.all(queries.map(async (query) => gateway.root.send(`GET /services/web${query}`)));

    expect(results.map(({ status }) => status)).toEqual([200, 400, 200, 200]);
    expect(results[1]?.text).toContain("failover may name at most 64 regions, including the nearest one, wnam");
  });

  it.each([
    ["63 other regions", [...regions(62), "oc"]],
    ["64 regions with the nearest one", [...regions(62), "oc", "WNAM"]],
    ["64 regions with a repeated one", [...regions(62), "oc", "oc"]],
  ])("[W3] failover accepts %s", async (_, failover) => {
    const { root } = new Gateway();
    await root.must("PUT /services/web/a", { ...instance, region: "oc" });
    expect(await root.must(`GET /services/web?failover=${failover.join()}`)).toMatchObject({
      instances: [{ region: "oc" }],
    });
  });

  it("[W3] an election of etcd whose name is longer than any key has no leader", async () => {
    const { root } = new Gateway();
    const longest = "a".repeat(1022);
    await root.must("POST /v3/lease/grant", { ID: 7, TTL: 60 });
    await root.must("POST /v3/election/campaign", { name: base64(longest), lease: 7 });

    await root.must("POST /v3/election/leader", { name: base64(longest) });
    const name = base64(`${longest}/7${"a".repeat(1000)}`);
    expect((await root.send("POST /v3/election/leader", { name })).text).toContain("election: no leader");
    expect((await root.send("POST /v3/election/campaign", { name, lease: 7 })).text).toContain("key is too long");
  });
});

it.each([
  ["/v1/health/service/web", 'Service.Kind == ""'],
  ["/v1/health/service/web", "Service.Connect.Native == false"],
  ["/v1/catalog/service/web", 'ServiceProxy.DestinationServiceName == ""'],
  ["/v1/agent/services", 'Kind == "" and Connect.Native == false and Proxy.Mode == ""'],
])("Consul's %s selects an ordinary service by %s", async (path, filter) => {
  const { root } = new Gateway();
  await root.must("PUT /services/web/web-1", instance);
  const selected = async (text: string): Promise<string> =>
    (await root.send(`GET ${path}?filter=${encodeURIComponent(text)}`)).text;

  expect(await selected(filter)).toContain("web-1");
  expect(await selected(filter.replaceAll("==", "!="))).toMatch(/^(\[\]|\{\})\s*$/);
});

describe("the message of a refusal names the cause", () => {
  it.each([
    ["must map names to texts: write each value in double quotes", { ...instance, meta: { version: 2 } }],
    ["meta: must map names to texts", { ...instance, meta: "version=2" }],
    ["A name has 1 to 128 characters, and a text at most 512", { ...instance, meta: { "": "a" } }],
    ["meta: is not valid text: it contains half of a surrogate pair", { ...instance, meta: { a: "\ud800" } }],
    ["a tag is not valid text: it contains half of a surrogate pair", { ...instance, tags: ["\ud800"] }],
    ["the body: must be an object, not a list", [instance]],
    ["weights: must be an object, not a list", { ...instance, weights: [1, 1] }],
    ["checks.0: must be an object, not a list", { ...instance, checks: [[{ kind: "plain" }]] }],
    ["text needs double quotes", '{"address":toString}'],
  ])("a registration: %s", async (message, body) => {
    const { status, json } = await new Gateway().root.send("PUT /services/web/a", body);
    expect([status, json["detail"]]).toEqual([400, expect.stringContaining(message)]);
  });

  it.each([
    ["failover may name at most 64 regions, not 65", `failover=${regions(65).join()}`],
    ["region may name at most 64 regions, not 65", `region=${regions(65).join("&region=")}`],
    ["meta may appear at most 64 times", `meta=${regions(65).join(":a&meta=")}:a`],
    ["a name in meta has at most 128 characters", `meta=${"a".repeat(129)}:a`],
    ["tag must be text, but its bytes are not UTF-8", "tag=%FF"],
  ])("a lookup: %s", async (message, query) => {
    const { status, json } = await new Gateway().root.send(`GET /services/web?${query}`);
    expect([status, json["detail"]]).toEqual([400, expect.stringContaining(message)]);
  });

  it("a list as the body of a route without required fields", async () => {
    const { root } = new Gateway();
    expect((await root.send("POST /queues/q/jobs", [{ data: 1 }])).text).toContain("must be an object, not a list");
    // PHP writes an empty map as an empty list.
    await root.must("POST /queues/q/jobs", []);
  });
});

it.each(["toString", "constructor", "__proto__"])("a check may have the id %s", async (id) => {
  const { root } = new Gateway();
  const alias = { kind: "alias", id, instance: "db-1" };
  await root.must("PUT /services/db/db-1", instance);

  for (const port of [80, 81]) await root.must("PUT /services/web/a", { ...instance, port, checks: [alias] });
  await root.must("PUT /services/web/b", instance);
  await root.must("PUT /services/db/db-1", { ...instance, port: 81 });

  expect(await root.must("GET /services/web/a")).toMatchObject({ port: 81, checks: [{ id, status: "passing" }] });
});

describe("a value at the edge of its type", () => {
  it("a prefix with more bytes than any decision's id lists nothing", async () => {
    const { gateway } = await initialized();
    const longest = "é".repeat(128);
    await gateway.must(`PUT /decisions/${longest}`, "1");

    expect((await gateway.must(`GET /decisions?prefix=${longest}`)).text).toContain(longest);
    for (const prefix of [`${longest}a`, "é".repeat(130), "€".repeat(256)])
      expect((await gateway.must(`GET /decisions?prefix=${prefix}`)).text).toBe('{"decisions":[],"cursor":null}\n');
  });

  it.each([
    { service: "\ud800", instance: "a" },
    { service: "web", instance: "a\udc00" },
  ])("half of a surrogate pair is no name: %j", async (ref) => {
    const { root } = new Gateway();
    for (const body of [{ register: [{ ...instance, ...ref }] }, { renew: [ref] }, { deregister: [ref] }])
      expect(await root.send("POST /services", body)).toMatchObject({ status: 400, json: { code: "invalid-name" } });
  });

  it("the largest revision in since is ahead of the store, like any other future one", async () => {
    const { root } = new Gateway();
    await root.must("PUT /services/web/a", instance);
    const listed = async (since: number) => root.must(`GET /nodes/synod/checks?since=${since}`);
    expect(await listed(Number.MAX_SAFE_INTEGER)).toEqual(await listed(1000));

    // The first revision that is ahead gets the list at once too, instead of a wait.
    const list = await listed(1000);
    const ahead = `GET /nodes/synod/checks?since=${Number(list["revision"]) + 1}&wait=60`;
    expect(await root.must(ahead)).toEqual(list);
  });
});
