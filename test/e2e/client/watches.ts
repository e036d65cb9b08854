/** Watches: no change is missing or double, whatever happens to the connection. */
import { describe, expect, it } from "vitest";
import type { Change, Stream, Synod } from "../../../src/client/index.ts";
import { createFixture, holdTime, passTimeUntil, seen, type Fixture } from "./fixture.ts";

const everything = { prefix: "" } as const;

/** A change in a few words. */
const shown = (change: Change | undefined): string =>
  change === undefined || change.type === "reset" ? "reset" : `${change.type} ${change.key} ${change.revision}`;

const nextOf = async (changes: Stream<Change>): Promise<string> => shown((await changes.next()).value);

/** Watches a store from its first write on. */
async function watching({ client, other }: { readonly client: Synod; readonly other: Synod }): Promise<Stream<Change>> {
  const { revision } = await other.put("first", "");
  const changes = client.watch(everything, { after: revision });
  await other.put("second", "");
  expect(await nextOf(changes)).toBe("put second 3");
  return changes;
}

describe("a watch", () => {
  const faults: Readonly<Record<string, (createFixture: Fixture) => void>> = {
    breaks: ({ proxy }) => proxy.cut(),
    "ends politely": ({ proxy }) => proxy.endAnswers(),
  };
  it.each(Object.entries(faults))("goes on after its connection %s", async (_, fault) => {
    const all = await createFixture();
    const { other, proxy } = all;
    const changes = await watching(all);
    fault(all);
    proxy.faultOf = () => (proxy.to("/watch").length < 4 ? "refuse" : undefined);
    await other.put("third", "");
    await other.delete("first");
    expect([await nextOf(changes), await nextOf(changes)]).toEqual(["put third 4", "delete first 5"]);
  });

  it("goes on after a connection that swallows everything", async () => {
    const all = await createFixture();
    const changes = await watching(all);
    all.proxy.isSilent = true;
    await all.other.put("third", "");
    holdTime();
    const next = nextOf(changes);
    await passTimeUntil(
      all.proxy,
      seen(() => all.proxy.to("/watch").length === 2),
    );
    all.proxy.isSilent = false;
    all.proxy.cut();
    expect(await passTimeUntil(all.proxy, next)).toBe("put third 4");
  });

  it("misses no write after a cut before the first change", async () => {
    const { client, other, proxy } = await createFixture();
    await other.put("first", "");
    const changes = client.watch(everything);
    const next = nextOf(changes);
    await expect.poll(() => proxy.to("/watch")[0]?.status).toBe(200);
    await expect.poll(() => proxy.passedBytes).toBeGreaterThan(0);
    proxy.faultOf = () => "refuse";
    proxy.cut();
    await other.put("second", "");
    proxy.faultOf = () => undefined;
    expect(await next).toBe("put second 3");
  });

  it("continues after the change whose place was kept, also within one revision", async () => {
    const { client, other } = await createFixture();
    const { revision } = await other.put("first", "");
    await other.transact((transaction) => {
      for (const key of ["a", "b", "c"]) transaction.put(key, "");
    });
    const places: string[] = [];
    for await (const change of client.watch(everything, { after: revision })) {
      places.push(change.place ?? "");
      if (places.length === 3) break;
    }
    await other.put("last", "");
    // Resuming within a revision repeats its changes.
    const resumed = places.map(async (place) => nextOf(client.watch(everything, { place })));
    expect(await Promise.all(resumed)).toEqual(["put a 3", "put a 3", "put last 4"]);
  });

  it("tells when changes were deleted before it read them, or lists the keys again", async () => {
    const { client, other, ask } = await createFixture();
    for (const value of ["1", "2", "3"]) await other.put("a", value);
    await ask("POST", "/compaction", { revision: 4 });
    const place = "2";
    await expect(client.watch(everything, { place }).next()).rejects.toMatchObject({ code: "revision-compacted" });
    const changes = client.watch(everything, { place, relist: true });
    expect([await nextOf(changes), await nextOf(changes)]).toEqual(["reset", "put a 4"]);
    await other.put("b", "");
    expect(await nextOf(changes)).toBe("put b 5");
  });

  it("tells when the store was emptied, or lists the keys again", async () => {
    const all = await createFixture();
    const { client, other, proxy } = all;
    const changes = await watching(all);
    await other.put("third", "");
    const { value } = await changes.next();
    const place = value?.place ?? "";
    // The same address now leads to an empty store.
    proxy.redirect = (path) => path.replace(all.namespace, `${all.namespace}-new`);
    proxy.cut();
    await expect(changes.next()).rejects.toMatchObject({ code: "reset" });
    const again = client.watch(everything, { place, relist: true });
    expect(await nextOf(again)).toBe("reset");
    const next = nextOf(again);
    await client.put("new", "");
    expect(await next).toBe("put new 2");
  });

  it("ends its request when the client is closed while the loop is busy", async () => {
    const all = await createFixture();
    await watching(all);
    all.client.close();
    await all.proxy.to("/watch")[0]?.ended;
  });

  it("yields nothing more after its signal has aborted", async () => {
    const { client } = await createFixture();
    for (const key of ["a", "b"]) await client.put(key, "");
    const gone = new AbortController();
    const changes = client.watch(everything, { initial: true, signal: gone.signal });
    await changes.next();
    gone.abort(new Error("enough"));
    await expect(changes.next()).rejects.toThrow("enough");
  });

  it("ends its request when the loop is left, and when the client is closed", async () => {
    const all = await createFixture();
    const { client, other, proxy } = all;
    await watching(all).then(async (changes) => changes.return());
    await proxy.to("/watch")[0]?.ended;
    const loop = (async () => {
      for await (const change of client.watch(everything)) shown(change);
      return "ended";
    })();
    await expect.poll(() => proxy.to("/watch")[1]?.status).toBe(200);
    client.close();
    await proxy.to("/watch")[1]?.ended;
    expect(await loop).toBe("ended");
    await other.put("third", "");
    expect(proxy.to("/watch")).toHaveLength(2);
  });
});

it("[G64] a mirror shows whole transactions, also one that the server splits, and follows after a compaction", async () => {
  const { client, other, proxy } = await createFixture();
  const keys = ["f/a", "f/b", "f/c"];
  const write = async (value: string): Promise<void> =>
    other.transact(async (transaction) => keys.forEach((key) => transaction.put(key, value)));
  await write("first");
  await using flags = await client.mirror("f/");
  const changes = flags.changes();
  const nextValues = async (): Promise<readonly string[]> =>
    changes.next().then(() => [...flags.values()].map((entry) => entry.text().slice(0, 5)));
  expect(await nextValues()).toEqual(["first", "first", "first"]);
  await write("large".padEnd(400_000));
  expect(await nextValues()).toEqual(["large", "large", "large"]);

  proxy.faultOf = () => "refuse";
  proxy.cut();
  await other.delete("f/a");
  const { revision } = await other.put("f/b", "later");
  await other.compact(revision);
  proxy.faultOf = () => undefined;
  expect([await nextValues(), flags.revision]).toEqual([["later", "large"], revision]);
});
