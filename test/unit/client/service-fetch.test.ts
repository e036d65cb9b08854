/** `service.fetch` against real servers on the loopback interface. Synod's list of instances is scripted. */
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { Synod, type ServiceFetchOptions } from "../../../src/client/index.ts";
import { ScriptedServer } from "./scripted-server.ts";

afterEach(() => void vi.unstubAllGlobals());

const behaviours = {
  works: (_request, response) => response.end("ok"),
  resets: (request) => request.socket.destroy(),
  hangs: () => undefined,
  refuses: () => undefined,
  fails: (_request, response) => response.writeHead(500).end(),
  unreachable: (_request, response) => response.writeHead(521).end(),
  redirects: (_request, response) => response.writeHead(307, { location: "/elsewhere" }).end(),
  compresses: ({ headers }, response) =>
    headers["accept-encoding"]?.includes("zstd")
      ? response.setHeader("content-encoding", "zstd").end(zstdCompressSync("ok"))
      : response.setHeader("content-encoding", "gzip").end(gzipSync("ok")),
  streams: (_request, response) => void response.write("first"),
} satisfies Record<string, RequestListener>;
type Behaviour = keyof typeof behaviours;

/** Starts a server that notes each request in `received`. */
async function instanceThat(behaviour: Behaviour, region: string, received: string[]) {
  const server = createServer((request, response) => {
    const { method, url, headers } = request;
    void text(request).then((body) => {
      received.push([behaviour, method, url, body, headers.authorization].filter(Boolean).join(" "));
      behaviours[behaviour](request, response);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  onTestFinished(() => server.close().closeAllConnections());
  const fields = { status: "passing", suspect: false, weights: { passing: 1, warning: 1 }, meta: {} };
  return { server, json: { instance: behaviour, address: "127.0.0.1", port, region, ...fields } };
}

/** @param regions the instances of each region, the nearest region first. */
async function serviceOf(...regions: readonly (readonly Behaviour[])[]) {
  const received: string[] = [];
  const started = await Promise.all(
    regions.flatMap((region, at) => region.map(async (one) => instanceThat(one, `region-${at}`, received))),
  );
  // Only now, so that no other server of the test gets a closed port.
  for (const { server, json } of started) if (json.instance === "refuses") server.close();
  const instances = started.map(({ json }) => json);
  const list = { index: 1, revision: 1, instances };
  const synod = new ScriptedServer(() => list, { token: "secret", headers: { authorization: "secret" } });
  const call = async (path: string | URL | Request = "/", options: ServiceFetchOptions = {}): Promise<Response> =>
    synod.client.service("web", { maxAge: 600 }).fetch(path, { timeout: 600, ...options });
  return { call, received, synod, list };
}

const times = (count: number, behaviour: Behaviour): readonly Behaviour[] => Array<Behaviour>(count).fill(behaviour);

describe("[S18] a request", () => {
  it.each<[Behaviour, ServiceFetchOptions]>([
    ["refuses", { method: "POST", body: "a" }],
    ["resets", {}],
    ["resets", { method: "put", body: "a" }],
    ["resets", { method: "POST", body: "a", idempotent: true }],
    ["unreachable", {}],
  ])("goes on after an instance that %s, with %j", async (fault, options) => {
    const { call, received } = await serviceOf([fault], ["works"]);
    expect(await (await call("/a?b", options)).text()).toBe("ok");
    expect(received.at(-1)).toBe(`works ${options.method?.toUpperCase() ?? "GET"} /a?b${options.body ? " a" : ""}`);
  });

  it.each<ServiceFetchOptions>([{ method: "POST" }, { method: "PATCH" }, { method: "DELETE", idempotent: false }])(
    "that may have arrived is not repeated with %j, but the next call avoids the instance",
    async (options) => {
      const { call, received, synod } = await serviceOf(["resets"], ["works"]);
      const message: unknown = expect.stringMatching(/^service\("web"\)\.fetch\("\/a"\): .*resets at 127.*idempotent/);
      const error = { code: "network", outcome: "unknown", retryable: false, message };
      await expect(call("/a?key=secret", options)).rejects.toMatchObject(error);
      expect([received.length, (await call("/", options)).status, synod.requests.length]).toEqual([1, 200, 1]);
    },
  );

  it("with a streamed body is sent, but never repeated", async () => {
    const { call, received } = await serviceOf(["resets"], ["works"]);
    const put = async () => call("/", { method: "PUT", body: new Blob(["a"]).stream(), idempotent: true });
    await expect(put()).rejects.toThrow("streamed body");
    await put();
    expect(received).toEqual(["resets PUT / a", "works PUT / a"]);
  });

  it("reaches at most three instances, but passes any that refuse the connection", async () => {
    const crashing = await serviceOf(times(5, "resets"));
    await expect(crashing.call()).rejects.toMatchObject({ code: "network", retryable: true, outcome: undefined });
    expect(crashing.received).toHaveLength(3);
    expect((await (await serviceOf([...times(10, "refuses"), "works"])).call()).status).toBe(200);
  });

  it("leaves a region after one timeout, or after two other failures", async () => {
    const resetting = await serviceOf(times(5, "resets"), ["works"]);
    expect([(await resetting.call()).status, resetting.received.length]).toEqual([200, 3]);
    const { call, received } = await serviceOf(times(5, "hangs"), ["works"]);
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const calling = call("/", { timeout: 2 });
    while (received.length === 0) await new Promise(setImmediate);
    vi.advanceTimersByTime(2000);
    expect([(await calling).status, received]).toEqual([200, ["hangs GET /", "works GET /"]]);
  });

  it("looks the instances up again if all have failed, but not for each call of a dead service", async () => {
    const { call, list, synod } = await serviceOf(["refuses"]);
    for (const _ of [1, 2, 3]) await expect(call()).rejects.toMatchObject({ code: "network", outcome: "not-applied" });
    expect(synod.requests).toHaveLength(2);
    const replaced = await serviceOf(["works"]);
    const other = await serviceOf(["refuses"]);
    other.synod.inTurn(
      () => list,
      () => replaced.list,
    );
    expect((await other.call()).status).toBe(200);
  });

  it.each([
    ["fails", 500],
    ["redirects", 307],
  ] as const)("returns the response of an instance that %s", async (behaviour, status) => {
    const { call, received } = await serviceOf([behaviour], ["works"]);
    expect([(await call()).status, received.length]).toEqual([status, 1]);
  });

  it("stays at the instance's host whatever its path is, and has no token", async () => {
    const { call, received } = await serviceOf(["works"]);
    for (const path of ["//127.0.0.1:1/a", "/\\127.0.0.1:1/a", "/..//127.0.0.1:1/a"]) await call(path);
    expect(received).toEqual(Array(3).fill("works GET //127.0.0.1:1/a"));
    for (const path of ["@127.0.0.1:1/", "0/", "", "ftp://127.0.0.1:1/"])
      await expect(call(path)).rejects.toMatchObject({ code: "invalid-argument" });
  });

  it("takes only the path and the query from a URL or a Request", async () => {
    const { call, received } = await serviceOf(["works"]);
    const url = "HTTPS://127.0.0.1:1//127.0.0.1:1/a?b#c";
    for (const input of [url, new URL(url), new Request(url)]) await call(input);
    expect(received).toEqual(Array(3).fill("works GET //127.0.0.1:1/a?b"));
  });

  it("as a Request fails over with a small body, unless it is a POST that may have arrived", async () => {
    const send = async (fault: Behaviour, method: string, body: string): Promise<readonly string[]> => {
      const { call, received } = await serviceOf([fault], ["works"]);
      const headers = { authorization: "b", "transfer-encoding": "chunked", "keep-alive": "timeout=5" };
      await call(new Request("http://127.0.0.1:1/", { method, body, headers })).catch(() => undefined);
      return received;
    };
    expect(await send("refuses", "POST", "a")).toEqual(["works POST / a b"]);
    expect(await send("resets", "POST", "a")).toEqual(["resets POST / a b"]);
    expect(await send("resets", "PUT", "a")).toEqual(["resets PUT / a b", "works PUT / a b"]);
    const large = "a".repeat(2 ** 20 + 1);
    expect(await send("resets", "PUT", large)).toEqual([`resets PUT / ${large} b`]);
  });

  it("as a Request has its signal, unless the options replace that", async () => {
    const { call, received } = await serviceOf(["works"]);
    const request = new Request("http://127.0.0.1:1/", {
      method: "PUT",
      body: "a",
      signal: AbortSignal.abort("ended"),
    });
    await expect(call(request)).rejects.toBe("ended");
    await call(request, { method: "POST", signal: null });
    await expect(call(request, { signal: null })).rejects.toThrow("already in use");
    expect(received).toEqual(["works POST / a"]);
  });

  it.each(["gzip", "gzip, br, zstd"])(
    "that accepts %s gets headers that fit the decompressed body",
    async (codings) => {
      const { call } = await serviceOf(["compresses"]);
      const response = await call(new Request("http://127.0.0.1:1/", { headers: { "accept-encoding": codings } }));
      expect([...response.headers.keys()].filter((name) => name.startsWith("content-"))).toEqual([]);
      expect(await response.text()).toBe("ok");
    },
  );

  it("takes method, headers and body from a Request", async () => {
    const { synod, received } = await serviceOf(["works"]);
    const request = new Request("http://127.0.0.1:1/", { method: "POST", body: "a", headers: { authorization: "b" } });
    await synod.client.service("web").fetch("/c", request);
    expect(received).toEqual(["works POST /c a b"]);
  });

  it("that is invalid or aborted does not count against the instance", async () => {
    const { call, received } = await serviceOf(["streams"], ["works"]);
    for (const headers of [{ a: "secret\nb" }, { "transfer-encoding": "chunked" }]) {
      const message: unknown = expect.not.stringContaining("secret");
      await expect(call("/", { headers })).rejects.toMatchObject({ code: "invalid-argument", message });
    }
    const stop = new AbortController();
    const reading = (await call("/", { signal: stop.signal })).text();
    stop.abort();
    await expect(reading).rejects.toThrow("aborted");
    await expect(call("/", { signal: stop.signal })).rejects.toBe(stop.signal.reason);
    await call();
    expect(received).toEqual(["streams GET /", "streams GET /"]);
  });

  it("follows no redirect for a Request, and does not blame the instance for a refused redirect", async () => {
    const { call, synod, received } = await serviceOf(["redirects"], ["works"]);
    await expect(call("/", { redirect: "error" })).rejects.toThrow(TypeError);
    const response = await synod.client.service("web").fetch("/", new Request("http://127.0.0.1:1/"));
    expect([response.status, received]).toEqual([307, ["redirects GET /", "redirects GET /"]]);
  });

  it("that follows redirects is not repeated, because the refused connection may be its second", async () => {
    const { call } = await serviceOf(["refuses"], ["works"]);
    await expect(call("/", { method: "POST", redirect: "follow" })).rejects.toMatchObject({ outcome: "unknown" });
  });

  it("with a used body or a polyfill's signal does not count against the instance", async () => {
    const { call } = await serviceOf(["works"], ["fails"]);
    const body = new Blob(["a"]).stream();
    body.getReader();
    await expect(call("/", { method: "POST", body })).rejects.toMatchObject({ code: "invalid-argument" });
    const signal = Object.assign(new EventTarget(), { aborted: false, throwIfAborted: () => undefined });
    expect((await call("/", { signal: signal as unknown as AbortSignal })).status).toBe(200);
  });

  it.each([
    ["TimeoutError", "works"],
    ["AbortError", "hangs"],
  ])("that its signal ends with a %s is followed by a pick of the instance that %s", async (name, next) => {
    const { call, received, synod } = await serviceOf(["hangs"], ["works"]);
    const [stop, reason] = [new AbortController(), new DOMException("ended", name)];
    const calling = call("/", { signal: stop.signal });
    while (received.length === 0) await new Promise(setImmediate);
    stop.abort(reason);
    await expect(calling).rejects.toBe(reason);
    await expect(call("/", { signal: stop.signal })).rejects.toBe(reason);
    expect(await synod.client.service("web").pick()).toMatchObject({ instance: next });
  });

  it("has a body that AbortSignal.timeout still aborts after a garbage collection", async () => {
    const { call } = await serviceOf(["streams"]);
    setFlagsFromString("--expose-gc");
    const reading = call("/", { signal: AbortSignal.timeout(300) }).then(async (response) => {
      setImmediate(runInNewContext("gc") as () => void);
      return response.text();
    });
    await expect(reading).rejects.toMatchObject({ name: "TimeoutError" });
  });

  it("that tries a failed instance again keeps other calls away, until it succeeds", async () => {
    const { call, list, synod } = await serviceOf(["works"], ["fails"]);
    vi.useFakeTimers({ toFake: ["performance"] });
    onTestFinished(() => void vi.useRealTimers());
    for (const instance of list.instances.slice(0, 1)) synod.client.service("web").avoid(instance);
    vi.advanceTimersByTime(5000);
    const { promise: trial, resolve } = Promise.withResolvers<Response>();
    const sending = vi.fn(fetch).mockReturnValueOnce(trial);
    vi.stubGlobal("fetch", sending);
    const trying = call();
    while (sending.mock.calls.length === 0) await new Promise(setImmediate);
    expect((await call()).status).toBe(500);
    resolve(new Response());
    await trying;
    expect((await call()).status).toBe(200);
  });

  it.each([
    [{ address: "::1", port: 80 }, "http://[::1]:80/a"],
    [{ port: 443 }, "https://127.0.0.1:443/a"],
    [{ port: 8443, meta: { scheme: "https" } }, "https://127.0.0.1:8443/a"],
    [{ port: 8443, meta: { scheme: "https:" } }, "https://127.0.0.1:8443/a"],
    [{ port: 8443, meta: { scheme: " HTTPS://" } }, "https://127.0.0.1:8443/a"],
    [{ port: 8080, meta: { scheme: "http:" } }, "http://127.0.0.1:8080/a"],
    [{ address: "127.0.0.1/b?" }, undefined],
  ])("to an instance with %j has the URL %s", async (fields, url) => {
    const { call, list } = await serviceOf(["works"]);
    Object.assign(list.instances[0] ?? {}, fields);
    const sending = vi.fn<typeof fetch>(async () => new Response());
    vi.stubGlobal("fetch", sending);
    await call("/a").catch(() => undefined);
    expect(sending.mock.calls[0]?.[0]).toBe(url);
  });
});

it("the clients of a Worker share the list and the failures, unless their tokens differ", async () => {
  vi.stubGlobal("WebSocketPair", Object);
  const { list, received } = await serviceOf(["resets"], ["works"]);
  const binding = { fetch: vi.fn(async () => Response.json(list)) };
  for (const token of ["a", "a", "b"])
    await new Synod(binding, { share: true, token }).service("web", { maxAge: 600 }).fetch("/", { timeout: 600 });
  expect([binding.fetch.mock.calls.length, received.length]).toEqual([2, 5]);
});

it("the clients of a Worker share no list between two namespaces, or between two bindings", async () => {
  vi.stubGlobal("WebSocketPair", Object);
  const { list } = await serviceOf(["works"]);
  const bindings = [1, 2].map(() => ({ fetch: vi.fn(async () => Response.json(list)) }));
  for (const binding of bindings) {
    for (const namespace of ["a", "b", "a"])
      await new Synod(binding, { share: true, namespace }).service("web", { maxAge: 600 }).fetch("/", { timeout: 600 });
  }
  expect(bindings.map(({ fetch }) => fetch.mock.calls.length)).toEqual([2, 2]);
});
