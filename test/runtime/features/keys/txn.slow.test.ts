/** Tests transactions with large responses through the real objects. */
import { describe, expect, it } from "vitest";
import { freshNamespace, postJson, put, until } from "../../api.ts";

describe("transactions that read much at the same moment", () => {
  it("[X6] can be sent again under their keys, when there was no room for all of their answers", async () => {
    const ns = freshNamespace();
    const value = "x".repeat(500_000);
    for (const key of ["a", "b"]) await put(`${ns}/kv/${key}`, value);
    const read = async (index: number): Promise<Response> => {
      const then = [{ get: { key: "a" } }, { get: { key: "b" } }, { put: { key: `n${index}`, value: "x" } }];
      return postJson(`${ns}/txn`, { then }, { "idempotency-key": `k${index}` });
    };
    const ended = await Promise.all(
      Array.from({ length: 12 }, async (_, index) =>
        until(`transaction ${index} is carried out`, async () => {
          const { status } = await read(index);
          return status === 200 || status === 409 ? status : null;
        }),
      ),
    );
    expect(ended).toHaveLength(12);
  });
});
