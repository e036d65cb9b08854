/** Without a majority, a request that only reads soon goes on with the last known record of its API token. */
import { expect, it } from "vitest";
import { onlyReads } from "../../../../../workers/gateway/only-reads.ts";
import { base64, Gateway, rule } from "../../../../support/gateway/permissions.ts";

const reads = (line: string): boolean => {
  const [method = "", path = ""] = line.split(" ");
  return onlyReads({ method, url: `http://synod.test/ns/n${path}` });
};

it.each([
  "GET /kv/a",
  "HEAD /kv/a",
  "POST /dns-query",
  "POST /txn?consistency=local",
  "POST /batch?consistency=local",
  "PUT /v1/txn?stale",
])("[Z12] %s only reads", (line) => {
  expect(reads(line)).toBe(true);
});

it.each(["PUT /kv/a", "POST /txn", "POST /batch?consistency=linearizable", "PUT /v1/txn", "PUT /v1/kv/a?stale"])(
  "[Z12] %s may write",
  (line) => {
    expect(reads(line)).toBe(false);
  },
);

it("[Z12] a transaction of etcd waits for a slow majority only if it writes", async () => {
  const token = new Gateway().token(rule("keys", "read write"));
  token.state = "slow";
  const key = base64("a");
  await token.must("POST /v3/kv/txn", { success: [{ request_range: { key, serializable: true } }] });
  expect(token.reads).toBe(1);
  await token.must("POST /v3/kv/txn", { success: [{ request_put: { key } }] });
  expect(token.reads).toBe(3);
});
