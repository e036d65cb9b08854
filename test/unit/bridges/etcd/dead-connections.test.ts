/** The bridge's connections go silent, or a proxy responds instead of Synod. Sockets are real, and time is virtual. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { KeepAlives } from "../../../../src/bridges/etcd/keep-alives.ts";
import type { LeaseResponse } from "../../../../src/bridges/etcd/messages.ts";
import { Upstream } from "../../../../src/bridges/etcd/upstream.ts";
import { served } from "../../../support/served.ts";
import { limit } from "./bridged.ts";
import { ClientStream } from "./client-stream.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

const settled = async (): Promise<unknown> => new Promise((resolve) => setImmediate(resolve));
const caller = { token: undefined, signal: new AbortController().signal };
const timedOut = "RpcError: etcdserver: request timed out";
const renewal = '{"result":{"ID":"1","TTL":"15"}}\n';

async function until(isReached: () => boolean): Promise<void> {
  while (!isReached()) await settled();
}

/** A bridge with four idle connections for short calls, and four for streams. Synod responds only if the test does. */
async function withIdleConnections() {
  // These timeouts run on real time.
  limit({ idleHttpMs: 600_000 });
  const server = createServer({ keepAliveTimeout: 600_000 });
  const synod = await served(server);
  const upstream = new Upstream(synod.url, () => undefined);
  onTestFinished(async () => {
    upstream.close();
    await synod.stop();
  });

  const responses: ServerResponse[] = [];
  server.on("request", (_: IncomingMessage, response: ServerResponse) => responses.push(response));
  const next = async (): Promise<ServerResponse> => {
    for (;;) {
      const response = responses.shift();
      if (response !== undefined) return response;
      await once(server, "request");
    }
  };

  const calls = [false, true].flatMap((waits) =>
    Array.from({ length: 4 }, async () => upstream.call("kv/range", {}, { ...caller, onlyReads: true, waits })),
  );
  await until(() => responses.length === calls.length);
  const oldSockets = new Set<Socket | null>(responses.map(({ socket }) => socket));
  for (const response of responses.splice(0)) response.end("{}");
  await Promise.all(calls);
  await settled();

  const connectionOf = ({ socket }: ServerResponse): string => (oldSockets.has(socket) ? "old" : "new");
  /** Sends a put, and tells which connection it has taken. */
  const connectionOfPut = async (): Promise<string> => {
    const put = upstream.call("kv/put", {}, caller);
    const response = await next();
    const connection = connectionOf(response);
    response.end("{}");
    await put;
    return connection;
  };
  return { upstream, next, connectionOf, connectionOfPut };
}

/** Sends one keep-alive through the bridge. */
async function keepAlive(upstream: Upstream): Promise<ClientStream<{ ID?: string }, LeaseResponse>> {
  const keepAlives = new KeepAlives(upstream);
  const client = new ClientStream<{ ID?: string }, LeaseResponse>(async (stream) => keepAlives.serve(stream));
  client.write({ ID: "1" });
  await until(() => vi.getTimerCount() > 0);
  await vi.advanceTimersByTimeAsync(0);
  return client;
}

describe("[I23] after the connections have gone silent", () => {
  it("one call times out, and the next takes a new connection", async () => {
    const { upstream, next, connectionOfPut } = await withIdleConnections();
    const failed = upstream.call("kv/put", {}, caller).catch(String);
    await next();
    vi.advanceTimersByTime(10_000);

    expect(await failed).toBe(timedOut);
    expect(await connectionOfPut()).toBe("new");
  });

  it.each([
    [1_999, "old"],
    [2_000, "new"],
  ])("a call that its client cancels after %i ms leaves the next call a connection that is %s", async (ms, wanted) => {
    const { upstream, next, connectionOfPut } = await withIdleConnections();
    const deadline = new AbortController();
    const cancelled = upstream.call("kv/put", {}, { ...caller, signal: deadline.signal }).catch(String);
    await next();
    vi.advanceTimersByTime(ms);
    deadline.abort();

    expect(await connectionOfPut()).toBe(wanted);
    expect(await cancelled).toBe("RpcError: context canceled");
  });

  it("a keep-alive is repeated after 6 s on a new connection, and no call fails", async () => {
    const { upstream, next, connectionOf, connectionOfPut } = await withIdleConnections();
    const client = await keepAlive(upstream);
    expect(connectionOf(await next())).toBe("old");

    await vi.advanceTimersByTimeAsync(6_001);
    const repeat = await next();
    expect(connectionOf(repeat)).toBe("new");
    repeat.end(renewal);
    await until(() => client.received.length > 0);

    expect(client.received).toEqual([{ ID: "1", TTL: "15" }]);
    expect(await connectionOfPut()).toBe("new");
  });

  it("a watch that was running resumes on a new connection", async () => {
    const { upstream, next, connectionOf } = await withIdleConnections();
    const watch = () =>
      upstream.stream("watch", {}, { ...caller, timeoutMs: 30_000 }).responses[Symbol.asyncIterator]();
    const running = watch();
    (await next()).write('{"result":1}\n');
    await running.next();

    const ended = running.next().catch(String);
    await settled();
    vi.advanceTimersByTime(30_000);
    expect(await ended).toBe(timedOut);

    watch();
    expect(connectionOf(await next())).toBe("new");
  });

  it("a call that is under way on another connection goes on", async () => {
    const { upstream, next } = await withIdleConnections();
    const failed = upstream.call("kv/put", {}, caller).catch(String);
    await next();
    vi.advanceTimersByTime(5_000);
    const locked = upstream.call("lock/lock", {}, { ...caller, waits: true });
    const response = await next();
    vi.advanceTimersByTime(5_000);
    await failed;

    response.end('{"key":"YQ=="}');
    expect(await locked).toEqual({ key: "YQ==" });
  });
});

