/** etcd's largest response, through the real objects. */
import { describe, expect, it } from "vitest";
import { freshNamespace, patiently, put } from "../../../../runtime/api.ts";
import { all, etcd, etcdError, post } from "./client.ts";

describe("a range", () => {
  it("is refused when it is larger than one answer may be", async () => {
    const ns = freshNamespace();
    const value = new Uint8Array(512 * 1024);
    for (let at = 0; at < 33; at += 1) {
      const written = await patiently(async () => put(`${ns}/kv/${at}`, value, { "idempotency-key": `put-${at}` }));
      expect(written.status).toBe(201);
    }
    const refused = await patiently(async () => post(`${ns}/v3/kv/range`, all));
    expect(await etcdError(refused)).toEqual([429, 8, "grpc: received message larger than max (16777216)"]);
    expect(await etcd(`${ns}/v3/kv/range`, { ...all, keys_only: true })).toMatchObject({ count: "33" });
  });
});
