import { expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import {
  expectProblem,
  freshNamespace,
  get,
  jsonIn,
  postJson,
  problemIn,
  put,
  putJson,
  send,
  valueOf,
} from "../../api.ts";
import { consulError, putText } from "../../../e2e/runtime/compat/consul/client.ts";
import { b64, etcd, etcdError, Lines, post } from "../../../e2e/runtime/compat/etcd/client.ts";
import { Socket, Stream } from "../../watching.ts";

const move = async (ns: string, state: string, headers: Record<string, string> = {}): Promise<Response> =>
  putJson(`${ns}/moves?prefix=b/`, { to: "shop", state }, headers);

it("[O1] every API refuses writes to a prefix that has moved, and names the destination", async () => {
  const ns = freshNamespace();
  await put(`${ns}/kv/b/1`, "old");
  expect(await jsonIn(await move(ns, "moved"))).toEqual({ prefix: "b/", to: "shop", state: "moved", revision: 3 });
  const detail = "the keys have moved to the namespace shop: use /ns/shop/";
  const moved = { status: 410, code: "prefix-moved", outcome: "not-applied", retryable: false, to: "shop", detail };
  const write = { put: { key: "b/1", value: "new" } };

  expect(await problemIn(await put(`${ns}/kv/b/1`, "new"))).toMatchObject(moved);
  expect(await problemIn(await send("DELETE", `${ns}/kv/b/1`))).toMatchObject(moved);
  expect(await problemIn(await postJson(`${ns}/txn`, { else: [write] }))).toMatchObject(moved);
  expect(await jsonIn(await postJson(`${ns}/batch`, { operations: [write] }))).toMatchObject({
    results: [{ problem: moved }],
  });
  expect(await etcdError(await post(`${ns}/v3/kv/put`, { key: b64("b/1") }))).toEqual([
    412,
    9,
    `etcdserver: ${detail}`,
  ]);
  expect(await consulError(await putText(`${ns}/v1/kv/b/1`, "new"))).toEqual([410, detail]);
  expect(await consulError(await send("DELETE", `${ns}/v1/kv/?recurse`))).toEqual([410, detail]);
});

it("[O11] every API refuses reads of a prefix that has moved, and names the destination", async () => {
  const ns = freshNamespace();
  await put(`${ns}/kv/b/1`, "old");
  await move(ns, "moved");
  await put(`${ns}/kv/a`, "stays");
  const detail = "the keys have moved to the namespace shop: use /ns/shop/";
  const moved = { status: 410, code: "prefix-moved", to: "shop", detail };
  const reads = ["kv/b/1", "kv/b/2", "kv/b/1?consistency=local", "kv/b/1?revision=4", "watch?prefix=b/"];
  for (const path of [...reads, "kv?prefix=b/", "kv?prefix=b/1", "kv?prefix=b/&separator=/"])
    expect(await problemIn(await get(`${ns}/${path}`)), path).toMatchObject(moved);

  const [old, other] = [{ get: { key: "b/1" } }, { get: { key: "a" } }];
  for (const steps of [[old], [old, { put: { key: "a", value: "copy" } }]])
    expect(await problemIn(await postJson(`${ns}/txn`, { else: steps }))).toMatchObject(moved);
  expect(await jsonIn(await postJson(`${ns}/batch`, { operations: [other, old] }))).toMatchObject({
    results: [{ value: "stays" }, { problem: moved }],
  });
  expect(await etcdError(await post(`${ns}/v3/kv/range`, { key: b64("b/1") }))).toEqual([
    412,
    9,
    `etcdserver: ${detail}`,
  ]);
  const requests = ["a", "b/1"].map((key) => ({ request_range: { key: b64(key) } }));
  expect(await (await post(`${ns}/v3/kv/batch`, { requests })).json()).toMatchObject({
    responses: [{ kvs: [{ value: b64("stays") }] }, { code: 9 }],
  });
  expect(await consulError(await get(`${ns}/v1/kv/b/1`))).toEqual([410, detail]);
});

it("[O11] a frozen prefix and the history stay readable, and so do the keys of a cancelled move", async () => {
  const ns = freshNamespace();
  await put(`${ns}/kv/b/1`, "old");
  await move(ns, "frozen");
  expect(await valueOf(await get(`${ns}/kv/b/1`))).toBe("old");
  await move(ns, "moved");
  expect(await jsonIn(await get(`${ns}/kv?prefix=b&revision=3`))).toMatchObject({ keys: [{ key: "b/1" }] });
  expect(await valueOf(await get(`${ns}/kv/b/1?revision=3`))).toBe("old");
  await send("DELETE", `${ns}/moves?prefix=b/`);
  expect(await valueOf(await get(`${ns}/kv/b/1`))).toBe("old");
});

it("[O11] every API leaves moved keys out of a wider read", async () => {
  const ns = freshNamespace();
  for (const key of ["b/1", "b/2", "b/3", "c"]) await put(`${ns}/kv/${key}`, "1");
  await move(ns, "moved");
  for (const query of ["", "limit=1", "keysOnly=true"])
    expect(await jsonIn(await get(`${ns}/kv?${query}`)), query).toMatchObject({ keys: [{ key: "c" }], cursor: null });
  expect(await jsonIn(await get(`${ns}/kv?separator=/`))).toMatchObject({ keys: [{ key: "c" }], folders: [] });
  const all = { key: b64("a"), range_end: b64("z") };
  for (const more of [{}, { limit: 1 }, { sort_order: "DESCEND" }])
    expect(await etcd(`${ns}/v3/kv/range`, { ...all, ...more })).toMatchObject({
      kvs: [{ key: b64("c") }],
      count: "1",
    });
  expect(await (await get(`${ns}/v1/kv/?recurse`)).json()).toMatchObject([{ Key: "c" }]);
  expect(await (await get(`${ns}/v1/kv/?keys`)).json()).toEqual(["c"]);
  const oldest = await post(`${ns}/v3/kv/range`, { ...all, limit: 1, sort_target: "CREATE", sort_order: "ASCEND" });
  expect((await etcdError(oldest))[2]).toContain("have moved");
});

it("[O11] open and resumed watches of moved keys end after the last change, and a wider one goes on", async () => {
  const ns = freshNamespace();
  await put(`${ns}/kv/b/1`, "old");
  const [open, wider] = [await Stream.open(ns, "?key=b/1"), await Stream.open(ns)];
  const ofEtcd = await Lines.open(`${ns}/v3/watch`, { create_request: { key: b64("b/1") } });
  await ofEtcd.result();
  await move(ns, "moved");
  const ended = { event: "error", data: { code: "prefix-moved", to: "shop" } };
  expect(await open.next()).toMatchObject({ event: "ready" });
  expect(await open.next()).toMatchObject(ended);
  const cancelled = { canceled: true, cancel_reason: expect.stringContaining("have moved") as string };
  expect(await ofEtcd.result()).toMatchObject(cancelled);
  await ofEtcd.close();

  const resumed = await Stream.open(ns, "?prefix=b/&place=2");
  expect((await resumed.changes()).data).toMatchObject({ events: [{ value: "old" }] });
  expect(await resumed.next()).toMatchObject(ended);
  await expectProblem(await get(`${ns}/watch?prefix=b/&place=3`), 410, "prefix-moved");
  const list = { key: b64("a"), synod_ranges: [{ key: b64("b/1") }], start_revision: "99" };
  const ofBridge = await Lines.open(`${ns}/v3/watch`, { create_request: list, synod_once: true });
  expect(await ofBridge.result()).toMatchObject(cancelled);
  expect(await ofBridge.next()).toBeNull();

  await put(`${ns}/kv/a`, "stays");
  expect((await wider.changes()).data).toMatchObject({ events: [{ key: "a" }] });
  await wider.close();
});

it("[O11] open and resumed WebSockets of moved keys are closed, and a wider one goes on", async () => {
  const ns = freshNamespace();
  await put(`${ns}/kv/b/1`, "old");
  const [open, wider] = [await Socket.open(ns, "?key=b/1"), await Socket.open(ns)];
  await move(ns, "moved");
  const detail = "the keys have moved to the namespace shop";
  expect([await open.next(), await open.closed]).toEqual([{ type: "error", detail }, [4410, detail]]);
  const resumed = await Socket.open(ns, "?prefix=b/&place=2");
  expect(await resumed.next()).toMatchObject({ events: [{ value: "old" }] });
  expect(await resumed.closed).toEqual([4410, detail]);

  await put(`${ns}/kv/a`, "stays");
  expect(await wider.events()).toMatchObject({ events: [{ key: "a" }] });
  wider.socket.close(1000, "done");
});

it("a frozen prefix asks for a retry, which succeeds after the move was deleted", async () => {
  const ns = freshNamespace();
  expect((await move(ns, "copying", { "if-none-match": "*" })).status).toBe(201);
  expect((await move(ns, "copying")).status).toBe(200);
  const frozen = await move(ns, "frozen", { "if-match": '"2"' });
  expect([frozen.status, frozen.headers.get("etag")]).toEqual([200, '"3"']);
  expect(await jsonIn(await get(`${ns}/moves`))).toEqual({
    moves: [{ prefix: "b/", to: "shop", state: "frozen", revision: 3 }],
    revision: 3,
  });
  const refused = await put(`${ns}/kv/b/1`, "new");
  expect(refused.headers.get("retry-after")).toBe("1");
  await expectProblem(refused, 503, "prefix-frozen", "not-applied");
  expect((await etcdError(await post(`${ns}/v3/kv/put`, { key: b64("b/1") }))).slice(0, 2)).toEqual([503, 14]);

  const lift = async (tag: string) => send("DELETE", `${ns}/moves?prefix=b/`, { headers: { "if-match": tag } });
  await expectProblem(await lift('"2"'), 412, "precondition-failed", "not-applied");
  expect(await jsonIn(await lift('"3"'))).toEqual({ deleted: true, revision: 4 });
  expect((await put(`${ns}/kv/b/1`, "new")).status).toBe(201);
});

it("[O2] the old keys are deleted page by page, and no others", async () => {
  const ns = freshNamespace();
  const large = new Uint8Array(limits.requests.smallValueBytes);
  for (const key of ["b", "b/1", "b/2", "b/3", "b0"]) await put(`${ns}/kv/${key}`, key.includes("/") ? large : "x");
  await expectProblem(await send("DELETE", `${ns}/moves/keys?prefix=b/`), 409, "move-conflict", "not-applied");
  await move(ns, "moved");
  const counts: unknown[] = [];
  for (let rest: string | null = ""; rest !== null;) {
    const { deleted, cursor } = await jsonIn(await send("DELETE", `${ns}/moves/keys?prefix=b/${rest}`));
    counts.push(deleted);
    rest = typeof cursor === "string" ? `&cursor=${cursor}` : null;
  }
  expect(counts).toEqual([1, 1, 1]);
  expect(await jsonIn(await get(`${ns}/kv`))).toMatchObject({ keys: [{ key: "b" }, { key: "b0" }] });
});

it("refuses a missing prefix, a wrong destination and an overlap", async () => {
  const ns = freshNamespace();
  await expectProblem(
    await putJson(`${ns}/moves`, { to: "shop", state: "moved" }),
    400,
    "invalid-query",
    "not-applied",
  );
  for (const to of ["Shop", ns.slice(4)]) {
    await expectProblem(
      await putJson(`${ns}/moves?prefix=a`, { to, state: "moved" }),
      400,
      "invalid-body",
      "not-applied",
    );
  }
  await move(ns, "copying");
  await expectProblem(
    await putJson(`${ns}/moves?prefix=`, { to: "shop", state: "moved" }),
    409,
    "move-conflict",
    "not-applied",
  );
});
