/** The routes of backups and restores, with real objects. */
import { describe, expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import {
  expectProblem,
  freshNamespace,
  get,
  jsonIn,
  put,
  putJson,
  send,
  until,
  valueOf,
} from "../../../runtime/api.ts";
import { createToken } from "../../../runtime/tokens.ts";
import { Socket, Stream } from "../../../runtime/watching.ts";
import { backUp, begin, ndjson, restore, stage, type Page } from "./requests.ts";

const entry = { type: "key", key: "k", value: "v", createRevision: 2, modRevision: 2, version: 1 };
const small = { revision: 2, logTime: 0 };

describe("a restore in place", () => {
  it("[Y2] tells watchers, leaves nothing in the gateway's cache, and shows in /status", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/k`, "old");
    const backup = await backUp(ns);
    await put(`${ns}/kv/k`, "new");
    const socket = await Socket.open(ns, "?prefix=");
    const stream = new Stream(await get(`${ns}/watch?prefix=&revision=4`));
    await get(`${ns}/kv/k?consistency=session&at-least=3`);
    const revision = await restore(ns, backup);
    expect(await valueOf(await get(`${ns}/kv/k?consistency=session&at-least=${revision}`))).toBe("old");
    await until("the stream's end", async () => ((await stream.next())?.event === "compacted" ? true : null));
    await stream.close();
    expect(JSON.stringify(await socket.next())).toContain("compacted");
    await until("all replicas have the same rows", async () => {
      const { replicas } = await (
        await get(`${ns}/status?digest=true`)
      ).json<{ replicas: Record<string, unknown>[] }>();
      const states = new Set(replicas.map(({ digest, restored }) => JSON.stringify([digest, restored])));
      return states.size === 1 && [...states].join().includes(`"revision":${revision}`) ? true : null;
    });
  });

  it("[Y2] ends a blocking query of Consul's API for a key that has gone back", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/k`, "old");
    const backup = await backUp(ns);
    await put(`${ns}/kv/k`, "new");
    const waiting = get(`${ns}/v1/kv/k?raw&index=3&wait=20s`);
    const revision = String(await restore(ns, backup));
    for (const response of [await waiting, await get(`${ns}/v1/kv/k?raw&index=3&wait=20s`)])
      expect([await response.text(), response.headers.get("x-consul-index")]).toEqual(["old", revision]);
  });
});

it("[Y6] decisions are backed up and restored, and one that exists keeps its value", async () => {
  const [source, target] = [freshNamespace(), freshNamespace()];
  for (const [ns, id, value] of [
    [source, "a", "1"],
    [source, "b", "2"],
    [target, "b", "3"],
  ] as const)
    await send("PUT", `${ns}/decisions/${id}`, { body: value });
  const { lines } = await backUp(source);
  expect(lines).toMatchObject([{ type: "decision", id: "a", value: "1" }, { id: "b" }]);
  expect(await jsonIn(await send("POST", `${target}/restore/decisions`, ndjson(lines)))).toEqual({ kept: ["b"] });
  const values = ["a", "b"].map(
    async (id) => (await jsonIn(await send("PUT", `${target}/decisions/${id}`, { body: "9" })))["value"],
  );
  expect(await Promise.all(values)).toEqual(["1", "3"]);
});

it("[Y6] a decision with an empty value is restored, read and saved, although nobody can propose one", async () => {
  const ns = freshNamespace();
  const line = { type: "decision", id: "a", value: "", proposal: "p" };
  expect((await send("POST", `${ns}/restore/decisions`, ndjson([line]))).status).toBe(200);
  expect(await jsonIn(await get(`${ns}/decisions/a`))).toMatchObject({ value: "" });
  expect(await jsonIn(await put(`${ns}/decisions/a`, "other"))).toMatchObject({ value: "", yours: false });
  expect(await jsonIn(await get(`${ns}/decisions`))).toMatchObject({ decisions: [{ id: "a", value: "" }] });
  expect((await backUp(ns)).lines).toEqual([line]);
});

it("[Y6] a backup has the decisions beyond the first page", async () => {
  const ns = freshNamespace();
  await send("PUT", `${ns}/decisions/a`, { body: "1" });
  const [line] = (await backUp(ns)).lines;
  const lines = Array.from({ length: limits.log.messagePageRows + 8 }, (_, at) => ({ ...line, id: `d${1000 + at}` }));
  for (const part of [lines.slice(0, limits.backup.restoredDecisions), lines.slice(limits.backup.restoredDecisions)])
    expect((await send("POST", `${ns}/restore/decisions`, ndjson(part))).status).toBe(200);
  expect((await backUp(ns)).lines).toMatchObject([{ id: "a" }, ...lines.map(({ id }) => ({ id }))]);
});

