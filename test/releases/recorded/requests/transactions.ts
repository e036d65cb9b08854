/** Transactions: comparisons, branches, operations, and what is refused. Bodies are text: JSON's `then` is no promise. */
import type { Client } from "../client.ts";

export async function transactions(client: Client): Promise<void> {
  const txn = async (name: string, body: string, headers = {}, query = "") =>
    client.send(name, `POST /txn${query}`, body, headers);
  await client.send("first account", "PUT /kv/alice", "100");
  await client.send("second account", "PUT /kv/bob", "0");
  const pay = '[{"put":{"key":"alice","value":"70"}},{"put":{"key":"bob","value":"30","previous":true}}]';
  await txn(
    "comparisons that hold",
    `{"if":[{"key":"alice","value":{"equal":"100"}},{"key":"bob","modified":{"equal":3}}],"then":${pay}}`,
  );
  await txn(
    "comparison that does not hold",
    `{"if":[{"key":"alice","value":{"equal":"100"}}],"then":${pay},"else":[{"get":{"prefix":""}}]}`,
  );
  await txn(
    "all aspects and relations",
    `{"if":[{"key":"alice","version":{"greater":1}},{"key":"alice","created":{"less":3}},{"key":"none","created":{"equal":0}},
      {"key":"alice","value":{"notEqual":"1"}},{"key":"alice","lease":{"equal":null}},{"prefix":"","version":{"greater":0}}],
      "then":[{"get":{"key":"alice"}}]}`,
  );
  const read = (get: string) => `{"then":[{"get":${get}}]}`;
  await txn("keys only", read('{"prefix":"","keysOnly":true}'));
  await txn("count only", read('{"prefix":"","countOnly":true}'));
  await txn("sorted and limited", read('{"from":"a","to":"z","limit":1,"sort":"value","order":"descending"}'));
  await txn("past revision", read('{"key":"alice","revision":2}'));
  await txn("read in a session", read('{"key":"alice"}'), {}, "?consistency=session&at-least=2");
  await txn(
    "several operations",
    '{"then":[{"put":{"key":"c","value":"1"}},{"delete":{"key":"bob","previous":true}}]}',
  );
  await txn("keep the value", '{"then":[{"put":{"key":"c","keepValue":true}}]}');
  await txn("keep a value that is not there", '{"then":[{"put":{"key":"none","keepValue":true}}]}');
  await txn(
    "nested",
    `{"then":[{"txn":{"if":[{"key":"c","version":{"equal":2}}],"then":[{"put":{"key":"d","value":"1"}}]}},{"get":{"key":"d"}}]}`,
  );
  await txn("bytes", '{"then":[{"put":{"key":"/w==","keyEncoding":"base64","value":"AP8=","encoding":"base64"}}]}');
  await txn("read the bytes", read('{"key":"/w==","keyEncoding":"base64"}'));
  await txn("delete a prefix", '{"then":[{"delete":{"prefix":"c"}}]}');
  await txn("nothing", "{}");
  const once = { "idempotency-key": "txn-1" };
  await txn("idempotent", '{"then":[{"put":{"key":"once","value":"1"}}]}', once);
  await txn("idempotent, repeated", '{"then":[{"put":{"key":"once","value":"1"}}]}', once);
  await txn("idempotent, changed", '{"then":[{"put":{"key":"once","value":"2"}}]}', once);
  await txn("a key changed twice", '{"then":[{"put":{"key":"a","value":"1"}},{"delete":{"prefix":"a"}}]}');
  await txn(
    "a past revision while writing",
    '{"then":[{"put":{"key":"a","value":"1"}},{"get":{"key":"b","revision":2}}]}',
  );
  await txn("If-Lock while reading", read('{"key":"alice"}'), { "if-lock": "a;1" });
  await txn("consistency while writing", '{"then":[{"put":{"key":"a","value":"1"}}]}', {}, "?consistency=local");
  await txn("unknown member", '{"when":[]}');
  await txn("unknown operation", '{"then":[{"increment":{"key":"a"}}]}');
  await txn("unknown relation", '{"if":[{"key":"a","version":{"near":1}}]}');
  await txn("two kinds of range", read('{"key":"a","prefix":"b"}'));
  const many = Array.from({ length: 129 }, (_, n) => `{"put":{"key":"k${n}","value":""}}`);
  await txn("too many operations", `{"then":[${many.join(",")}]}`);
  await client.send("GET of a transaction", "GET /txn");
}
