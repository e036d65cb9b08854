/** Open requests of the root token. As on Cloudflare, each keeps the variables with which it began. */
import { createExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { Synod } from "../../../../src/client/index.ts";
import gateway from "../../../../workers/gateway.ts";
import { lower } from "../../../support/lower-limits.ts";
import { freshNamespace, get, put, send } from "../../api.ts";
import { ClientEnd, upgrade } from "../../sockets.ts";
import { createToken } from "../../tokens.ts";

const [leaked, replaced] = ["the-leaked-root-token", "the-replaced-root-token"];
const lifeMs = 400;
let rootToken = leaked;

beforeEach(() => {
  rootToken = leaked;
  return lower({ rootStreamMs: lifeMs, rootStreamGraceMs: lifeMs, watchProgressMs: 100 });
});

const closedFetch = async (input: RequestInfo | URL, init?: RequestInit): Promise<Response> =>
  gateway.fetch(new Request(input, init), { ...env, SYNOD_OPEN: "", SYNOD_TOKEN: rootToken }, createExecutionContext());

const asRoot = async (path: string, headers: object = {}, init: RequestInit = {}): Promise<Response> =>
  closedFetch(`http://synod.test${path}`, { ...init, headers: { authorization: `Bearer ${leaked}`, ...headers } });

const socketAt = async (path: string): Promise<ClientEnd> =>
  new ClientEnd(await asRoot(path, { upgrade: "websocket" }));

it("[Z40] each kind of stream ends, and the replaced token opens no new one", async () => {
  const ns = freshNamespace();
  await put(`${ns}/kv/a`, "1");
  const etcdWatch = { method: "POST", body: JSON.stringify({ create_request: { key: btoa("a") } }) };
  const streams = [await asRoot(`${ns}/watch?key=a`), await asRoot(`${ns}/v3/watch`, {}, etcdWatch)];
  const sockets = [await socketAt(`${ns}/watch?key=a`), await socketAt(`${ns}/pipeline`), await socketAt("/time")];
  const etcdSocket = await socketAt(`${ns}/v3/watch`);
  rootToken = replaced;

  for (const stream of streams)
    expect([stream.status, await stream.text()]).toEqual([200, expect.stringContaining("revision")]);
  for (const { closed } of sockets)
    expect(await closed).toEqual([1013, expect.stringContaining("show its token again")]);
  await etcdSocket.closed;
  expect((await asRoot(`${ns}/watch?key=a`)).status).toBe(401);
});

it("[Z40] a write whose body arrives after that time is refused", async () => {
  const ns = freshNamespace();
  const body = new ReadableStream<Uint8Array>({
    async start(stream) {
      await scheduler.wait(2 * lifeMs + 200);
      stream.enqueue(Uint8Array.of(49));
      stream.close();
    },
  });
  expect((await asRoot(`${ns}/kv/a`, {}, { method: "PUT", body })).ok).toBe(false);
  expect((await get(`${ns}/kv/a`)).status).toBe(404);
});

it("[Z40] a wait for a lock of etcd's API outlasts that time and the token, and gets the lock", async () => {
  const ns = freshNamespace();
  const call = async (path: string, json: object) =>
    asRoot(`${ns}/v3/${path}`, {}, { method: "POST", body: JSON.stringify(json) });
  for (const ID of ["1", "2"]) await call("lease/grant", { ID, TTL: 600 });
  await (await call("lock/lock", { name: btoa("l"), lease: "1" })).text();
  const waiting = call("lock/lock", { name: btoa("l"), lease: "2" }).then(async (response) => response.text());
  await expect.poll(async () => (await get(`${ns}/kv/l/2`)).status).toBe(200);

  rootToken = replaced;
  await scheduler.wait(2 * lifeMs + 200);
  await send("DELETE", `${ns}/kv/l/1`);
  expect(await waiting).toContain(`"key":"${btoa("l/2")}"`);
});

it("[Z40] an idle pipeline is told to reconnect, and its writes are answered until the forced end", async () => {
  onTestFinished(lower({ rootStreamGraceMs: 60_000 }));
  const pipeline = await socketAt(`${freshNamespace()}/pipeline`);
  expect(await pipeline.first(() => true)).toBe('{"results":[],"last":true}');
  pipeline.send({ requests: [{ id: 1, put: { key: "a", value: "1" } }] });
  expect(JSON.parse(String(await pipeline.first(() => true)))).toMatchObject({
    results: [{ id: 1, revision: 2 }],
    last: true,
  });
  pipeline.socket.close();
});

it("[Z40] a watch of the library loses no change while the token stays", async () => {
  const ns = freshNamespace();
  let connections = 0;
  const fetch: typeof closedFetch = async (input, init) => {
    if (new Request(input).url.includes("/watch")) connections += 1;
    return closedFetch(input, init);
  };
  await using synod = new Synod("http://synod.test", { namespace: ns.slice("/ns/".length), token: leaked, fetch });
  const watch = synod.watch({ key: "a" });
  await watch.ready;
  for (let value = 0; connections < 4; value += 1) {
    await put(`${ns}/kv/a`, String(value));
    expect((await watch.next()).value).toMatchObject({ type: "put", revision: value + 2 });
  }
});

it("the sockets of API tokens close none of the root token", async () => {
  onTestFinished(lower({ relayedWatches: 1, rootStreamMs: 60_000 }));
  const ns = freshNamespace();
  const { headers } = await createToken([{ ns: ns.slice("/ns/".length), on: "keys", may: ["read"] }]);
  const ends = [await socketAt(`${ns}/watch?key=a`), new ClientEnd(await upgrade(`${ns}/watch?key=a`, headers))];
  await put(`${ns}/kv/a`, "changed");
  for (const end of ends) {
    await end.first((data) => String(data).includes("changed"));
    end.socket.close();
  }
});

it("[Z40] a server that needs no token ends no socket", async () => {
  const socket = new ClientEnd(await upgrade(`${freshNamespace()}/pipeline`));
  await scheduler.wait(2 * lifeMs + 200);
  socket.send({ requests: [{ id: 1, put: { key: "a", value: "1" } }] });
  expect(await socket.first(() => true)).not.toContain("last");
  socket.socket.close();
});
