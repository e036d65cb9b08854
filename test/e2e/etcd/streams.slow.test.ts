/**
 * `synod etcd` as a process in front of three regions: shared watches, API tokens, many clients, and outages.
 * `npm run suite -- etcd-load` runs the last test with 1,000 clients and an outage of a minute, and prints its figures.
 */
import type { ServiceError } from "@grpc/grpc-js";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import { encode } from "../../../src/bridges/etcd/codec.ts";
import { Synod } from "../../../src/client/index.ts";
import { startCluster, type Cluster } from "../../../src/launcher/cluster.ts";
import { startBridge, type RunningBridge } from "../../support/etcd-bridge.ts";
import { FaultyProxy } from "../../support/processes/faulty-proxy.ts";
import { ask, urlOf } from "../../support/processes/gateway.ts";
import { b64, folder, GrpcClient, revisionsIn, type Watching } from "./grpc-client.ts";

const MiB = 1024 * 1024;
const isFull = process.env["SYNOD_ETCD_LOAD"] === "full";
const load = isFull ? { clients: 1_000, values: 200, outageMs: 60_000 } : { clients: 50, values: 60, outageMs: 0 };

const main = resolve(import.meta.dirname, "../../../src/cli/main.ts");

let cluster: Cluster;
let proxy: FaultyProxy;
let bridge: RunningBridge;
let url: string;
const clients: GrpcClient[] = [];

beforeAll(async () => {
  cluster = await startCluster({ links: false });
  url = urlOf(cluster, "weur");
  proxy = await FaultyProxy.start(url);
  const report = resolve(import.meta.dirname, "memory-report.ts");
  bridge = await startBridge(proxy.url, [], [process.execPath, "--expose-gc", `--import=${report}`, main]);
  await put("first");
});
afterEach(() => clients.splice(0).forEach((client) => client.close()));
afterAll(async () => {
  await bridge.stop();
  proxy.close();
  await cluster.stop();
});

function connect(metadata?: Readonly<Record<string, string>>): GrpcClient {
  const client = new GrpcClient(bridge.endpoint, metadata);
  clients.push(client);
  return client;
}

/** Writes without the bridge, through outages. @returns the revision. */
async function put(key: string, value = "1", gateway = url): Promise<number> {
  const synod = new Synod(gateway, { timeout: 120 });
  try {
    return (await synod.put(key, value)).revision;
  } finally {
    synod.close();
  }
}

