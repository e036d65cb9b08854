/** Counters in the library. */
import { describe, expect, expectTypeOf, it } from "vitest";
import { op } from "../../../src/client/index.ts";
import { createFixture } from "./fixture.ts";

describe("counters", () => {
  it("[V6] give each of 100 concurrent callers its own sum, until the bound", async () => {
    const { client, other } = await createFixture();
    expectTypeOf(await other.add("stock", 60)).toEqualTypeOf<number>();
    const take = async (at: number) => (at % 2 === 0 ? client : other).add("stock", -1, { min: 0 });
    const sums = await Promise.all(Array.from({ length: 100 }, async (_, at) => take(at)));
    expectTypeOf(sums).toEqualTypeOf<(number | null)[]>();
    expect(new Set(sums)).toEqual(new Set([null, ...Array(60).keys()]));
    expect(sums.filter((sum) => sum === null)).toHaveLength(40);
  });

  it("[G12] fail alone in a shared request", async () => {
    const { client } = await createFixture();
    await client.put("name", "ada");
    const calls = [
      client.add("name", 1),
      client.add("n", 0.5),
      client.add("n", 1, { min: 1, max: 0 }),
      client.add("n", 1),
    ];
    expect(await Promise.all(calls.map(async (call) => call.catch((error: unknown) => error)))).toMatchObject([
      { code: "not-an-integer", details: { key: "name" } },
      { code: "invalid-argument" },
      { code: "invalid-argument" },
      1,
    ]);
    expect(await client.batch([op.add("n", 1), op.add("n", 5, { max: 3 })])).toEqual([2, null]);
  });

  it("[K1] are fenced by a lock", async () => {
    const { client, other } = await createFixture();
    const lock = await client.lock("l");
    expect(await lock.add("n", 1)).toBe(1);
    await other.breakLock("l");
    await expect(lock.add("n", 1)).rejects.toMatchObject({ code: "lock-lost" });
  });

  it("lose no add of a transaction to a second write of its key", async () => {
    const { client } = await createFixture();
    const twice = client.transact((transaction) => [1, 2].forEach((by) => transaction.add("n", by)));
    await expect(twice).rejects.toMatchObject({ code: "invalid-argument" });
    const deleted = client.transact((transaction) => {
      transaction.add("n", -1, { min: 0 });
      transaction.delete("n");
    });
    await expect(deleted).rejects.toMatchObject({ code: "invalid-argument" });
  });

  it("[V7] fail the attempt whose result has a refused add, and the next attempt decides again", async () => {
    const { client } = await createFixture();
    await client.put("credit", "1");
    const { id } = await client.enqueue("charge", null);
    const errors: unknown[] = [];
    const work = client.work("charge", { sigterm: false, onError: (error) => void errors.push(error) }, async (job) => {
      await job.store.add("attempts", 1, job);
      job.withResult({ writes: [op.add("paid", 1), op.add("credit", job.attempt === 1 ? -2 : -1, { min: 0 })] });
    });
    expect(await client.job(id, { wait: 60 })).toMatchObject({ state: "done" });
    await work.stop();
    expect(errors).toMatchObject([{ code: "out-of-bounds", details: { key: "credit", current: 1 } }]);
    const { entries } = await client.list("");
    expect(entries.map((entry) => `${entry.key} ${entry.text()}`)).toEqual(["attempts 2", "credit 0", "paid 1"]);
  });
});
