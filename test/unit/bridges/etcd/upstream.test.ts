/** Requests to a scripted HTTP server with the timers on virtual time, and what a handler sees of a client's stream. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { Duplex } from "node:stream";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import type { Stream } from "../../../../src/bridges/etcd/calls.ts";
import { Dispatcher } from "../../../../src/bridges/etcd/dispatch.ts";
import { GrpcCall } from "../../../../src/bridges/etcd/grpc-call.ts";
import { Majority } from "../../../../src/bridges/etcd/majority.ts";
import { methodsOf } from "../../../../src/bridges/etcd/services.ts";
import { Upstream } from "../../../../src/bridges/etcd/upstream.ts";
import { served } from "../../../support/served.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());
const settled = async (): Promise<unknown> => new Promise((resolve) => setImmediate(resolve));
const caller = { token: undefined, needsLeader: false, signal: new AbortController().signal, clientUrls: () => [] };

async function scripted() {
  const server = createServer();
  const synod = await served(server);
  const lines: string[] = [];
  const upstream = new Upstream(synod.url, (line) => lines.push(line));
  onTestFinished(async () => {
    upstream.close();
    await synod.stop();
  });
  const next = async (): Promise<ServerResponse> => ((await once(server, "request")) as [unknown, ServerResponse])[1];
  return { upstream, next, lines, url: synod.url };
}

it("[I7] a stream fails after 90 s of silence, which do not include the time in which it is not read", async () => {
  const { upstream, next } = await scripted();
  const responses = upstream.stream("watch", {}, caller).responses[Symbol.asyncIterator]();
  const response = await next();
  for (const result of [1, 2]) {
    const reading = responses.next();
    await settled();
    vi.advanceTimersByTime(89_000);
    response.write(`{"result":${result}}\n`);
    expect(await reading).toEqual({ done: false, value: result });
    vi.advanceTimersByTime(1_000_000);
  }
  const last = responses.next().catch(String);
  await settled();
  vi.advanceTimersByTime(90_000);
  expect(await last).toBe("RpcError: etcdserver: request timed out");
});

it("[I7] a read that is repeated on a new connection still fails after 10 s in all", async () => {
  const { upstream, next } = await scripted();
  const first = upstream.call("kv/range", {}, caller);
  (await next()).end("{}");
  await first;
  await settled();
  const failed = vi.fn<() => void>();
  upstream.call("kv/range", {}, { ...caller, onlyReads: true }).catch(failed);
  const response = await next();
  vi.advanceTimersByTime(9_000);
  response.destroy();
  await next();
  await vi.advanceTimersByTimeAsync(999);
  expect(failed).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(failed).toHaveBeenCalledOnce();
});

it("[G40] large writes wait for earlier ones, until they are cancelled or have waited for 60 s", async () => {
  const { upstream, next } = await scripted();
  const put = async (length: number, signal = caller.signal): Promise<unknown> =>
    upstream.call("kv/put", { value: "x".repeat(length) }, { ...caller, signal, timeoutMs: 90_000 }).catch(String);
  const first = put(2_100_000);
  const response = await next();
  const cancelling = new AbortController();
  const [cancelled, late] = [put(20_000, cancelling.signal), put(20_000)];
  cancelling.abort();
  expect(await cancelled).toBe("RpcError: context canceled");
  const small = put(100);
  (await next()).end('{"is":"small"}');
  expect(await small).toEqual({ is: "small" });
  vi.advanceTimersByTime(60_000);
  expect(await late).toBe("RpcError: etcdserver: too many requests");
  const last = put(20_000);
  response.end('{"is":"first"}');
  (await next()).end('{"is":"last"}');
  expect([await first, await last]).toEqual([{ is: "first" }, { is: "last" }]);
});

it("[G40] a waiting write is not sent if its client would be gone before the response", async () => {
  const { upstream, next } = await scripted();
  const { handle } = methodsOf(upstream, new Majority(async () => true))["/etcdserverpb.KV/Put"] ?? expect.fail();
  const put = async (leftMs: number): Promise<unknown> => {
    const waiting = { ...caller, deadline: performance.now() + leftMs };
    return handle({ value: "x".repeat(2_100_000) } as never, waiting).catch(String);
  };
  const first = put(5_000);
  const response = await next();
  const [hurried, patient] = [put(1_200), put(5_000)];
  vi.advanceTimersByTime(1_000);
  response.end('{"is":"first"}');
  (await next()).end('{"is":"second"}');
  expect(await Promise.race([hurried, patient.then(() => "passed over")])).toBe("passed over");
  vi.advanceTimersByTime(200);
  expect([await first, await patient]).toEqual([{ is: "first" }, { is: "second" }]);
  expect(await hurried).toMatch(/deadline/i);
});

it("a stream is closed by its signal, and fails if it ends within a line", async () => {
  const { upstream, next } = await scripted();
  const closing = new AbortController();
  const first = upstream
    .stream("watch", {}, { ...caller, signal: closing.signal })
    .responses[Symbol.asyncIterator]()
    .next()
    .catch(String);
  const closed = once(await next(), "close");
  closing.abort();
  expect([await first, await closed]).toEqual(["RpcError: context canceled", []]);
  const second = upstream.stream("watch", {}, caller).responses[Symbol.asyncIterator]().next().catch(String);
  (await next()).end('{"result":');
  expect(await second).toBe("RpcError: etcdserver: request timed out");
});

it("a call goes on for as long as blanks arrive", async () => {
  const { upstream, next } = await scripted();
  const locked = upstream.call("lock/lock", {}, { token: undefined, waits: true });
  const response = await next();
  for (let count = 0; count < 3; count += 1) {
    vi.advanceTimersByTime(9000);
    response.write(" ");
    // Loopback delivers the blank before this later exchange is complete.
    const later = upstream.isReady(undefined, 1000);
    (await next()).end();
    await later;
  }
  response.end('{"key":"YQ=="}');
  expect(await locked).toEqual({ key: "YQ==" });
});

it("https to a plain server is explained", async () => {
  const { url, lines } = await scripted();
  const upstream = new Upstream(url.replace("http", "https"), (line) => lines.push(line));
  await expect(upstream.call("kv/range", {}, caller)).rejects.toThrow("request timed out");
  expect(lines).toEqual([expect.stringContaining("it does not use TLS, so write http:// in --from")]);
});

it.each([
  ["Put", {}, 1],
  ["Range", {}, 1],
  ["Range", { serializable: true }, 0],
  ["Txn", {}, 0],
])("[I6] %s %j shows a majority %i times", async (name, request, count) => {
  const { upstream, next } = await scripted();
  const majority = new Majority(async () => true);
  const confirm = vi.spyOn(majority, "confirm");
  const method = methodsOf(upstream, majority)[`/etcdserverpb.KV/${name}`];
  const handled = method?.type === "unary" ? method.handle(request as never, caller) : null;
  (await next()).end("{}");
  await handled;
  expect(confirm).toHaveBeenCalledTimes(count);
});

it("[I7] a client's stream is full at 64 KiB, until the client reads or goes", async () => {
  const unsent: (() => void)[] = [];
  const duplex = new Duplex({ read: () => undefined, write: (_, __, sent) => unsent.push(sent) });
  const http2Stream = Object.assign(duplex, { headersSent: true });
  // Each message counts with its prefix and 512 further bytes.
  const almostFull = 64 * 1024 - 5 - 512 - 1;
  const opened = Promise.withResolvers<Stream<never, object>>();
  const handle = async (stream: Stream<never, object>): Promise<void> => new Promise(() => opened.resolve(stream));
  const dispatcher = new Dispatcher({ ...caller, majority: new Majority(async () => true), log: () => undefined });
  const [call, peer] = [new GrpcCall(http2Stream as never, {}), { unreadBytes: 0, clientUrls: () => [] }];
  dispatcher.dispatch({ type: "stream", request: "Empty", response: "Empty", handle }, call, peer);
  const stream = await opened.promise;
  expect(stream.send(Buffer.alloc(almostFull))).toBe(true);
  for (const [bytes, relieve] of [
    [1, () => unsent.shift()?.()],
    [almostFull, () => http2Stream.emit("close")],
  ] as const) {
    expect(stream.send(Buffer.alloc(bytes))).toBe(false);
    const drained = vi.fn<() => void>();
    void stream.drained().then(drained);
    await settled();
    expect(drained).not.toHaveBeenCalled();
    relieve();
    await settled();
    expect(drained).toHaveBeenCalledOnce();
  }
  expect(stream.signal.aborted).toBe(true);
});