async function json(method: string, path: string, body?: object): Promise<Readonly<Record<string, string>>> {
  const headers = { "content-type": "application/json" };
  const response = await ask(url + path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  const text = await response.text();
  expect(response.ok, text).toBe(true);
  return JSON.parse(text || "{}") as Record<string, string>;
}

async function created(stream: Watching, count = 1): Promise<Watching> {
  stream.read();
  await expect.poll(() => stream.received.filter((message) => message.created).length).toBe(count);
  return stream;
}

/** The bridge's memory in MiB: what remains after a collection, and the resident size. */
async function memory(): Promise<{ readonly live: number; readonly resident: number }> {
  const reports = () => [...bridge.said().matchAll(/memory (\d+) (\d+)\n/g)];
  const before = reports().length;
  process.kill(bridge.pid, "SIGUSR2");
  await expect.poll(() => reports().length).toBeGreaterThan(before);
  const [, live, resident] = reports()[before] ?? [];
  return { live: Math.round(Number(live) / MiB), resident: Math.round(Number(resident) / MiB) };
}

it("a lock whose lease ends in the queue aborts its HTTP response after the error", async () => {
  const post = async (name: string, body: object): Promise<Response> =>
    fetch(`${url}/v3/${name}`, { method: "POST", body: JSON.stringify(body) });
  const name = b64("aborted");
  const { key } = (await (await post("lock/lock", { name })).json()) as { readonly key: string };
  await post("lease/grant", { ID: 72, TTL: 600 });
  const waiting = await post("lock/lock", { name, lease: 72 });
  expect(waiting.status).toBe(200);

  await post("lease/revoke", { ID: 72 });
  await post("lock/unlock", { key });
  let received = "";
  const sink = new WritableStream<Uint8Array>({ write: (bytes) => void (received += Buffer.from(bytes).toString()) });
  await expect(waiting.body?.pipeTo(sink)).rejects.toThrow("terminated");
  expect(received).toContain("mutex: session is expired");
});

it("[F13] the deletion of a namespace cancels its watches, with the reason", async () => {
  await put("a", "1", `${url}/ns/leaving`);
  const own = await startBridge(url, ["--namespace", "leaving"]);
  onTestFinished(async () => {
    await own.stop();
  });
  const client = new GrpcClient(own.endpoint);
  clients.push(client);
  const stream = await created(client.watch(folder("a/")));
  const deletion = async (): Promise<number> =>
    (await ask(`${url}/namespaces/leaving?confirm=leaving`, { method: "DELETE" })).status;
  await expect.poll(deletion).toBe(200);
  const reason = "etcdserver: the namespace leaving was deleted";
  await expect.poll(() => stream.received.at(-1)).toMatchObject({ canceled: true, cancel_reason: reason });
});

it("[I12] [I15] 57 streams share one request, and progress follows writes that they cannot see", async () => {
  const client = connect();
  const streams = Array.from({ length: 57 }, (_, at) => client.watch({ ...folder(`registry/${at}/`), prev_kv: true }));
  for (const stream of streams) await created(stream);
  let open = proxy.requests.length;
  for (const { ended } of proxy.requests) void ended.then(() => (open -= 1));
  await expect.poll(() => open).toBe(1);
  const written = await put("registry/7/a");
  await json("POST", "/locks/invisible", { ttl: 600 });
  for (const stream of streams) stream.send({ progress_request: {} });
  for (const [at, stream] of streams.entries()) {
    await expect.poll(() => stream.received.at(-1)?.watch_id).toBe("-1");
    expect(Number(stream.received.at(-1)?.header?.revision)).toBeGreaterThan(written);
    expect(revisionsIn(stream)).toEqual(at === 7 ? [written] : []);
  }
});

it("[I11] a revision with the largest values arrives in one message, or in fragments", async () => {
  const valueOf = (letter: string): string => letter.repeat(1.5 * MiB - 1024);
  const wanted = { ...folder("big/"), prev_kv: true };
  const stream = await created(
    connect().watch({ ...wanted, watch_id: "1" }, { ...wanted, watch_id: "2", fragment: true }),
    2,
  );
  await put("big/1", valueOf("a"));
  await put("big/1", valueOf("b"));
  await put("big/2", valueOf("a"));
  await connect().call("KV/DeleteRange", ["DeleteRangeRequest", "DeleteRangeResponse"], folder("big/"));
  await expect.poll(() => revisionsIn(stream)).toHaveLength(10);
  const letter = (entry?: { readonly value?: string }): string =>
    ["a", "b"].find((one) => entry?.value === b64(valueOf(one))) ?? "-";
  const messagesOf = (id: string) =>
    stream.received
      .filter(({ watch_id: watch, events }) => watch === id && events !== undefined)
      .map(
        ({ events = [], fragment }) =>
          events.map(({ prev_kv: before, kv }) => letter(before) + letter(kv)).join() + (fragment ? "..." : ""),
      );
  expect(messagesOf("1")).toEqual(["-a", "ab", "-a", "b-,a-"]);
  expect(messagesOf("2")).toEqual(["-a", "ab", "-a", "b-...", "a-"]);
});

it("[I18] 100 watchers that do not read the largest value hold it once", async () => {
  const session = connectHttp2(bridge.url);
  onTestFinished(() => session.destroy());
  const request = encode("WatchRequest", { create_request: folder("same/") });
  const headers = { ":method": "POST", ":path": "/etcdserverpb.Watch/Watch", "content-type": "application/grpc" };
  const stalled = Array.from({ length: 100 }, () => session.request(headers));
  for (const stream of stalled) stream.write(Buffer.concat([Buffer.from([0, 0, 0, 0, request.length]), request]));
  await Promise.all(stalled.map((stream) => once(stream, "response")));
  const reader = await created(connect().watch(folder("same/")));
  const before = await memory();
  const written = await put("same/a", "v".repeat(1.5 * MiB - 1024));
  await expect.poll(() => revisionsIn(reader)).toEqual([written]);
  expect((await memory()).live - before.live).toBeLessThan(16);
});

it("[I10] a restore cancels a watch, and new ones continue at its revision", async () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-etcd-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const synod = (...args: readonly string[]) =>
    promisify(execFile)(process.execPath, [main, ...args], { cwd: directory, env: { ...process.env, SYNOD_URL: url } });
  const stream = await created(connect().watch(folder("restored/")));
  await synod("backup", directory);
  const lost = await put("restored/a");
  await expect.poll(() => revisionsIn(stream)).toEqual([lost]);
  await synod("restore", directory, "--replace");
  await expect.poll(() => stream.received.at(-1)?.compact_revision).toMatch(/^\d{15}$/);
  const written = await put("restored/b");
  const start = stream.received.at(-1)?.compact_revision ?? "";
  stream.send({ create_request: { ...folder("restored/"), start_revision: start } }).send({ progress_request: {} });
  await expect.poll(() => stream.received.at(-1)?.watch_id).toBe("-1");
  expect([revisionsIn(stream), stream.error]).toEqual([[lost, written], null]);
});

