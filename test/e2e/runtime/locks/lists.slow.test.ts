/** `GET /locks` and `GET /elections`. */
import { expect, it } from "vitest";
import type { LockPageJson } from "../../../../src/client/json-types.ts";
import { expectProblem, freshNamespace, get, jsonIn, postJson, send, until } from "../../../runtime/api.ts";

const locksIn = async (ns: string, query = ""): Promise<LockPageJson> => (await get(`${ns}/locks?${query}`)).json();

it("lists the held locks with their holders, and counts those who wait", async () => {
  const ns = freshNamespace();
  await postJson(`${ns}/locks/deploy`, { ttl: 300, owner: "ci-1" });
  await postJson(`${ns}/locks/%FF`, { ttl: 200 });
  await postJson(`${ns}/elections/primary`, { ttl: 100, value: "here" });
  const second = postJson(`${ns}/locks/deploy`, { ttl: 300, owner: "ci-2", wait: 60 });
  const page = await until("a waiting entry", async () =>
    locksIn(ns).then((one) => (one.locks[0]?.waiting === 1 ? one : null)),
  );
  const times = { since: expect.any(Number) as number, remaining: expect.any(Number) as number };
  expect(page.locks).toEqual([
    { name: "deploy", holder: { token: 2, owner: "ci-1", ttl: 300, ...times }, waiting: 1 },
    { name: "/w==", nameEncoding: "base64", holder: { token: 3, owner: null, ttl: 200, ...times }, waiting: 0 },
  ]);
  expect((await jsonIn(await get(`${ns}/elections`)))["elections"]).toEqual([
    { name: "primary", leader: { token: 4, ttl: 100, value: "here", modRevision: 4, ...times }, waiting: 0 },
  ]);
  await send("DELETE", `${ns}/locks/deploy/2`);
  await send("DELETE", `${ns}/locks/%FF/3`);
  await second;
  expect((await locksIn(ns)).locks).toMatchObject([{ holder: { owner: "ci-2" }, waiting: 0 }]);
});

it("pages a prefix at one revision, and refuses other cursors and impossible prefixes", async () => {
  const ns = freshNamespace();
  for (const name of ["a", "b1", "b2", "c"]) await postJson(`${ns}/locks/${name}`, { ttl: 300 });
  const { locks, cursor } = await locksIn(ns, "prefix=b&limit=1");
  await send("DELETE", `${ns}/locks/b2/4`);
  expect(locks).toMatchObject([{ name: "b1" }]);
  expect(await locksIn(ns, `prefix=b&cursor=${cursor}`)).toMatchObject({
    locks: [{ name: "b2" }],
    revision: 5,
    cursor: null,
  });
  for (const path of [`elections?cursor=${cursor}`, `locks?prefix=c&cursor=${cursor}`])
    await expectProblem(await get(`${ns}/${path}`), 400, "invalid-cursor");
  for (const prefix of ["a%00", "a".repeat(513)])
    await expectProblem(await get(`${ns}/locks?prefix=${prefix}`), 400, "invalid-query");
  expect((await locksIn(ns, `prefix=${"a".repeat(512)}`)).locks).toEqual([]);
});
