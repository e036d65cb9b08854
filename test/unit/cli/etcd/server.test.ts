/** The bridge's server between a gRPC client and an HTTP server that a test scripts, which fails as Synod rarely does. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { IncomingMessage, ServerResponse } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import type { ClientHttp2Session, ClientHttp2Stream } from "node:http2";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { describe, expect, it, onTestFinished } from "vitest";
import { framesIn } from "../../../../src/cli/etcd/authority.ts";
import { etcdLimits } from "../../../../src/cli/etcd/limits.ts";
import { serveEtcd } from "../../../../src/cli/etcd/server.ts";
import type { EtcdOptions } from "../../../../src/cli/etcd/server.ts";
import { EtcdCalls } from "../../../support/etcd-calls.ts";
import { served } from "../../../support/served.ts";

type Script = (response: ServerResponse, path: string, request: IncomingMessage) => unknown;
const timedOut = "14 etcdserver: request timed out";
const needsLeader = { hasleader: "true" };

function limit(changed: Partial<Record<keyof typeof etcdLimits, number>>): void {
  const before = { ...etcdLimits };
  Object.assign(etcdLimits, changed);
  onTestFinished(() => void Object.assign(etcdLimits, before));
}

async function bridged(script: Script = (response) => response.end("{}"), options: Partial<EtcdOptions> = {}) {
  const seen: { path: string; token: string | undefined; body: string; port: number | undefined }[] = [];
  const synod = await served(
    createServer((request, response) => {
      const { url: path = "", headers, socket } = request;
      void text(request).then((body) => {
        seen.push({ path, token: headers.authorization, body, port: socket.remotePort });
        return script(response, path, request);
      });
    }),
  );
  const lines: string[] = [];
  const log = (line: string): void => void lines.push(line.replace(synod.url, "URL"));
  const bridge = await serveEtcd({
    listen: { address: "127.0.0.1", port: 0 },
    from: `${synod.url}/ns/a`,
    log,
    ...options,
  });
  const client = new EtcdCalls(bridge.url);
  onTestFinished(async () => {
    client.close();
    await Promise.all([bridge.stop(), synod.stop()]);
  });
  return { synod, bridge, client, seen, lines, port: Number(new URL(bridge.url).port) };
}

const failWith = (response: ServerResponse, status: number, code: number, error: string): unknown =>
  response.writeHead(status).end(JSON.stringify({ error, message: error, code }));

describe("API tokens", () => {
  it("[I3] a client's token is used as it is, and the bridge's only for a client without one", async () => {
    const { client, seen } = await bridged(undefined, { token: "own" });
    for (const metadata of [{ token: "a" }, {}, { authorization: "bearer b" }, { token: "c", authorization: "d" }]) {
      await client.call("Put", {}, metadata);
    }
    await client.call("Authenticate", { password: "e" }, { token: "old" });
    expect(seen.map(({ token }) => token)).toEqual(["Bearer a", "Bearer own", "Bearer b", "Bearer c", undefined]);
    expect(new Set(seen.map(({ port }) => port)).size).toBe(1);
  });

  it("a missing token and a wrong one get etcd's errors, and the start says so", async () => {
    const refusing: Script = (response) => failWith(response, 401, 16, "etcdserver: invalid auth token");
    const [without, wrong] = [await bridged(refusing), await bridged(refusing, { token: "wrong" })];
    await expect(without.client.call("Put")).rejects.toThrow("3 etcdserver: user name is empty");
    await expect(wrong.client.call("Put")).rejects.toThrow("16 etcdserver: invalid auth token");
    expect(await wrong.client.open("LeaseKeepAlive", [{}]).status).toBe("16 etcdserver: invalid auth token");
    await Promise.all([without.bridge.checkUpstream(), wrong.bridge.checkUpstream()]);
    expect([...without.lines, ...wrong.lines]).toEqual([
      expect.stringContaining("URL/ns/a needs an API token"),
      "URL/ns/a refuses: etcdserver: invalid auth token",
    ]);
  });
});

describe("errors", () => {
  it("[I1] keep code and text, also after blanks and in a stream", async () => {
    const { client } = await bridged((response, path) => {
      if (path.endsWith("/lock")) return response.end('  {"error":"mutex: session is expired","code":2}');
      if (path.endsWith("/alarm")) return failWith(response, 501, 12, "not supported");
      response.write('{"result":{"ID"');
      return setImmediate(() => response.end(':"1"}}\n {"error":{"grpc_code":7,"message":"größe 100%"}}\n'));
    });
    await expect(client.call("Lock")).rejects.toThrow("2 mutex: session is expired");
    await expect(client.call("Alarm")).rejects.toThrow("12 not supported (/etcdserverpb.Maintenance/Alarm)");
    await expect(client.call("/etcdserverpb.KV/RangeStream")).rejects.toThrow(/^12 .*\/etcdserverpb.KV\/RangeStream/);
    const stream = client.open("LeaseKeepAlive", [{ ID: "1" }, { ID: "2" }]);
    await expect.poll(() => stream.received).toEqual([{ ID: "1" }]);
    expect(await stream.status).toBe("7 größe 100%");
  });

  it("a request may have 2 MiB", async () => {
    const { client } = await bridged();
    const put = async (bytes: number) => client.call("Put", { value: Buffer.alloc(bytes - 4).toString("base64") });
    await put(2 ** 21);
    await expect(put(2 ** 21 + 1)).rejects.toThrow("8 grpc: received message larger than max (2097153 vs. 2097152)");
  });

  it("another server's response is an outage, which is logged once", async () => {
    const bodies = [
      [404, "<html>"],
      [200, "null"],
      [502, "{}"],
      [200, "{}"],
    ] as const;
    let at = 0;
    const { client, lines } = await bridged((response) =>
      response.writeHead(bodies[at]?.[0] ?? 0).end(bodies[at]?.[1]),
    );
    for (; at < 3; at += 1) await expect(client.call("Put")).rejects.toThrow(timedOut);
    await client.call("Put");
    expect(lines).toEqual([
      "URL/ns/a responds with status 404 and not as Synod does: check --from",
      "URL/ns/a responds again",
    ]);
  });

  it.each([
    ["Put", {}, 1],
    ["DeleteRange", {}, 1],
    ["Txn", { failure: [{ request_put: {} }] }, 1],
    ["Compact", {}, 1],
    ["LeaseGrant", {}, 1],
    ["LeaseRevoke", {}, 1],
    ["Proclaim", {}, 1],
    ["Range", {}, 2],
    ["Txn", { success: [{ request_range: {} }] }, 2],
    ["LeaseTimeToLive", {}, 2],
  ])("[I2] %s %j is sent %i times when its connection breaks", async (name, request, count) => {
    const { client, seen } = await bridged((response, path) =>
      path.endsWith("/status") ? response.end("{}") : response.destroy(),
    );
    await client.call("Status");
    await expect(client.call(name, request, needsLeader)).rejects.toThrow(timedOut);
    expect(seen.filter(({ path }) => path.includes("/v3/")).length - 1).toBe(count);
  });

  it("[I7] a silent Synod gives UNAVAILABLE, also to calls that wait for a connection", async () => {
    limit({ silenceMs: 200, upstreamConnections: 2 });
    const { client, lines } = await bridged(() => undefined);
    const errors = await Promise.all(
      ["Put", "Range", "Put", "Put", "Lock"].map(async (name) => client.call(name).catch(String)),
    );
    expect(new Set(errors)).toEqual(new Set([`Error: ${timedOut}`]));
    expect(lines).toEqual(["URL/ns/a cannot be reached: no response in time"]);
  });
});

describe("hasleader", () => {
  it("a write that cannot have arrived gets no leader", async () => {
    const { client, lines, synod } = await bridged();
    await synod.stop();
    await expect(client.call("Put")).rejects.toThrow(timedOut);
    await expect(client.call("Put", {}, needsLeader)).rejects.toThrow("14 etcdserver: no leader");
    expect(lines).toEqual([expect.stringContaining("cannot be reached: connect ECONNREFUSED")]);
  });

  it("[I6] without a majority only streams and calls with it are refused, until it is back", async () => {
    limit({ majorityCheckMs: 500, majorityLostMs: 500, retryMs: 50 });
    let status = 503;
    const { client, seen } = await bridged((response, path) =>
      response.writeHead(path.endsWith("/readyz") ? status : 200).end("{}"),
    );
    const plain = client.open("LeaseKeepAlive", []);
    // The bridge forgets a loss if nobody calls for a while, so a slow machine may need another round.
    const afterLoss = async (): Promise<unknown> => [
      await client.open("LeaseKeepAlive", [], needsLeader).status,
      await client.call("Status", {}, needsLeader).catch(String),
    ];
    await expect
      .poll(afterLoss, { timeout: 120_000 })
      .toEqual(["14 etcdserver: no leader", "Error: 14 etcdserver: no leader"]);
    await client.call("Range", { serializable: true });
    expect(seen[0]?.path).toBe("/ns/a/readyz");
    status = 401;
    await expect.poll(async () => client.call("Status", {}, needsLeader).catch(String)).toEqual({ version: "3.5.13" });
    plain.call.end();
    expect(await plain.status).toBe("0 OK");
  });
});

describe("the end of calls", () => {
  it("a lock waits beyond the pool of connections, and its cancellation reaches Synod", async () => {
    limit({ upstreamConnections: 1 });
    let closed = 0;
    const { client, seen } = await bridged((response, path) =>
      path.endsWith("/put") ? response.end("{}") : response.on("close", () => (closed += 1)).write(" "),
    );
    const cancelling = new AbortController();
    const calls = ["Lock", "Campaign"].map(async (name) => client.call(name, {}, {}, cancelling.signal).catch(String));
    await expect.poll(() => seen.length).toBe(2);
    await client.call("Put");
    cancelling.abort();
    await Promise.all(calls);
    await expect.poll(() => closed).toBe(2);
  });

  it("a stop ends streams and locks, and lets a write finish", async () => {
    limit({ stopMs: 600_000 });
    const held = new Map<string, ServerResponse>();
    const { client, bridge } = await bridged((response, path) => held.set(path, response));
    const stream = client.open("LeaseKeepAlive", [{}]);
    const [lock, put] = ["Lock", "Put"].map(async (name) => client.call(name).catch(String));
    await expect.poll(() => held.size).toBe(3);
    const stopped = bridge.stop();
    expect([await stream.status, await lock]).toEqual([
      "14 etcdserver: server stopped",
      "Error: 14 etcdserver: server stopped",
    ]);
    held.get("/ns/a/v3/kv/put")?.end('{"header":{"revision":"2"}}');
    expect(await put).toEqual({ header: { revision: "2" } });
    await stopped;
  });
});

describe("connections", () => {
  /** A call of `Range` that reads nothing unless the test does. @returns the stream and its early status. */
  async function rangeOn(session: ClientHttp2Session): Promise<readonly [ClientHttp2Stream, string | undefined]> {
    const stream = session.request({
      ":method": "POST",
      ":path": "/etcdserverpb.KV/Range",
      "content-type": "application/grpc",
    });
    stream.on("error", () => undefined).end(Buffer.alloc(5));
    const [headers] = (await once(stream, "response")) as [Readonly<Record<string, string>>];
    return [stream, headers["grpc-status"]];
  }

  it("[I7] a client that does not read gets errors instead of more data, and others are served", async () => {
    limit({ unreadBytes: 1_500_000 });
    const body = JSON.stringify({ kvs: [{ value: Buffer.alloc(1_000_000).toString("base64") }] });
    const { bridge, client } = await bridged((response) => response.end(body));
    const session = connectHttp2(bridge.url);
    const calls = [await rangeOn(session), await rangeOn(session), await rangeOn(session)];
    expect(calls.map(([, status]) => status)).toEqual([undefined, undefined, "14"]);
    for (let count = 0; count < 3; count += 1) await client.call("Range");
    calls[0]?.[0].close();
    calls[0]?.[0].resume();
    await expect.poll(async () => (await rangeOn(session))[1]).toBeUndefined();
    session.destroy();
  });

  it("a client may ping as often as it likes, also before its first call", async () => {
    const session = connectHttp2((await bridged()).bridge.url);
    await once(session, "connect");
    for (let count = 0; count < 20; count += 1) {
      expect(await new Promise((resolve) => session.ping(resolve))).toBeNull();
    }
    expect((await rangeOn(session))[1]).toBeUndefined();
    session.destroy();
  });

  it.each([false, true])("calls with a URL as authority arrive (after an idle start: %s)", async (isIdle) => {
    if (isIdle) limit({ greetingMs: 0 });
    const { port } = await bridged((response) => response.end('{"members":[{}]}'));
    const frame = (type: number, flags: number, id: number, payload: string): Buffer =>
      Buffer.from([0, 0, payload.length, type, flags, 0, 0, 0, id, ...Buffer.from(payload, "latin1")]);
    const field = (name: number, value: string): string => `${String.fromCharCode(name, value.length)}${value}`;
    const fields = [field(0x44, "/etcdserverpb.Cluster/MemberList"), field(0x5f, "application/grpc")];
    const call = (id: number, host: string): Buffer =>
      Buffer.concat([
        frame(1, 4, id, `\x83\x86${field(0x41, `http://${host}`)}${fields.join("")}`),
        frame(0, 1, id, "\0\0\0\0\0"),
      ]);
    const socket = connect(port, "127.0.0.1");
    let received = Buffer.alloc(0);
    socket.on("data", (chunk: Buffer) => (received = Buffer.concat([received, chunk])));
    socket.write(Buffer.concat([Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), frame(4, 0, 0, "")]));
    await once(socket, "data");
    socket.write(frame(4, 1, 0, ""));
    await expect.poll(() => framesIn(received).frames.length).toBeGreaterThan(isIdle ? 1 : 0);
    for (const [id, host] of [
      [1, "one:1"],
      [3, "two:2"],
    ] as const) {
      socket.write(call(id, host));
      await expect.poll(() => String(received)).toContain(`http://${host}`);
    }
    socket.destroy();
  });

  it.each([
    [{}, {}, "http://127.0.0.1:PORT"],
    [{}, { "grpc.default_authority": "etcd.test:7" }, "http://etcd.test:7"],
    [{}, { "grpc.default_authority": "etcd-endpoints" }, "http://127.0.0.1:PORT"],
    [{ clientUrls: ["https://a.test:1"] }, {}, "https://a.test:1"],
  ])("members have the bridge's URL (%j, %j)", async (options, channel, expected) => {
    const { bridge, port } = await bridged(
      (response) => response.end('{"members":[{"name":"a","clientURLs":["x"]}]}'),
      options,
    );
    const client = new EtcdCalls(bridge.url, undefined, channel);
    const clientURLs = [expected.replace("PORT", String(port))];
    expect(await client.call("MemberList")).toEqual({ members: [{ name: "a", clientURLs }] });
    client.close();
  });

  it("other protocols get an explanation, and a silent client is disconnected", async () => {
    const { bridge, port, lines } = await bridged();
    const response = await fetch(`${bridge.url}/health`);
    expect([response.status, await response.text()]).toEqual([505, expect.stringContaining("only gRPC")]);
    for (const _ of [1, 2]) await fetch(`https://127.0.0.1:${port}`).catch(() => undefined);
    expect(lines).toEqual(["a connection failed: the client uses TLS, which needs --cert-file and --key-file"]);
    limit({ greetingMs: 0, pingTimeoutMs: 0 });
    await once(connect(port, "127.0.0.1").resume(), "close");
  });
});
