/** The bridge's calls, with a scripted HTTP server that fails as Synod rarely does. */
import type { ServerResponse } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { bridged, limit, type Script } from "./bridged.ts";

const timedOut = "14 etcdserver: request timed out";
const needsLeader = { hasleader: "true" };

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

  it("[I26] a call that needs no token does not show that the bridge's token works again", async () => {
    const refusingKeys: Script = (response, path) =>
      path.includes("/kv/") ? failWith(response, 401, 16, "etcdserver: invalid auth token") : response.end("{}");
    const { bridge, client, lines } = await bridged(refusingKeys, { token: "wrong" });
    await expect(client.call("Put")).rejects.toThrow("invalid auth token");
    await bridge.checkUpstream();
    expect(lines).toEqual([expect.stringContaining("refuses the API token")]);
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
      expect.stringContaining("URL/ns/a refuses the API token of --token-file"),
    ]);
  });
});

describe("errors", () => {
  it("[I1] keep code and text if Synod aborts a waiting call after its error", async () => {
    const { client } = await bridged((response) =>
      response.write('  {"error":"mutex: session is expired","code":2}', () => response.destroy()),
    );
    await expect(client.call("Lock")).rejects.toThrow("2 mutex: session is expired");
  });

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

  it("a stopped bridge no longer checks for a majority", async () => {
    limit({ retryMs: 10 });
    const { bridge, client, seen } = await bridged((response) => failWith(response, 503, 14, "etcdserver: no leader"));
    await expect(client.call("Put", {}, needsLeader)).rejects.toThrow("14 etcdserver: no leader");
    await expect.poll(() => seen.at(-1)?.path).toBe("/ns/a/readyz");
    await bridge.stop();
    const before = seen.length;
    await sleep(200);
    // One check may have been under way.
    expect(seen.length - before).toBeLessThanOrEqual(1);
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
