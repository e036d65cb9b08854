/** Pages, past revisions, history and levels of consistency. */
import { describe, expect, it } from "vitest";
import { op, type Change, type Listing } from "../../../src/client/index.ts";
import { allOf, createFixture } from "./fixture.ts";

const keysOf = (listing: Listing | undefined): string | undefined => listing?.entries.map(({ key }) => key).join();

const textsOf = async (changes: AsyncIterable<Change>): Promise<readonly string[]> =>
  (await allOf(changes)).map((change) => (change.type === "put" ? change.entry.text() : change.type));

describe("reads", () => {
  it("list pages at the revision of the first, while a prefix is deleted", async () => {
    const { client } = await createFixture();
    await client.batch(["a/1", "a/2", "a/3", "b"].map((key) => op.put(key, "")));
    const pages = client.pages("a/", { limit: 2, consistency: "session" });
    const { value: first } = await pages.next();
    expect(await client.deletePrefix("a/")).toEqual({ deleted: 3, revision: 6 });
    expect([first, ...(await allOf(pages))].map(keysOf)).toEqual(["a/1,a/2", "a/3"]);
    expect(keysOf(await client.list(""))).toBe("b");
    const past = client.pages("", { revision: first?.revision, limit: 3 });
    expect((await allOf(past)).map(keysOf)).toEqual(["a/1,a/2,a/3", "b"]);
  });

  it("take a revision or a level of consistency", async () => {
    const { client, proxy } = await createFixture();
    const { revision } = await client.put("a", "1");
    await client.put("a", "2");
    expect((await client.get("a", { revision }))?.text()).toBe("1");
    expect((await client.get("a", { consistency: "session" }))?.text()).toBe("2");
    await client.get("a", { consistency: "local", maxAge: 1.5 });
    await client.txn({ if: [{ key: "a", version: { equal: 2 } }] }, { consistency: "session", atLeast: 1 });
    expect(proxy.requests.slice(3).map(({ path }) => path.split("?")[1])).toEqual([
      "consistency=session&at-least=3",
      "consistency=local&max-age=1500",
      "consistency=session&at-least=1",
    ]);
  });

  it("follow a range of keys, which ends before its to", async () => {
    const { client } = await createFixture();
    await client.batch(["a", "b", "c", "d"].map((key) => op.put(key, key)));
    await using watch = client.watch({ from: "b", to: "d" }, { initial: true });
    const next = async () => (await watch.next()).value;
    expect([await next(), await next()]).toMatchObject([{ key: "b" }, { key: "c" }]);
    for (const key of ["d", "a", "cz"]) await client.put(key, key);
    expect(await next()).toMatchObject({ key: "cz" });
    expect(await textsOf(client.history({ from: "cz", to: undefined }))).toEqual(["d", "d", "cz"]);
    expect((await client.watch({ from: "d" }, { initial: true }).next()).value).toMatchObject({ key: "d" });
  });

  it("tell the history of a key as far as it is stored, and end with it", async () => {
    const { client } = await createFixture();
    const key = { key: "a" };
    expect(await textsOf(client.history(key))).toEqual([]);
    await client.put("a", "1");
    const { revision } = await client.put("a", "2");
    await client.delete("a");
    await client.put("a", "3");
    await client.put("b", "1");
    expect(await textsOf(client.history(key))).toEqual(["1", "2", "delete", "3"]);
    expect(await textsOf(client.history(key, { after: revision }))).toEqual(["delete", "3"]);
    expect(await client.compact(revision)).toBe(revision);
    expect(await textsOf(client.history(key))).toEqual(["2", "delete", "3"]);
    await expect(textsOf(client.history(key, { after: 0 }))).rejects.toMatchObject({ code: "revision-compacted" });
  });
});
