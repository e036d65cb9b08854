/** Keys and values, batches, compaction, and the rules that all native routes share: names, queries, headers, conditions. */
import type { Client } from "../client.ts";
import { textIn } from "../json.ts";

export async function keys(client: Client): Promise<void> {
  await client.send("read a key of an unwritten namespace", "GET /kv/greeting");
  await client.send("list an unwritten namespace", "GET /kv");
  await client.send("create", "PUT /kv/greeting", "hello");
  await client.send("change", "PUT /kv/greeting", "v2");
  await client.send("read", "GET /kv/greeting");
  await client.send("read by HEAD", "HEAD /kv/greeting");
  await client.send("change under If-Match", "PUT /kv/greeting", "v3", { "if-match": '"3"' });
  await client.send("change under a stale If-Match", "PUT /kv/greeting", "v4", { "if-match": '"3"' });
  await client.send("create only, but it exists", "PUT /kv/greeting", "v4", { "if-none-match": "*" });
  await client.send("create only", "PUT /kv/fresh", "1", { "if-none-match": "*" });
  await client.send("change only, but it is absent", "PUT /kv/absent", "v4", { "if-match": "*" });
  await client.send("change only", "PUT /kv/fresh", "2", { "if-match": "*" });
  await client.send("read with the known tag", "GET /kv/greeting", undefined, { "if-none-match": '"4"' });
  await client.send("read with another tag", "GET /kv/greeting", undefined, { "if-none-match": '"2", W/"9"' });
  await client.send("read an old revision", "GET /kv/greeting?revision=2");
  await client.send("read a future revision", "GET /kv/greeting?revision=9999");
  await client.send("read linearizably", "GET /kv/greeting?consistency=linearizable");
  await client.send("read in a session", "GET /kv/greeting?consistency=session&at-least=3");
  await client.send("read in a session ahead of the store", "GET /kv/greeting?consistency=session&at-least=9999");
  await client.send("read in a session without at-least", "GET /kv/greeting?consistency=session");
  await client.settle();
  await client.send("read locally", "GET /kv/greeting?consistency=local");
  await client.send("read locally with a greatest age", "GET /kv/greeting?consistency=local&max-age=60000");
  await client.send("max-age without local", "GET /kv/greeting?max-age=5");
  await client.send("an empty value", "PUT /kv/empty", "");
  await client.send("read the empty value", "GET /kv/empty");
  await client.send("a key with slashes", "PUT /kv/a/b/c", "deep");
  await client.send("the same key, encoded", "GET /kv/a%2Fb%2Fc");
  await client.send("a key that is not UTF-8", "PUT /kv/%ff%00", "bytes");
  await client.send("delete", "DELETE /kv/fresh");
  await client.send("delete again", "DELETE /kv/fresh");
  await client.send("delete under a stale If-Match", "DELETE /kv/greeting", undefined, { "if-match": '"2"' });
  await client.send("delete under If-Match", "DELETE /kv/empty", undefined, { "if-match": '"7"' });
  await client.send("list", "GET /kv");
  await client.send("list by prefix", "GET /kv?prefix=a/");
  const first = await client.send("list the first page", "GET /kv?limit=1");
  const cursor = encodeURIComponent(textIn(first.body, "cursor"));
  await client.send("list the next page", `GET /kv?limit=1&cursor=${cursor}`);
  await client.send("list another range with that cursor", `GET /kv?prefix=x&cursor=${cursor}`);
  await client.send("list an old revision", "GET /kv?revision=3");
  await client.send("list with a wrong cursor", "GET /kv?cursor=abc");
  await client.send("list beyond the limit", "GET /kv?limit=1001");
}