it("[I13] an API token gets only its prefixes, and nothing after it has lost them", async () => {
  const rules = (...prefixes: readonly string[]) =>
    prefixes.map((prefix) => ({ ns: "default", on: "keys", prefix, may: ["read"] }));
  const { id, secret = "" } = await json("POST", "/tokens", { name: "t", rules: rules("t/", "u/") });
  const all = await created(connect().watch({ key: b64("\0"), range_end: b64("\0") }));
  const wanted = [folder("t/a/"), folder("t/b/"), folder("u/"), folder("v/")];
  const limited = await created(connect({ token: secret }).watch(...wanted), 4);
  const denial = { canceled: true, cancel_reason: "etcdserver: permission denied" };
  expect(limited.received[3]).toMatchObject(denial);
  const visible = [await put("t/a/1"), await put("t/b/1"), await put("u/1")];
  await put("v/1");
  await expect.poll(() => revisionsIn(limited).toSorted((a, b) => a - b)).toEqual(visible);

  await json("PUT", `/tokens/${id}`, { name: "t", rules: rules("t/a/", "u/") });
  await expect.poll(() => limited.received.at(-1)).toMatchObject({ ...denial, watch_id: "1" });
  await put("t/b/2");
  visible.push(await put("t/a/2"));
  await expect.poll(() => revisionsIn(limited).toSorted((a, b) => a - b)).toEqual(visible);

  await json("DELETE", `/tokens/${id}`);
  await expect.poll(() => limited.error).toMatchObject({ code: 16, details: "etcdserver: invalid auth token" });
  await expect.poll(() => revisionsIn(all)).toHaveLength(6);
});

it("[I10] a watch continues through a lost region, a restart and a lost majority, unless it has hasleader", async () => {
  const patient = await created(connect().watch(folder("r/")));
  const strict = await created(connect({ hasleader: "true" }).watch(folder("r/")));
  const written = [await put("r/1")];
  await cluster.kill("wnam");
  written.push(await put("r/2"));
  await expect.poll(() => revisionsIn(patient)).toEqual(written);
  await cluster.kill("weur");
  await cluster.restart("wnam");
  written.push(await put("r/3", "1", urlOf(cluster, "enam")));
  await cluster.restart("weur");
  await expect.poll(() => revisionsIn(patient)).toEqual(written);

  for (const region of ["wnam", "enam"]) await cluster.kill(region);
  await expect.poll(() => strict.error).toMatchObject({ code: 14, details: "etcdserver: no leader" });
  for (const region of ["wnam", "enam"]) await cluster.restart(region);
  written.push(await put("r/4"));
  await expect.poll(() => revisionsIn(patient)).toEqual(written);
  expect(patient.error).toBeNull();
}, 400_000);

/** Creates a key once, also if a busy machine lets calls time out. */
async function create(client: GrpcClient, key: string): Promise<void> {
  const request = { compare: [{ key, version: "0" }], success: [{ request_put: { key } }] };
  await client.call("KV/Txn", ["TxnRequest", "TxnResponse"], request).catch(async (error: ServiceError) => {
    if (error.code !== 14) throw error;
    return create(client, key);
  });
}

