/** The probes and the JSON gateway at the bridge's port. */
import { once } from "node:events";
import { connect, type IncomingHttpHeaders } from "node:http2";
import { text } from "node:stream/consumers";
import { expect, it } from "vitest";
import { bridged, limit, type Script } from "./bridged.ts";

async function ask(url: string, init?: RequestInit): Promise<string> {
  const response = await fetch(url, init);
  return `${response.status} ${(await response.text()).trim()}`;
}

it.each(["/version", "/health", "/livez", "/readyz"])("no cache may keep the response to %s", async (path) => {
  const { bridge } = await bridged();
  expect((await fetch(bridge.url + path)).headers.get("cache-control")).toBe("no-store");
});

it("the probes show whether Synod has a majority, also without an API token", async () => {
  let status = 200;
  const { bridge, synod } = await bridged((response, path) =>
    response.writeHead(path.startsWith("/ns/") ? 401 : path === "/readyz" ? status : 200).end(),
  );
  const probes = async (): Promise<unknown> =>
    Promise.all(
      ["/health", "/health?serializable=true", "/readyz", "/livez"].map(async (path) => ask(bridge.url + path)),
    );
  const [healthy, unhealthy] = ['200 {"health":"true"}', '503 {"health":"false"}'];
  expect(await probes()).toEqual([healthy, healthy, "200 ok", "200 ok"]);
  status = 503;
  expect(await probes()).toEqual([unhealthy, healthy, "503 Synod responds with status 503", "200 ok"]);
  await synod.stop();
  expect(await probes()).toEqual([unhealthy, unhealthy, "503 Synod cannot be reached", "200 ok"]);
  expect(await ask(`${bridge.url}/version`)).toBe('200 {"etcdserver":"3.5.13","etcdcluster":"3.5.0"}');
  expect(await ask(`${bridge.url}/v3/kv/put`, { method: "POST" })).toMatch(/^503 .*request timed out/);
});

it("[I26] the JSON gateway logs a refusal of the bridge's API token once, and none of a client's token", async () => {
  const { bridge, lines } = await bridged((response) => response.writeHead(401).end(), { token: "own" });
  const post = async (headers: Record<string, string>): Promise<string> =>
    ask(`${bridge.url}/v3/kv/put`, { method: "POST", body: "{}", headers });
  await post({ authorization: "theirs" });
  await ask(`${bridge.url}/health`, { headers: { authorization: "theirs" } });
  expect(lines).toEqual([]);

  for (let count = 0; count < 2; count += 1) await post({});
  expect(lines).toEqual([expect.stringContaining("refuses the API token of --token-file")]);
});

it("[I3] the JSON gateway is passed on with the client's API token, or else the bridge's", async () => {
  const { bridge, seen } = await bridged(
    (response, path, { headers }) =>
      path.endsWith("/list")
        ? response.end('{"members":[{"clientURLs":["x"]}]}')
        : response.writeHead(412).end(`${String(headers["if-lock"])} ${String(headers["x-forwarded-for"])}`),
    { token: "own" },
  );
  const post = async (path: string, headers: Record<string, string> = {}): Promise<string> =>
    ask(bridge.url + path, { method: "POST", body: "{}", headers });
  expect(await post("/v3/kv/put", { "if-lock": "a 1", "x-forwarded-for": "192.0.2.1" })).toBe("412 a 1 undefined");
  await post("/v3beta/kv/range", { authorization: "theirs" });
  await post("/v3/auth/authenticate", { authorization: "old" });
  expect(await post("/v3/cluster/member/list")).toBe(`200 {"members":[{"clientURLs":["${bridge.url}"]}]}`);
  expect(await post("/v3/kv/put", { origin: "https://page.test" })).toMatch(/^403 /);
  for (const path of ["/tokens", "/v3/..%2ftokens"]) expect(await post(path)).toBe("404 Not Found");
  expect(seen.map(({ path, token, body }) => [path, token, body])).toEqual([
    ["/ns/a/v3/kv/put", "Bearer own", "{}"],
    ["/ns/a/v3/kv/range", "Bearer theirs", "{}"],
    ["/ns/a/v3/auth/authenticate", undefined, "{}"],
    ["/ns/a/v3/cluster/member/list", undefined, "{}"],
  ]);
});

it("a watch streams, and ends at Synod when its client goes", async () => {
  let isClosed = false;
  const { bridge } = await bridged((response) => response.on("close", () => (isClosed = true)).write("event"));
  const reader = (await fetch(`${bridge.url}/v3/watch`, { method: "POST", body: "{}" })).body?.getReader();
  expect(Buffer.from((await reader?.read())?.value as Uint8Array).toString()).toBe("event");
  await reader?.cancel();
  await expect.poll(() => isClosed).toBe(true);
});

it("HTTP/2 gets the same", async () => {
  const session = connect((await bridged()).bridge.url);
  for (const [method, path, body] of [
    ["GET", "/health", '{"health":"true"}'],
    ["POST", "/v3/kv/range", "{}"],
  ]) {
    const stream = session.request({ ":method": method, ":path": path }).end();
    const [headers] = (await once(stream, "response")) as [IncomingHttpHeaders];
    expect([headers[":status"], await text(stream)]).toEqual([200, body]);
  }
  session.destroy();
});

it.each([403, 429])("[I26] the status %d for the bridge's token fails no probe outside a namespace", async (status) => {
  limit({ tokenTestMs: 3_600_000 });
  const respond: Script = (response, path) => response.writeHead(path.startsWith("/ns/") ? status : 200).end();
  const { bridge, seen, lines } = await bridged(respond, { token: "own" }, "");

  for (let count = 0; count < 3; count += 1) expect(await ask(`${bridge.url}/readyz`)).toBe("200 ok");
  expect(seen.map(({ path }) => path)).toEqual(["/readyz", "/ns/default/readyz", "/readyz", "/readyz"]);
  expect(lines).toEqual([]);
});
