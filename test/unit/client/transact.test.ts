/** A later read of `transact` is at the first read's revision, which may have expired keys. */
import { expect, it } from "vitest";
import { scripted, type Script } from "./scripted-server.ts";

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
