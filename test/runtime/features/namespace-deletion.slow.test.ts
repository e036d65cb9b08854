/** Who may delete a namespace, and what its clients get afterwards. */
import { env } from "cloudflare:workers";
import { beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import type { Bindings } from "../../../workers/bindings.ts";
import { configOf } from "../../../workers/config.ts";
import { local } from "../../../workers/package.ts";
import { isolateMemory } from "../../../workers/isolate/memory.ts";
import { expectProblem, freshNamespace, get, jsonIn, patiently, postJson, put, send, until } from "../api.ts";
import { b64, etcd, Lines } from "../../e2e/runtime/compat/etcd/client.ts";
import { createToken } from "../tokens.ts";

const bindings = env as unknown as Bindings;
const pathOf = (name: string): string => `/namespaces/${name}?confirm=${name}`;
const scopeOf = (namespace: string) => ({ config: configOf(bindings), namespace });

async function usedName(): Promise<string> {
  const namespace = freshNamespace();
  await patiently(async () => put(`${namespace}/kv/a`, "1"));
  return namespace.slice("/ns/".length);
}

const untilDeleted = async (request: () => Promise<Response>): Promise<unknown> =>
  until("the deletion", async () => ((await request()).status === 200 ? true : null));

it("a deletion needs the root token, a confirmation, and a name that Synod does not need", async () => {
  const name = await usedName();
  const { id, headers } = await createToken([{ ns: "*", on: "store", may: ["read", "write"] }]);
  const refuses = async (path: string, status: number, code: string, sent = {}): Promise<void> =>
    expectProblem(await send("DELETE", path, sent), status, code, "not-applied");
  await refuses(pathOf(name), 403, "forbidden", { headers });
  await refuses(`/namespaces/${name}`, 400, "invalid-query");
  await refuses(`${pathOf(name)}x`, 400, "invalid-query");
  await refuses(`/ns/${name}${pathOf(name)}`, 404, "not-found");
  for (const kept of ["default", "_system", "synod-doctor", "synod-doctor-2", "Shop", "a%2Fb"])
    await refuses(pathOf(kept), 400, "invalid-namespace");
  const explained = await postJson(`/tokens/${id}/explain`, { method: "DELETE", path: pathOf(name) });
  expect(await jsonIn(explained)).toMatchObject({ allowed: false });
  expect((await get(`/ns/${name}/kv/a`)).status).toBe(200);
});

it("a Worker that declares no Checker deletes a namespace, and writes the audit log", async () => {
  const name = await usedName();
  const logged = vi.spyOn(console, "log").mockReturnValue();
  vi.spyOn(console, "error").mockReturnValue();
  onTestFinished(() => void vi.restoreAllMocks());
  const exports = {
    Acceptor: bindings.ACCEPTOR,
    Replica: bindings.REPLICA,
    Clock: bindings.CLOCK,
    Checker: () => undefined,
  };
  const given = { SYNOD_AUDIT: "true", SYNOD_CLUSTER: bindings.SYNOD_CLUSTER, SYNOD_REGIONS: bindings.SYNOD_REGIONS };
  const worker = local(given, { waitUntil: () => undefined, exports });
  await untilDeleted(async () => worker.fetch(`http://synod${pathOf(name)}`, { method: "DELETE" }));
  expect(logged).toHaveBeenCalledWith(
    expect.stringMatching(`"audit":"operator".*"namespace":"${name}","method":"DELETE"`),
  );
});

it("[F13] a deletion cancels etcd's watch, with the reason", async () => {
  const name = await usedName();
  const watch = await Lines.open(`/ns/${name}/v3/watch`, { create_request: { key: b64("a") } });
  expect(await watch.result()).toMatchObject({ created: true });
  await untilDeleted(async () => send("DELETE", pathOf(name)));
  const reason = `etcdserver: the namespace ${name} was deleted`;
  expect(await watch.result()).toMatchObject({ canceled: true, cancel_reason: reason });
  await watch.close();
});

it("[F13] a deletion ends the stream that observes an election of etcd, with the reason", async () => {
  const name = await usedName();
  await etcd(`/ns/${name}/v3/lease/grant`, { ID: 17, TTL: 600 });
  await etcd(`/ns/${name}/v3/election/campaign`, { name: b64("e"), lease: 17 });
  const observer = await Lines.open(`/ns/${name}/v3/election/observe`, { name: b64("e") });
  expect(await observer.result()).toHaveProperty("kv");
  await untilDeleted(async () => send("DELETE", pathOf(name)));
  expect(await observer.next()).toMatchObject({ error: { message: `etcdserver: the namespace ${name} was deleted` } });
  expect(await observer.next()).toBeNull();
});

describe("[F13] after a deletion", () => {
  let name: string;
  let waiting: unknown;
  const forgetTombstone = (): void => isolateMemory.deleted.delete(scopeOf(name));

  beforeAll(async () => {
    name = await usedName();
    const read = get(`/ns/${name}/decisions/open?wait=60`).then(jsonIn);
    await untilDeleted(async () => send("DELETE", pathOf(name)));
    waiting = await read;
  });

  it("a waiting read of a decision fails", () => {
    expect(waiting).toMatchObject({ code: "namespace-deleted" });
  });

  it.each(["/kv/a", "/decisions/d", "/decisions", "/services/web", "/status", "/regions", "/v1/kv/a"])(
    "the first request of a gateway to %s gets 410",
    async (path) => {
      forgetTombstone();
      expect((await get(`/ns/${name}${path}`)).status).toBe(410);
    },
  );

  it("a WebSocket that resumes a watch gets 410", async () => {
    forgetTombstone();
    expect((await get(`/ns/${name}/watch?prefix=a&revision=1`, { upgrade: "websocket" })).status).toBe(410);
  });

  it("the outcome of a write is unknown only if the gateway has sent it", async () => {
    forgetTombstone();
    await expectProblem(await put(`/ns/${name}/kv/a`, "2"), 410, "namespace-deleted", "unknown");
    await expectProblem(await put(`/ns/${name}/kv/a`, "2"), 410, "namespace-deleted", "not-applied");
  });

  it("only root reads the backups, and a token of another namespace learns nothing", async () => {
    const tenant = await createToken([
      { ns: name, on: "keys", may: ["read"] },
      { ns: name, on: "operator", may: ["backup"] },
    ]);
    const stranger = await createToken([{ ns: "other", on: "keys", may: ["read"] }]);
    forgetTombstone();
    await expectProblem(await get(`/ns/${name}/backups`, tenant.headers), 410, "namespace-deleted");
    await expectProblem(await get(`/ns/${name}/kv/a`, tenant.headers), 410, "namespace-deleted");
    await expectProblem(await get(`/ns/${name}/kv/a`, stranger.headers), 403, "forbidden");
    expect((await get(`/ns/${name}/backups`)).status).toBe(200);
  });
});