it("[Y8] a later page of another state than the first is refused", async () => {
  const ns = freshNamespace();
  for (const key of ["a", "b"]) await put(`${ns}/kv/${key}`, "x".repeat(limits.requests.valueBytes));
  const { cursor }: Page = await (await get(`${ns}/backup`)).json();
  const { state, next } = JSON.parse(atob(cursor ?? "")) as { readonly state: object; readonly next: object };
  const pageOf = async (changes: object) =>
    get(`${ns}/backup?cursor=${encodeURIComponent(btoa(JSON.stringify({ state: { ...state, ...changes }, next })))}`);
  for (const changes of [{ slot: 0 }, { revision: 2 }]) await expectProblem(await pageOf(changes), 409, "backup-gone");
  expect(await (await pageOf({})).json()).toMatchObject({ revision: 3 });
});

describe("wrong uses", () => {
  it("of a backup", async () => {
    const ns = freshNamespace();
    expect(await backUp(ns, "?replica=weur")).toMatchObject({ slot: 0, lines: [] });
    await expectProblem(await get(`${ns}/backup?cursor=e30%3D`), 400, "invalid-cursor");
    await put(`${ns}/kv/k`, "v");
    const next = { type: "rows", region: "wnam", id: "other", cursor: '["c",0]', withDecisions: true };
    const cursor = btoa(JSON.stringify({ state: { time: 0, slot: 1, ...small }, next }));
    await expectProblem(await get(`${ns}/backup?cursor=${encodeURIComponent(cursor)}`), 409, "backup-gone");
    await expectProblem(await get(`${ns}/backups/20261226T120000.000Z-7/..%2Fx`), 400, "invalid-name");
  });

  it("of a restore", async () => {
    const ns = freshNamespace();
    const codeOf = async (response: Promise<Response>) => {
      const { code, detail } = await jsonIn(await response);
      return `${String(code)}: ${String(detail)}`;
    };
    expect(await codeOf(stage(ns, [entry]))).toMatch(/^restore-conflict: this restore has ended/);
    expect(await codeOf(begin(ns, { revision: 2, logTime: Date.now() + 3_600_000 }))).toMatch(
      /^invalid-body: .* future/,
    );
    await begin(ns, small);
    expect(await codeOf(stage(ns, [entry], 1))).toMatch(/^restore-conflict: the pages/);
    expect(await codeOf(stage(ns, [entry, { ...entry, version: -1 }]))).toMatch(
      /^invalid-body: line 2: the field version/,
    );
    expect(await codeOf(stage(ns, [{ type: "decision", id: "a", value: "", proposal: "p" }]))).toMatch(
      /separate routes/,
    );
    expect(await codeOf(stage(ns, Array<object>(limits.backup.backupPageRows + 1).fill(entry)))).toMatch(
      /at most 4000 lines/,
    );
    expect(await codeOf(stage(ns, [{ ...entry, modRevision: 3 }]))).toMatch(/^invalid-body: .* cannot read/);
    await put(`${ns}/kv/k`, "v");
    expect(await codeOf(begin(ns, small))).toMatch(/^namespace-not-empty/);
  });

  it("[Y1] a namespace with a majority keeps its acceptors", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/k`, "v");
    expect(await jsonIn(await send("POST", `${ns}/restore/acceptors`))).toEqual({ closed: false, revision: 2 });
    expect(await valueOf(await get(`${ns}/kv/k`))).toBe("v");
  });

  it("of an API token that may only back up", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/k`, "v");
    const { headers } = await createToken([{ ns: ns.slice("/ns/".length), on: "operator", may: ["backup"] }]);
    expect((await get(`${ns}/backup`, headers)).status).toBe(200);
    const refused = [
      await putJson(`${ns}/restore/staged/r`, small, headers),
      await send("POST", `${ns}/restore/acceptors`, { headers }),
      await get("/ns/_system/backup", headers),
      await get("/ns/_system/backups", headers),
      await get(`${freshNamespace()}/backups`, headers),
    ];
    expect(refused.map(({ status }) => status)).toEqual([403, 403, 403, 403, 403]);
  });
});

it("/status shows the newest recorded backup, and none from the future", async () => {
  const ns = freshNamespace();
  const shown = async (revision: number) =>
    until("the record", async () => {
      const { backup } = await (await get(`${ns}/status`)).json<{ backup: { last: Record<string, number> } | null }>();
      return backup?.last["revision"] === revision ? backup.last : null;
    });
  expect((await jsonIn(await get(`${ns}/status`)))["backup"]).toBeNull();
  await putJson(`${ns}/backup/last`, { time: Date.now() - 60_000, revision: 5 });
  await putJson(`${ns}/backup/last`, { time: Date.now() - 120_000, revision: 4 });
  expect((await shown(5))["ageMs"]).toBeGreaterThanOrEqual(60_000);
  await putJson(`${ns}/backup/last`, { time: Date.now() + 3_600_000, revision: 6 });
  expect((await shown(6))["time"]).toBeLessThanOrEqual(Date.now());
});
