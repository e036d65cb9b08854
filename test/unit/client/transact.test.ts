/** A later read of `transact` is at the first read's revision, which may have expired keys. */
import { expect, it } from "vitest";
import { refuse, scripted, type Script } from "./scripted-server.ts";

const session = { key: "session", value: "1", createRevision: 2, modRevision: 2, version: 1, lease: "7" };
const found =
  (...lists: readonly (readonly object[])[]): Script =>
  () => ({ succeeded: true, revision: 2, results: lists.map((keys) => ({ get: { keys } })) });

const readSecond = async ({ client }: ReturnType<typeof scripted>): Promise<string | undefined> =>
  client.transact(async (transaction) => {
    await transaction.get("other");
    return (await transaction.get("session"))?.text();
  });

it("[E17] a key with a lease counts if it still exists", async () => {
  expect(await readSecond(scripted(found([]), found([session], [session])))).toBe("1");
});

it("[E17] a key with a lease that has gone makes the transaction run again, after all expired keys", async () => {
  const server = scripted(found([]), found([session], []), found([]), found([]));
  expect(await readSecond(server)).toBeUndefined();
  expect(server.requests.map(({ body }) => Object.keys(body as object).join())).toEqual([
    "then,else",
    "then",
    "then",
    "then",
  ]);
});

it.each<[string, Script]>([
  ["the key was created again", found([session], [{ ...session, createRevision: 4 }])],
  ["the two reads have too many keys", refuse(422, "too-many-keys")],
  ["the two reads are too large", refuse(422, "result-too-large")],
])("[E17] the transaction runs again if %s, even if its function catches the error", async (_, second) => {
  const { client } = scripted(found([]), second, found([]), found([{ ...session, value: "2" }]));
  const text = await client.transact(async (transaction) => {
    await transaction.get("other");
    return (await transaction.get("session").catch(() => null))?.text();
  });
  expect(text).toBe("2");
});