export async function rules(client: Client): Promise<void> {
  await client.send("unknown parameter", "GET /kv/a?colour=red");
  await client.send("parameter twice", "GET /kv/a?revision=1&revision=2");
  await client.send("unknown consistency", "GET /kv/a?consistency=some");
  await client.send("dot segment", "PUT /kv/a/../b", "x");
  await client.send("encoded dot segment", "PUT /kv/%2e%2e", "x");
  await client.send("broken escape", "GET /kv/%zz");
  await client.send("empty key", "GET /kv/");
  await client.send("long key", `PUT /kv/${"k".repeat(1025)}`, "x");
  await client.send("longest key", `PUT /kv/${"k".repeat(1024)}`, "x");
  await client.send("large value", "PUT /kv/large", "x".repeat(1_572_865));
  await client.send("compressed body", "PUT /kv/a", "x", { "content-encoding": "gzip" });
  await client.send("unknown route", "GET /kvs/a");
  await client.send("method that a key does not take", "POST /kv/a", "x");
  await client.send("method that the listing does not take", "PUT /kv", "x");
  await client.send("both conditions", "PUT /kv/a", "x", { "if-match": '"1"', "if-none-match": "*" });
  await client.send("condition that is no tag", "PUT /kv/a", "x", { "if-match": "1" });
  await client.send("If-None-Match with a tag on a write", "PUT /kv/a", "x", { "if-none-match": '"1"' });
  await client.send("If-Lock that is malformed", "PUT /kv/a", "x", { "if-lock": "deploy" });
  await client.send("If-Lock of a lock that nobody holds", "PUT /kv/a", "x", { "if-lock": "deploy;2" });
  await client.send("If-Lock on a read", "GET /kv/a", undefined, { "if-lock": "deploy;2" });

  const once = { "idempotency-key": "payment-1" };
  await client.send("idempotent write", "PUT /kv/paid", "10", once);
  await client.send("idempotent write, repeated", "PUT /kv/paid", "10", once);
  await client.send("idempotency key of another write", "PUT /kv/paid", "11", once);
  await client.send("idempotency key that is malformed", "PUT /kv/paid", "11", { "idempotency-key": "a b" });
  await client.send("read after the repetition", "GET /kv/paid");

  const inOrder = (sequence: string) => ({ "synod-session": "writer", "synod-sequence": sequence });
  await client.send("first of a session", "PUT /kv/log", "1", inOrder("1"));
  await client.send("gap in a session", "PUT /kv/log", "3", inOrder("3"));
  await client.send("second of a session", "PUT /kv/log", "2", inOrder("2"));
  await client.send("session without a sequence", "PUT /kv/log", "2", { "synod-session": "writer" });
  await client.send("sequence that is no number", "PUT /kv/log", "2", inOrder("x"));
  await client.send("session on a read", "GET /kv/log", undefined, inOrder("3"));
}

export async function batches(client: Client): Promise<void> {
  await client.send("create a key", "PUT /kv/bob", "0");
  const operations = [
    { put: { key: "carol", value: "5" } },
    { put: { key: "bob", value: "1", if: { modRevision: 99 } } },
    { get: { key: "bob" } },
    { get: { key: "nobody" } },
  ];
  await client.send("batch", "POST /batch", { operations });
  await client.send("batch of deletions", "POST /batch", {
    operations: [{ delete: { key: "nobody" } }],
  });
  await client.send("batch with conditions", "POST /batch", {
    operations: [{ put: { key: "bob", value: "2", if: "absent" } }],
  });
  await client.send("batch with bytes", "POST /batch", {
    operations: [{ put: { key: "/w==", keyEncoding: "base64", value: "AP8=", encoding: "base64" } }],
  });
  await client.send("read the bytes in a batch", "POST /batch", {
    operations: [{ get: { key: "/w==", keyEncoding: "base64" } }],
  });
  const once = { "idempotency-key": "batch-1" };
  const put = (value: string) => ({ operations: [{ put: { key: "once", value } }] });
  await client.send("idempotent batch", "POST /batch", put("1"), once);
  await client.send("idempotent batch, repeated", "POST /batch", put("1"), once);
  await client.send("idempotent batch, changed", "POST /batch", put("2"), once);
  await client.send("batch with an unknown operation", "POST /batch", { operations: [{ increment: { key: "a" } }] });
  await client.send("batch with an unknown member", "POST /batch", { operations: [], colour: "red" });
  await client.send("empty batch", "POST /batch", { operations: [] });
  await client.send("batch that is no JSON", "POST /batch", "{");
  await client.send("batch with a member twice", "POST /batch", '{"operations":[],"operations":[]}');
  await client.send("batch as text", "POST /batch", put("1"), { "content-type": "text/plain" });
  await client.send("batch in a session", "POST /batch", put("1"), { "synod-session": "a", "synod-sequence": "1" });
  await client.send("GET of a batch", "GET /batch");

  await client.send("compact", "POST /compaction", { revision: 3 });
  await client.send("compact again", "POST /compaction", { revision: 2 });
  await client.send("compact the future", "POST /compaction", { revision: 9999 });
  await client.send("compact without a revision", "POST /compaction", {});
  await client.send("read a compacted revision", "GET /kv/bob?revision=2");
  await client.send("watch from a compacted revision", "GET /watch?key=bob&revision=2");
}
