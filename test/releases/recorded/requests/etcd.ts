/** etcd's JSON API: keys, transactions, leases, watches, locks, elections, maintenance, and what is refused. */
import type { Answer, Client } from "../client.ts";
import { textIn } from "../json.ts";

const b64 = (text: string): string => Buffer.from(text).toString("base64");
const [a, b, z] = [b64("a"), b64("b"), b64("z")];

export async function etcdKeys(client: Client): Promise<void> {
  const call = async (name: string, path: string, body: object | string = {}, headers = {}): Promise<Answer> =>
    client.send(name, `POST /v3/${path}`, body, headers);
  await call("put", "kv/put", { key: a, value: b64("1") });
  await call("put with the previous value", "kv/put", { key: a, value: b64("2"), prev_kv: true });
  await call("put another", "kv/put", { key: b, value: b64("1") });
  await call("put without a key", "kv/put", { value: a });
  await call("put with an unknown lease", "kv/put", { key: a, value: a, lease: "99" });
  await call("put that ignores a value of nothing", "kv/put", { key: z, ignore_value: true });
  const once = { "idempotency-key": "etcd-1" };
  await call("idempotent put", "kv/put", { key: b64("once"), value: a }, once);
  await call("idempotent put, repeated", "kv/put", { key: b64("once"), value: a }, once);
  await call("range of one", "kv/range", { key: a });
  await call("range of none", "kv/range", { key: z });
  await call("range of many", "kv/range", {
    key: a,
    range_end: z,
    limit: "1",
    sort_order: "DESCEND",
    sort_target: "KEY",
  });
  await call("range of counts", "kv/range", { key: a, range_end: z, count_only: true });
  await call("range of keys", "kv/range", { key: a, range_end: z, keys_only: true });
  await call("range at a revision", "kv/range", { key: a, revision: "2" });
  await call("range at a future revision", "kv/range", { key: a, revision: "999" });
  await call("transaction that holds", "kv/txn", {
    compare: [{ key: a, target: "VERSION", result: "EQUAL", version: "2" }],
    success: [{ request_put: { key: a, value: b64("3") } }, { request_range: { key: b } }],
    failure: [{ request_range: { key: a } }],
  });
  await call("transaction that does not hold", "kv/txn", {
    compare: [{ key: a, target: "VALUE", result: "GREATER", value: b64("9") }],
    failure: [{ request_delete_range: { key: b, prev_kv: true } }],
  });
  await call("transaction with a key twice", "kv/txn", {
    success: [{ request_put: { key: a, value: a } }, { request_put: { key: a, value: a } }],
  });
  await call("delete a range", "kv/deleterange", { key: a, range_end: b, prev_kv: true });
  await call("delete nothing", "kv/deleterange", { key: z });
  await client.settle();
  const watch = await client.open("watch", "POST /v3/watch", {
    create_request: { key: a, start_revision: "2", prev_kv: true },
  });
  await watch.until(2);
  watch.close();
  await call("watch by garbage", "watch", "garbage");
  await call("compact", "kv/compaction", { revision: "4" });
  await call("compact again", "kv/compaction", { revision: "3" });
  await call("range at a compacted revision", "kv/range", { key: a, revision: "2" });
  await call("garbage", "kv/range", "garbage");
  await call("wrong type", "kv/range", { key: 7 });
  await call("unknown call", "kv/increment");
  await client.send("GET of a call", "GET /v3/kv/range");
  await call("page of another origin", "kv/range", { key: a }, { origin: "http://example.com" });
}

export async function etcdLeases(client: Client): Promise<void> {
  const call = async (name: string, path: string, body: object = {}): Promise<Answer> =>
    client.send(name, `POST /v3/${path}`, body);
  await call("grant", "lease/grant", { TTL: "6000", ID: "7" });
  await call("grant again", "lease/grant", { TTL: "6000", ID: "7" });
  await call("grant another", "lease/grant", { TTL: "6000", ID: "8" });
  await call("tie a key", "kv/put", { key: a, value: a, lease: "7" });
  await call("time to live", "lease/timetolive", { ID: "7", keys: true });
  await call("time to live of none", "lease/timetolive", { ID: "99" });
  await call("all leases", "lease/leases");
  await call("keep alive", "lease/keepalive", { ID: "7" });
  await call("keep none alive", "lease/keepalive", { ID: "99" });
  const name = b64("lock");
  const locked = await call("lock", "lock/lock", { name, lease: "7" });
  await call("unlock", "lock/unlock", { key: textIn(locked.body, "key") });
  await call("lock without a lease", "lock/lock", { name, lease: "99" });
  await call("nobody leads", "election/leader", { name });
  const won = await call("campaign", "election/campaign", { name, lease: "8", value: b64("me") });
  const { leader } = Object(won.body) as { readonly leader?: object };
  await call("leader", "election/leader", { name });
  await call("proclaim", "election/proclaim", { leader, value: b64("you") });
  const observed = await client.open("observe", "POST /v3/election/observe", { name });
  await observed.until(1);
  observed.close();
  await call("resign", "election/resign", { leader });
  await call("proclaim after resigning", "election/proclaim", { leader, value: a });
  await call("revoke", "lease/revoke", { ID: "7" });
  await call("revoke again", "kv/lease/revoke", { ID: "7" });
  await call("key that went with it", "kv/range", { key: a });

  await call("status", "maintenance/status");
  await call("hash", "maintenance/hash");
  await call("alarms", "maintenance/alarm", { action: "GET" });
  await call("defragment", "maintenance/defragment");
  await call("snapshot", "maintenance/snapshot");
  await call("members", "cluster/member/list");
  await call("add a member", "cluster/member/add", { peerURLs: [] });
  await call("authenticate", "auth/authenticate", { name: "root", password: "x" });
  await call("users", "auth/user/list");
  await call("enable authentication", "auth/enable");
}
