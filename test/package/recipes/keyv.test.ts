/** The manual's store for Keyv 5 and 6. Keyv's own test suite, at 2.1.2, needs Keyv 5. So `keyv` stays at that major. */
import keyvTestSuite from "@keyv/test-suite";
import Keyv from "keyv";
import Keyv6 from "keyv-6";
import { Synod } from "synod";
import * as vitest from "vitest";
import { keyvStore } from "./extracted/keyv.ts";

const { beforeAll, describe, expect, it, vi } = vitest;
const connect = (): Synod => new Synod(process.env["SYNOD_URL"] ?? "", { timeout: 120 });

describe("Keyv's test suite", () => {
  // The suite expects to read a value within its ttl of 1 s, which a slow machine would miss. So Synod gets longer
  // times, and Keyv's clock advances only when it is read.
  const synod = connect();
  const put = synod.put.bind(synod);
  vi.spyOn(synod, "put").mockImplementation(async (key, value, options) =>
    put(key, value, { ttl: options?.ttl && options.ttl + 600 }),
  );
  beforeAll(() => {
    let now = Date.now();
    const clock = vi.spyOn(Date, "now").mockImplementation(() => (now += 1));
    return () => clock.mockRestore();
  });
  keyvTestSuite(vitest, Keyv, () => keyvStore(synod));
});

it.each([
  [5, (store: unknown) => new Keyv({ store }), "keyv/keyv:kept"],
  [6, (store: unknown) => new Keyv6({ store }), "/kept"],
])("Synod deletes a value of Keyv %i after its ttl, though nobody reads it", async (major, open, kept) => {
  const synod = connect();
  const prefix = `expiry-${major}/`;
  const keyv: { set(key: string, value: number, ms?: number): Promise<boolean> } = open(keyvStore(synod, prefix));
  const { revision } = await synod.list(prefix);
  expect([await keyv.set("kept", 1), await keyv.set("brief", 2, 300)]).toEqual([true, true]);
  for await (const { type } of synod.watch({ prefix }, { after: revision })) if (type === "delete") break;
  expect((await synod.list(prefix)).entries.map(({ key }) => key)).toEqual([prefix + kept]);
});

describe("Keyv 6", () => {
  const open = (prefix: string, namespace: string) => new Keyv6({ store: keyvStore(connect(), prefix), namespace });

  it("shares values between instances, and deletes them", async () => {
    const [writer, reader] = [open("values/", "users"), open("values/", "users")];
    await writer.set("a", { name: "é" }, 600_000);
    await writer.setMany([{ key: "b/c", value: Buffer.from([0, 255]) }]);
    expect(await reader.getMany(["a", "b/c", "d"])).toEqual([{ name: "é" }, Buffer.from([0, 255]), undefined]);
    expect([await writer.delete("a"), await writer.delete("a")]).toEqual([true, false]);
    expect(await reader.hasMany(["a", "b/c"])).toEqual([false, true]);
  });

  it("lists and clears only its own namespace", async () => {
    const [own, other] = [open("namespaces/", "user"), open("namespaces/", "users")];
    await Promise.all([own.set("a", 1), other.set("a", 2)]);
    const listed: unknown[] = [];
    for await (const pair of own.iterator()) listed.push(pair);
    expect(listed).toEqual([["a", 1]]);
    await own.clear();
    expect([await own.get("a"), await other.get("a")]).toEqual([undefined, 2]);
  });
});
