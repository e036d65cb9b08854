/** Every write request has a unique id in the log, for any characters in its idempotency key. */
import { describe, expect, it } from "vitest";
import { revision } from "../../../../src/support/brand.ts";
import { byteString, utf8 } from "../../../../src/support/bytes.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { identityOf, partIdentity } from "../../../../workers/http/identity.ts";
import { root } from "../../../../workers/http/permissions/principal.ts";

const asked = { method: "PUT", path: "/kv/ka", condition: "always", body: utf8("x") };
const sender = { random: seededRandom(1), principal: root };
const under = (key: string): Headers => new Headers({ "idempotency-key": key });

/** A request of one write has no index. */
type Named = readonly [key: string, index: number | null];

const idOf = async ([key, index]: Named): Promise<string> =>
  (index === null ? await identityOf(under(key), sender, asked) : await partIdentity(key, sender, index, asked)).id;

describe("the id of a write", () => {
  it("[X5] is shared by no two requests, whatever is in their keys", async () => {
    const parts = ["a", "/", "0", "1", "key/", "batch/"];
    const two = parts.flatMap((first) => parts.map((second) => first + second));
    const keys = new Set([...parts, ...two, ...two.flatMap((start) => parts.map((end) => start + end))]);
    const named = [...keys].flatMap((key) => [null, 0, 1, 10].map((index): Named => [key, index]));
    const ids = await Promise.all(named.map(idOf));
    expect(new Set(ids).size).toBe(named.length);
  });

  it.each<[Named, string]>([
    [["order-4711", null], "key/order-4711"],
    [["a/b", null], "key/a/b"],
    [["order-4711", 3], "batch/order-4711/3"],
  ])("[X1] has the form under which stored outcomes are remembered: %j", async (named, id) => {
    expect(await idOf(named)).toBe(id);
  });
});

describe("the fingerprint of a write", () => {
  it("[X1] distinguishes locks and tokens", async () => {
    const guards = ["qa", "qb"].flatMap((queue) =>
      [7, 8].map((token) => ({ key: byteString(utf8(queue)), token: revision(token) })),
    );
    const identities = await Promise.all([
      identityOf(under("k"), sender, asked),
      ...guards.map(async (guard) => identityOf(under("k"), sender, { ...asked, guard })),
    ]);
    expect(new Set(identities.map(({ fingerprint }) => fingerprint)).size).toBe(5);
  });
});

it("[X1] a value has the same fingerprint as text and as bytes", async () => {
  const of = async (body: string | Uint8Array) => partIdentity("key", sender, 0, { ...asked, path: "/kv/é", body });
  for (const text of ["", "value", '"\u0000'.repeat(100)])
    expect(await of(text)).toEqual(await of(new TextEncoder().encode(text)));
  expect(await of("a")).not.toEqual(await of("b"));
});
