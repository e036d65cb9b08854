/** Keys, batches and transactions: what is written arrives once, byte for byte. */
import { describe, expect, it, vi } from "vitest";
import { json, op, SynodError, type Change } from "../../../src/client/index.ts";
import { createFixture, holdTime, passTimeUntil, seen } from "./fixture.ts";

describe("keys", () => {
  it("gives text back as it was, and JSON only when asked", async () => {
    const { client } = await createFixture();
    const long = "106242075399214372653";
    await client.put("id", long);
    const entry = await client.get("id");
    expect(entry?.text()).toBe(long);
    await client.put("config", json({ colour: "blue" }));
    expect((await client.get("config"))?.json()).toEqual({ colour: "blue" });
    await client.put("config", "{");
    await expect(client.get("config").then((found) => found?.json())).rejects.toMatchObject({ code: "invalid-value" });
  });

  it("keeps all 256 bytes in keys and values, everywhere", async () => {
    const { client } = await createFixture();
    const all = Uint8Array.from({ length: 256 }, (_, byte) => byte);
    const keyed = (first: string): Uint8Array => Uint8Array.from([first.charCodeAt(0), ...all]);
    await client.put(keyed("a"), all);
    await client.batch([op.put(keyed("b"), all)]);
    await client.transact((transaction) => transaction.put(keyed("c"), all));
    const read = await client.transact((transaction) => transaction.list(""));
    const seen: Change[] = [];
    for await (const change of client.watch({ prefix: "" }, { initial: true })) if (seen.push(change) === 3) break;
    for (const [at, first] of ["a", "b", "c"].entries()) {
      const expected = { keyBytes: keyed(first), bytes: all };
      expect(await client.get(keyed(first))).toMatchObject(expected);
      expect((await client.list(first)).entries).toMatchObject([expected]);
      expect(read[at]).toMatchObject(expected);
      expect(seen[at]).toMatchObject({ keyBytes: keyed(first), entry: expected });
    }
  });

  it("reaches keys that no URL can contain", async () => {
    const { client } = await createFixture();
    await client.put("../..", "up");
    expect((await client.get("../.."))?.text()).toBe("up");
  });

  it("reports a condition that does not hold, with the current revision", async () => {
    const { client } = await createFixture();
    const { revision } = await client.put("a", "1", { if: "absent" });
    const refused = client.put("a", "2", { if: "absent" });
    await expect(refused).rejects.toMatchObject({ code: "precondition-failed", revision, outcome: "not-applied" });
    expect(await client.put("a", "2", { if: "absent", orElse: "null" })).toBeNull();
    expect(await client.put("a", "2", { if: { revision } })).toMatchObject({ version: 2 });
    await expect(client.delete("a", { if: { revision } })).rejects.toMatchObject({ code: "precondition-failed" });
    expect(await client.delete("a", { if: "present" })).toMatchObject({ deleted: true });
    expect(await client.get("a")).toBeNull();
  });

  it("succeeds with a conditional write whose answer was lost, and writes it once", async () => {
    const { client, proxy } = await createFixture();
    const { revision } = await client.put("a", "1");
    proxy.faultOf = () => (proxy.to("/batch").length === 2 ? "lose" : undefined);
    expect(await client.put("a", "2", { if: { revision } })).toMatchObject({ version: 2 });
    expect(proxy.to("/batch")).toHaveLength(3);
    expect(await client.get("a")).toMatchObject({ version: 2 });
  });

  it("leaves the outcome open if a write without a key loses its answer", async () => {
    const { client, proxy } = await createFixture();
    await client.put("a", "1");
    proxy.faultOf = () => "lose";
    const lost = client.put("a", "2", { once: false });
    await expect(lost).rejects.toMatchObject({ code: "network", outcome: "unknown" });
    expect(proxy.to("/batch")).toHaveLength(2);
  });

  it("leaves the outcome open if the client is closed during a write", async () => {
    const { client, other, proxy } = await createFixture();
    proxy.faultOf = () => "lose";
    const writing = client.put("a", "1");
    await expect.poll(async () => other.get("a")).not.toBeNull();
    client.close();
    await expect(writing).rejects.toMatchObject({ code: "closed", outcome: "unknown" });
  });

  it("gives each operation of a batch its result or its error", async () => {
    const { client } = await createFixture();
    const [put, refused, absent] = await client.batch([
      op.put("a", "1"),
      op.put("b", "1", { if: "present" }),
      op.get("c"),
    ]);
    expect(put).toMatchObject({ version: 1 });
    expect(SynodError.is(refused, "precondition-failed")).toBe(true);
    expect(absent).toBeNull();
  });
});

describe("transactions", () => {
  it("run again after a conflict, so that no change is lost", async () => {
    const { client } = await createFixture();
    let runs = 0;
    const add = async (): Promise<void> =>
      client.transact(async (transaction) => {
        runs += 1;
        const count = (await transaction.get("count"))?.json<number>() ?? 0;
        transaction.put("count", json(count + 1));
      });
    await Promise.all([add(), add(), add(), add()]);
    expect((await client.get("count"))?.json()).toBe(4);
    expect(runs).toBeGreaterThan(4);
  });

  it("notice keys that appear or vanish in a list that they read", async () => {
    const { client, other } = await createFixture();
    await client.put("list/1", "");
    const disturb = [async () => other.put("list/2", ""), async () => other.delete("list/1")];
    const sum = await client.transact(async (transaction) => {
      const { length } = await transaction.list("list/");
      await disturb.shift()?.();
      transaction.put("sum", json(length));
      return length;
    });
    expect(sum).toBe(1);
    expect(disturb).toEqual([]);
    expect((await client.get("sum"))?.json()).toBe(1);
  });

  it("keep the comparison of a key that looks like a pattern of their list", async () => {
    const { client, other } = await createFixture();
    await client.put("a*", "");
    const count = await client.transact(async (transaction) => {
      const { length } = await transaction.list("a");
      await other.put("ab", "", { if: "absent", orElse: "null" });
      transaction.put("count", json(length));
      return length;
    });
    expect(count).toBe(2);
  });

  it("leave the outcome open if the deadline passes during a commit that follows a conflict", async () => {
    const { client, other, proxy } = await createFixture({ timeout: 1000 });
    await other.put("a", "1");
    holdTime();
    const steps = [async () => other.put("a", "2"), async () => (proxy.faultOf = () => "lose")];
    const committing = client.transact(async (transaction) => {
      await transaction.get("a");
      await steps.shift()?.();
      transaction.put("a", "3");
    });
    await seen(() => proxy.requests[1]?.status === 200);
    await passTimeUntil(
      proxy,
      seen(() => proxy.requests[3]?.status === 200),
    );
    const failed = committing.catch((error: unknown) => error);
    vi.advanceTimersByTime(1_000_000);
    expect(await failed).toMatchObject({ code: "deadline", outcome: "unknown" });
    expect((await other.get("a"))?.text()).toBe("3");
  });

  it("commit once if the answer is lost", async () => {
    const { client, proxy } = await createFixture();
    await client.put("a", "1");
    proxy.faultOf = () => (proxy.to("/txn").length === 1 ? "lose" : undefined);
    await client.transact((transaction) => transaction.put("a", "2"));
    expect(await client.get("a")).toMatchObject({ version: 2 });
  });
});