/** Reads and writes until the time is over, at least once each. @returns the longest call in ms. */
async function callInVain(client: GrpcClient, untilMs: number): Promise<number> {
  let longestMs = 0;
  do {
    const startedAt = performance.now();
    const calls = [
      client.call("KV/Range", ["RangeRequest", "RangeResponse"], { key: b64("a") }),
      client.call("KV/Put", ["PutRequest", "PutResponse"], { key: b64("a"), value: b64("v".repeat(1_000)) }),
    ];
    const codes = await Promise.all(calls.map((call) => call.catch((error: ServiceError) => error.code)));
    expect(codes).toEqual([14, 14]);
    longestMs = Math.max(longestMs, performance.now() - startedAt);
    await sleep(Math.min(5_000, Math.max(0, untilMs - performance.now())));
  } while (performance.now() < untilMs);
  return longestMs;
}

it("[I14] [I16] many clients, one that never reads, and an unreachable Synod leave the memory level", async () => {
  const idle = await memory();
  const many = Array.from({ length: load.clients }, () => connect());
  const watches = many.map((client, at) => client.watch(folder("all/"), folder(`own/${at}/`)).read());
  const counts = (count: (watch: Watching) => number) => () => [...new Set(watches.map(count))];
  await expect.poll(counts(({ received }) => received.length)).toEqual([2]);
  await Promise.all(many.map((client, at) => create(client, b64(`own/${at}/a`))));
  await expect.poll(counts((watch) => revisionsIn(watch).length)).toEqual([1]);
  const lease = await connect().call("Lease/LeaseGrant", ["LeaseGrantRequest", "LeaseResponse"], { TTL: "3600" });
  const renewals = many.map((client) => client.stream("Lease/LeaseKeepAlive", ["LeaseId", "LeaseResponse"]).read());
  const renew = (): void => renewals.forEach((stream) => stream.send(lease ?? {}));
  renew();
  await expect.poll(() => renewals.every(({ received }) => received.length === 1)).toBe(true);
  const connected = await memory();

  const start = { ...folder("large/"), prev_kv: true, start_revision: String((await put("first")) + 1) };
  const stalled = connect().watch(start);
  const reader = await created(connect().watch(start));
  const large: number[] = [];
  for (let count = 0; count < load.values; count += 1) large.push(await put("large/a", "v".repeat(MiB / 4)));
  await expect.poll(() => revisionsIn(reader)).toEqual(large);
  const behind = await memory();
  // Each event has half a MiB. The feed keeps 8 MiB of them.
  expect(behind.live - connected.live).toBeLessThan(16);

  // Every second request is refused, and the others get no response.
  proxy.faultOf = () => (proxy.requests.length % 2 === 0 ? "refuse" : "hang");
  proxy.cut();
  const missed = [await put("all/1"), await put("all/2")];
  const late = connect().watch(folder("all/")).read();
  renew();
  const untilMs = performance.now() + load.outageMs;
  const calling = Promise.all(many.map((client) => callInVain(client, untilMs)));
  const samples: number[] = [];
  const sampling = async (): Promise<void> => {
    for (; performance.now() < untilMs; await sleep(10_000)) samples.push((await memory()).live);
  };
  const [durations] = await Promise.all([calling, sampling()]);
  await expect.poll(() => late.error).toMatchObject({ code: 14 });
  const unreachable = await memory();
  expect(unreachable.live - behind.live).toBeLessThan(16);

  proxy.faultOf = () => undefined;
  proxy.cut();
  missed.push(await put("all/3"));
  for (const watch of watches) await expect.poll(() => revisionsIn(watch).slice(1)).toEqual(missed);
  // A keep-alive is repeated for 30 s.
  await expect
    .poll(() => renewals.every(({ received, error }) => received.length === 2 || error?.code === 14))
    .toBe(true);
  stalled.read();
  await expect.poll(() => revisionsIn(stalled)).toEqual(large);
  await many[0]?.call("KV/Range", ["RangeRequest", "RangeResponse"], { key: b64("a") });
  expect(bridge.said()).not.toMatch(/failed|Warning: (?!Type)/);
  const longestCallMs = Math.round(Math.max(...durations));
  if (isFull) console.log({ idle, connected, behind, samples, unreachable, longestCallMs });
}, 900_000);
