/** Lists that leave out what the API token may not read, and waits on them while its rules change. */
import { expect, it } from "vitest";
import { Gateway, rule, type Result } from "../../../../support/gateway/permissions.ts";

const filtered = "x-consul-results-filtered-by-acls";
const reads = (name?: string) => rule("keys", "read", name);
const indexOf = ({ headers }: Result): number => Number(headers.get("x-consul-index"));

async function prepared(): Promise<Gateway> {
  const gateway = new Gateway();
  for (const key of ["one", "one2", "other/a", "team/a?flags=7", "team/b/c"])
    await gateway.root.must(`PUT /v1/kv/${key}`);
  return gateway;
}

it.each([
  ["?keys", ["one", "team/a", "team/b/c"]],
  ["?keys&separator=/", ["one", "team/"]],
  ["o?keys", ["one"]],
  ["?recurse", [{ Key: "one" }, { Key: "team/a", Flags: 7 }, { Key: "team/b/c" }]],
])("[Z29] GET /v1/kv/%s has the keys that the rules cover, each once", async (query, expected) => {
  const token = (await prepared()).token(reads("team/b/"), reads("team/"), reads("team/a"), reads("one"));
  const { text, headers } = await token.send(`GET /v1/kv/${query}`);
  expect([JSON.parse(text), headers.get(filtered)]).toMatchObject([expected, "true"]);
  expect((await token.send("GET /v1/kv/team/?recurse")).headers.has(filtered)).toBe(false);
});

it("[Z29] a change of a hidden key does not end a blocking query", async () => {
  const gateway = await prepared();
  const token = gateway.token(reads("team/"));
  const waiting = token.send(`GET /v1/kv/?keys&index=${indexOf(await token.send("GET /v1/kv/?keys"))}`);
  for (const key of ["other/b", "team/d"]) {
    await gateway.store.pass(1000);
    await gateway.root.must(`PUT /v1/kv/${key}`);
  }
  expect(JSON.parse((await waiting).text)).toEqual(["team/a", "team/b/c", "team/d"]);
});

it.each([
  ["/v1/kv/?recurse&", "keys", "PUT /v1/kv/NAME", {}],
  ["/v1/catalog/services?", "services", "PUT /services/NAME/NAME", { address: "192.0.2.1", port: 80, ttl: 3600 }],
  ["/v1/event/list?", "events", "PUT /v1/event/fire/NAME", {}],
] as const)("[Z29] %s returns with another index when the token is widened", async (path, on, line, body) => {
  for (const isIdle of [true, false]) {
    const gateway = new Gateway();
    for (const name of ["other", "mine"]) await gateway.root.must(line.replaceAll("NAME", name), body);
    if (!isIdle) await gateway.root.must("POST /locks/unrelated", { ttl: 3600 });
    const token = gateway.token(rule(on, "read", "mine"));
    const [known, began] = [indexOf(await token.send(`GET ${path}`)), gateway.store.now];
    const waiting = token.send(`GET ${path}index=${known}`);
    await gateway.store.pass(1000);
    token.rules = [rule(on, "read")];
    const widened = await waiting;
    expect(widened.text).toContain('"other"');
    expect(gateway.store.now - began).toBeLessThan(10_000);
    // An index above the store's revision would hide the next change.
    expect(indexOf(widened)).toBe(isIdle ? known - 1 : known + 1);
  }
});

it("[Z26] the wait for host checks does not confirm the address of a hidden instance", async () => {
  const gateway = new Gateway();
  const instance = { address: "192.0.2.1", port: 80, checks: [{ kind: "command", args: ["true"], interval: 10 }] };
  const token = gateway.token(rule("services", "read", "web"));
  const guess = "GET /nodes/synod/checks?address=192.0.2.1&since=1&wait=1";

  await gateway.root.must("PUT /services/db/db-1", instance);
  expect(await token.must(guess)).toMatchObject({ checks: null });

  await gateway.root.must("PUT /services/web/web-1", instance);
  expect(await token.must(guess)).toMatchObject({ checks: [{ instance: "web-1" }] });
});

it("the wait for host checks ends when a visible instance is registered or removed, in any letter case", async () => {
  const gateway = new Gateway();
  const instance = { address: "192.0.2.1", port: 80, checks: [{ kind: "command", args: ["true"], interval: 10 }] };
  const token = gateway.token(rule("services", "read", "web"));

  await gateway.root.must("PUT /services/Web/web-1", instance);
  const { checks, revision } = await token.must("GET /nodes/synod/checks?since=1&wait=1");
  expect(checks).toMatchObject([{ instance: "web-1" }]);

  await gateway.root.must("DELETE /services/Web/web-1");
  expect(await token.must(`GET /nodes/synod/checks?since=${String(revision)}&wait=1`)).toMatchObject({ checks: [] });
});

it("[Z26] the wait for host checks does not reveal a hidden check of the node", async () => {
  const gateway = new Gateway();
  await gateway.root.must("PUT /agent/host/v1/agent/check/register", { Name: "disk", Args: ["true"], Interval: "10s" });
  const wait = "GET /nodes/host/checks?since=1&wait=1";

  expect(await gateway.token(rule("services", "read", "web")).must(wait)).toMatchObject({ checks: null });
  expect(await gateway.token(rule("services", "read")).must(wait)).toMatchObject({ checks: [{ id: "disk" }] });
});

it("[Z29] the wait for host checks returns when the token is widened", async () => {
  const gateway = new Gateway();
  const checks = [{ kind: "command", args: ["true"], interval: 10 }];
  const { revision } = await gateway.root.must("PUT /services/db/db-1", { address: "192.0.2.1", port: 80, checks });
  const token = gateway.token(rule("services", "read write", "web"));
  const waiting = token.must(`GET /nodes/synod/checks?since=${String(revision)}`);
  await gateway.store.pass(1000);
  token.rules = [rule("services", "read write")];
  expect(await waiting).toMatchObject({ checks: [{ instance: "db-1" }] });
});
