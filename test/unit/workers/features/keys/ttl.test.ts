/** The `ttl` of a write, from the library through the gateway's routes to a real store. */
// oxlint-disable unicorn/no-thenable -- `then` is a list, not a function
import { expect, it } from "vitest";
import { op, Synod } from "../../../../../src/client/index.ts";
import { leaseOfKey } from "../../../../support/lease-of-key.ts";
import { base64, Gateway, rule, type Client } from "../../../../support/gateway/permissions.ts";

function libraryOf(client: Client): Synod {
  const fetch = async (url: string, init?: RequestInit): Promise<Response> => {
    const request = new Request(url, init);
    const [body, headers] = [await request.text(), Object.fromEntries(request.headers)];
    return client.open(
      `${request.method} ${url.slice("http://synod".length)}`,
      body === "" ? { headers } : { body, headers },
    );
  };
  return new Synod({ fetch });
}

const ttl = 20;
const writes: Readonly<Record<string, (synod: Synod, client: Client) => Promise<unknown>>> = {
  "PUT /kv": async (_, client) => client.must(`PUT /kv/a?ttl=${ttl}`, "1"),
  put: async (synod) => synod.put("a", "1", { ttl }),
  add: async (synod) => synod.add("a", 1, { ttl }),
  "op.put": async (synod) => synod.batch([op.put("a", "1", { ttl })]),
  "op.add": async (synod) => synod.batch([op.add("a", 1, { ttl })]),
  "transaction.put": async (synod) => synod.transact((one) => one.put("a", "1", { ttl })),
  "transaction.add": async (synod) => synod.transact((one) => one.add("a", 1, { ttl })),
  "a nested transaction": async (synod) => synod.txn({ then: [{ txn: { then: [op.put("a", "1", { ttl }).body] } }] }),
  "a job's result": async (_, client) => {
    await client.must("POST /queues/q/jobs", { data: null });
    const [{ id, token }] = (await client.must("POST /queues/q/claims", {}))["jobs"] as [{ id: string; token: number }];
    return client.must("POST /attempts", {
      attempts: [{ id, token, done: 1, writes: [op.add("a", 1, { ttl }).body] }],
    });
  },
};

it.each(Object.entries(writes))(
  "[E15] [E16] %s takes a ttl, whose lease belongs to the API token",
  async (_, write) => {
    const gateway = new Gateway();
    gateway.store.endsLeases = false;
    const rules = [rule("keys", "read write", "a"), rule("jobs", "add work", "q")];
    const client = gateway.token(...rules);
    const synod = libraryOf(client);
    await write(synod, client);
    const lease = await leaseOfKey(synod, "a");
    expect(await synod.leaseInfo(lease, { keys: true })).toMatchObject({
      id: lease,
      ttl,
      ofKey: true,
      keys: [{ key: "a" }],
    });
    expect(await libraryOf(gateway.token(...rules)).leaseInfo(lease)).toBeNull();
    await gateway.store.pass(ttl * 1000);
    await write(synod, client);
    expect(await synod.get("a")).toMatchObject({ version: 1 });
    await synod.delete("a");
    expect(await client.must("GET /leases")).toMatchObject({ leases: [] });
  },
);

it("shows the key to the clients of etcd and Consul, whose conditions miss it after its time", async () => {
  const { root, store } = new Gateway();
  store.endsLeases = false;
  await root.must("PUT /kv/a?ttl=20", "1");
  const [{ lease }] = (await root.must("POST /v3/kv/range", { key: base64("a") }))["kvs"] as [{ lease: string }];
  expect(await root.must("POST /v3/lease/timetolive", { ID: lease })).toMatchObject({ grantedTTL: "20" });
  expect((await root.send("GET /v1/kv/a?raw")).text).toBe("1");
  await store.pass(20_000);
  const compare = [{ key: base64("a"), target: "CREATE", create_revision: "0" }];
  const success = [{ request_put: { key: base64("b") } }];
  expect(await root.must("POST /v3/kv/txn", { compare, success })).toMatchObject({ succeeded: true });
  expect((await root.send("GET /v1/kv/a?raw")).status).toBe(404);
});

it.each<[string, object | string]>([
  ["PUT /kv/a?ttl=0", "1"],
  ["PUT /kv/a?ttl=5&lease=7", "1"],
  ["POST /batch", { operations: [{ put: { key: "a", value: "", ttl: 1.5 } }] }],
  ["POST /batch", { operations: [{ add: { key: "a", by: 1, ttl: 5, lease: "7" } }] }],
  ["POST /txn", { then: [{ put: { key: "a", value: "", ttl: 5, keepLease: true } }] }],
])("refuses %s %j", async (line, body) => {
  const { status, json } = await new Gateway().root.send(line, body);
  expect([status, json["detail"]]).toEqual([400, expect.stringContaining("ttl")]);
});

it("[X1] tells a retry from a write with another ttl, and takes the longest ttl", async () => {
  const { root } = new Gateway();
  const put = async (seconds: number) =>
    (await root.send(`PUT /kv/a?ttl=${seconds}`, "1", { "idempotency-key": "0123456789abcdef" })).json;
  expect([await put(9e9), await put(9e9), await put(5)]).toMatchObject([
    { version: 1 },
    { version: 1 },
    { code: "idempotency-key-reused" },
  ]);
});

it.each<[string, (synod: Synod) => Promise<unknown>]>([
  ["put", async (synod) => synod.put("a", "2", { keepTtl: true })],
  ["transaction.put", async (synod) => synod.transact((one) => one.put("a", "2", { keepTtl: true }))],
])("[E15] %s keeps the ttl that another API token has given, without reading the key", async (_, write) => {
  const gateway = new Gateway();
  const [root, writer] = [libraryOf(gateway.root), libraryOf(gateway.token(rule("keys", "write", "a")))];
  await expect(write(writer)).rejects.toMatchObject({ code: "key-not-found" });
  await root.put("a", "1", { ttl });
  const lease = await leaseOfKey(root, "a");
  await write(writer);
  expect([(await root.get("a"))?.text(), await leaseOfKey(root, "a")]).toEqual(["2", lease]);
});

it("[X1] tells a retry from a write that keeps the ttl", async () => {
  const { root } = new Gateway();
  const request = { body: "1", headers: { "idempotency-key": "k" } };
  await root.open("PUT /kv/a", request);
  expect(await (await root.open("PUT /kv/a?keepTtl=true", request)).text()).toContain("idempotency-key-reused");
});

it("[E17] a token for one prefix may send the reads of `transact`, which write nothing", async () => {
  const gateway = new Gateway();
  const { revision } = await libraryOf(gateway.root).put("a/2", "1", { ttl });
  const reader = libraryOf(gateway.token(rule("keys", "read", "a/")));
  const read = await reader.transact(async (one) => [await one.get("a/1"), await one.get("a/2"), await one.list("a/")]);
  expect(read).toMatchObject([null, { revision }, [{ revision }]]);
});