describe("[I23] a Synod that is only slow", () => {
  it("keeps its connections if a call takes 9 s", async () => {
    const { upstream, next, connectionOfPut } = await withIdleConnections();
    const put = upstream.call("kv/put", {}, caller);
    const response = await next();
    vi.advanceTimersByTime(9_000);
    response.end("{}");
    await put;
    await settled();

    expect(await connectionOfPut()).toBe("old");
  });

  it("keeps a connection that has just carried a response, although another call times out", async () => {
    const { upstream, next, connectionOfPut } = await withIdleConnections();
    const failed = upstream.call("kv/put", {}, caller).catch(String);
    await next();
    vi.advanceTimersByTime(9_000);
    await connectionOfPut();
    await settled();
    vi.advanceTimersByTime(1_000);

    expect(await failed).toBe(timedOut);
    expect(await connectionOfPut()).toBe("old");
  });

  it("keeps its connections if a client cancels a quiet watch", async () => {
    const { upstream, next, connectionOfPut } = await withIdleConnections();
    const cancelling = new AbortController();
    const { responses } = upstream.stream("watch", {}, { ...caller, signal: cancelling.signal });
    const response = await next();
    response.write('{"result":1}\n');
    await responses[Symbol.asyncIterator]().next();
    vi.advanceTimersByTime(20_000);
    cancelling.abort();
    await once(response, "close");
    await settled();

    expect(await connectionOfPut()).toBe("old");
  });

  it("answers a keep-alive after 9 s, which ends its repeats", async () => {
    const { upstream, next } = await withIdleConnections();
    const sent = vi.spyOn(upstream, "stream");
    const client = await keepAlive(upstream);
    const first = await next();
    await vi.advanceTimersByTimeAsync(9_000);
    first.end(renewal);
    await until(() => client.received.length > 0);

    await vi.advanceTimersByTimeAsync(60_000);
    expect({ requests: sent.mock.calls.length, status: client.status }).toEqual({ requests: 2, status: null });
  });
});

describe("[I24] a proxy's error page with Retry-After", () => {
  const sendPage = (response: ServerResponse, status: number): unknown =>
    response.writeHead(status, { "content-type": "text/html", "retry-after": "120" }).end("<title>Error</title>");

  it.each([502, 504, 520, 522])("fails no read if its status is %i", async (status) => {
    const { upstream, next } = await withIdleConnections();
    const read = upstream.call("kv/range", {}, { ...caller, onlyReads: true });
    sendPage(await next(), status);
    (await next()).end('{"count":"1"}');

    expect(await read).toEqual({ count: "1" });
  });

  it.each([
    { call: "kv/put", onlyReads: false, statuses: [502] },
    { call: "kv/range", onlyReads: true, statuses: [502, 502] },
    { call: "kv/range", onlyReads: true, statuses: [503] },
    { call: "kv/range", onlyReads: true, statuses: [429] },
  ])("fails $call after $statuses", async ({ call, onlyReads, statuses }) => {
    const { upstream, next } = await withIdleConnections();
    const failed = upstream.call(call, {}, { ...caller, onlyReads }).catch(String);
    for (const status of statuses) sendPage(await next(), status);

    expect(await failed).toBe(timedOut);
  });

  it("delays a keep-alive by only 500 ms", async () => {
    const { upstream, next } = await withIdleConnections();
    const client = await keepAlive(upstream);
    sendPage(await next(), 522);
    // Only the timer of the pause is left when the request has ended.
    await until(() => vi.getTimerCount() === 1);
    await vi.advanceTimersByTimeAsync(500);
    (await next()).end(renewal);
    await until(() => client.received.length > 0);

    expect(client.received).toEqual([{ ID: "1", TTL: "15" }]);
  });
});
