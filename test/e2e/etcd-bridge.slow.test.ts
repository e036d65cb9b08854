/** `synod etcd` as people run it: a process in front of a real Synod that needs an API token. */
import { credentials } from "@grpc/grpc-js";
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { decode, encode } from "../../src/bridges/etcd/codec.ts";
import { etcd } from "../../src/cli/bridges/etcd.ts";
import { failing } from "../../src/bridges/etcd/errors.ts";
import type { LeaseResponse, RangeRequest, RangeResponse, TxnResponse } from "../../src/bridges/etcd/messages.ts";
import { Ranges } from "../../src/bridges/etcd/ranges.ts";
import { Upstream, type CallOptions } from "../../src/bridges/etcd/upstream.ts";
import { invoke } from "../../src/cli/command.ts";
import { startSingle, type Single } from "../../src/launcher/single.ts";
import { startBridge, type RunningBridge } from "../support/etcd-bridge.ts";
import { EtcdCalls } from "../support/etcd-calls.ts";
import { hasProgram } from "../support/missing.ts";

const token = "the-root-token-of-this-test";
const directory = mkdtempSync(join(tmpdir(), "synod-etcd-"));
const file = (name: string): string => join(directory, name);
const hasOpenssl = hasProgram("openssl");
const start = async (port: number): Promise<Single> =>
  startSingle({ dataDir: file("data"), port, environment: { SYNOD_TOKEN: token }, log: () => undefined });
let synod: Single;
let bridge: RunningBridge;
let client: EtcdCalls;

const call = async <T = object>(name: string, request: object = {}): Promise<T> =>
  client.call<T>(name, request, { token });
const grant = async (): Promise<string> => (await call<LeaseResponse>("LeaseGrant", { TTL: "600" })).ID ?? "";
const prefix = (name: string) => ({ key: btoa(`${name}/`), range_end: btoa(`${name}0`) });

beforeAll(async () => {
  writeFileSync(file("token"), `${token}\n`);
  synod = await start(0);
  vi.stubEnv("SYNOD_TOKEN", token);
  bridge = await startBridge(synod.url).finally(() => vi.unstubAllEnvs());
  client = new EtcdCalls(bridge.url);
});
afterAll(async () => {
  client.close();
  await bridge.stop();
  await synod.stop();
  rmSync(directory, { recursive: true, force: true });
});

describe("calls", () => {
  it("[I3] need a login, although the bridge has SYNOD_TOKEN", async () => {
    await expect(client.call("Range", prefix("a"))).rejects.toThrow("3 etcdserver: user name is empty");
    await expect(client.call("Authenticate", { name: "me", password: "wrong" })).rejects.toThrow(
      "3 etcdserver: authentication failed",
    );
    expect(await client.call("Authenticate", { name: "me", password: token })).toMatchObject({ token });
    expect(await client.call("AuthStatus")).toMatchObject({ enabled: true });
    await expect.poll(bridge.said).toMatch(/SYNOD_TOKEN is not used[^]*needs an API token/);
  });

  it("reach the routes of keys, leases and maintenance", async () => {
    const [key, ID] = [btoa("a/1"), await grant()];
    const { header } = await call<RangeResponse>("Put", { key, value: "AP8=", lease: ID });
    expect(await call("LeaseTimeToLive", { ID, keys: true })).toMatchObject({ ID, grantedTTL: "600", keys: [key] });
    expect(await call("LeaseLeases")).toMatchObject({ leases: [{ ID }] });
    expect(await call("DeleteRange", { key, prev_kv: true })).toMatchObject({
      deleted: "1",
      prev_kvs: [{ value: "AP8=" }],
    });
    await call("LeaseRevoke", { ID });
    await expect(call("LeaseRevoke", { ID })).rejects.toThrow("5 etcdserver: requested lease not found");
    await call("Compact", { revision: String(Number(header?.revision) + 1) });
    await expect(call("Range", { key, revision: header?.revision })).rejects.toThrow(/^11 .* has been compacted$/);
    expect(await call("Status")).toMatchObject({ version: "3.5.13", raftTerm: "1" });
    expect(await (await fetch(`${synod.url}/version`)).json()).toMatchObject({ etcdserver: "3.4.23" });
    expect(await call("HashKV")).toEqual(await call("Hash"));
    await expect(call("HashKV", { revision: "1" })).rejects.toThrow(/^12 .*past revision.*HashKV/);
    for (const name of ["Alarm", "Defragment", "AuthDisable", "UserList", "RoleList"]) await call(name);
    for (const name of ["UserAdd", "RoleAdd"]) await expect(call(name, { name: "a" })).rejects.toThrow(/^12 /);
    for (const name of ["UserGet", "UserDelete", "UserChangePassword", "UserGrantRole", "UserRevokeRole"])
      await expect(call(name)).rejects.toThrow("9 etcdserver: user name not found");
    for (const name of ["RoleGet", "RoleDelete", "RoleGrantPermission", "RoleRevokePermission"])
      await expect(call(name)).rejects.toThrow("9 etcdserver: role name not found");
    await expect(call("AuthEnable")).rejects.toThrow("9 etcdserver: root user does not exist");
  });

  it("pass a lock on, and withdraw a cancelled request", async () => {
    const name = btoa("lock");
    const waiting = async (): Promise<unknown> => (await call<RangeResponse>("Range", prefix("lock"))).count;
    const { key } = await call<{ key: string }>("Lock", { name, lease: await grant() });
    const cancelling = new AbortController();
    const cancelled = client.call("Lock", { name, lease: await grant() }, { token }, cancelling.signal).catch(String);
    await expect.poll(waiting).toBe("2");
    cancelling.abort();
    await cancelled;
    await expect.poll(waiting).toBe("1");
    const next = call("Lock", { name, lease: await grant() });
    await call("Unlock", { key });
    expect(await next).toHaveProperty("key");
  });

  it("[I5] [I8] keep-alives and observers outlast a restart of Synod", async () => {
    const [name, ID] = [btoa("election"), await grant()];
    const { leader } = await call<{ leader: object }>("Campaign", { name, lease: ID, value: btoa("1") });
    const observer = client.open("Observe", [{ name }], { token });
    const values = (): readonly unknown[] =>
      observer.received.map((one) => atob((one as { kv: { value: string } }).kv.value));
    await expect.poll(values).toEqual(["1"]);
    await synod.stop();
    const renewals = client.open("LeaseKeepAlive", [{ ID }, { ID: "7" }, { ID }], { token });
    await expect(call("Status")).rejects.toThrow("14 etcdserver: request timed out");
    synod = await start(Number(new URL(synod.url).port));
    for (const value of ["2", "3"]) await call("Proclaim", { leader, value: btoa(value) });
    await call("Resign", { leader });
    await call("Campaign", { name, lease: ID, value: btoa("4") });
    await expect.poll(values).toEqual(["1", "2", "3", "4"]);
    expect(await call("Leader", { name })).toMatchObject({ kv: { value: btoa("4"), lease: ID } });
    renewals.call.end();
    observer.call.cancel();
    expect(await renewals.status).toBe("0 OK");
    await expect.poll(() => renewals.received.map((one: LeaseResponse) => one.TTL)).toEqual(["600", undefined, "600"]);
    expect(bridge.said()).toMatch(/cannot be reached[^]*responds again/);
  });
});

describe("ranges in pages", () => {
  it("[I4] equal Synod's own for all orders, limits and filters, also in transactions", async () => {
    for (const change of ["e5", "b3", "g3", "a9", "b1", "f", "c3", "e2", "d7", "b4"]) {
      await call("Put", { key: btoa(`r/${change[0]}`), value: btoa(change.slice(1)) });
    }
    const upstream = new Upstream(synod.url, () => undefined);
    onTestFinished(() => upstream.close());
    // Synod, but with three keys in a page and none in a whole response.
    const ranges = new Ranges({
      async call<T>(name: string, request: RangeRequest, options: CallOptions): Promise<T> {
        const limit = String(Math.min(3, Math.max(0, Number(request.limit ?? 0)) || 3));
        if ("max_bytes" in request) return upstream.call(name, { ...request, limit }, options);
        if (/"range_end":"[^"]/.test(JSON.stringify(request))) throw failing.messageTooLarge(1, 0);
        return upstream.call(name, request, options);
      },
    });
    const caller = { token, needsLeader: false, signal: new AbortController().signal };
    const now = Number((await call<RangeResponse>("Range", prefix("r"))).header?.revision);
    const limits = ["0", "1", "4", "7", "6", "-1"];
    const filters = [
      {},
      { keys_only: true },
      { min_mod_revision: String(now - 6) },
      { revision: String(now - 3) },
      { max_create_revision: String(now - 2), serializable: true },
    ];
    const requests = (["NONE", "ASCEND", "DESCEND", 5] as const)
      .flatMap((sort_order) =>
        (["KEY", "VERSION", "CREATE", "MOD", "VALUE"] as const).map((sort_target) => ({ sort_order, sort_target })),
      )
      .flatMap((order, at) =>
        filters.map((filter, more): RangeRequest => ({
          ...prefix("r"),
          ...order,
          ...filter,
          limit: limits[(at + more) % 6] ?? "",
        })),
      );
    const withoutMember = (message: object): unknown =>
      JSON.parse(JSON.stringify(message, (name, value: unknown) => (name === "member_id" ? undefined : value)));
    for (const request of [...requests, { ...prefix("r"), count_only: true }]) {
      const paged = decode("RangeResponse", encode("RangeResponse", await ranges.range(request, caller)));
      expect(withoutMember(paged), JSON.stringify(request)).toEqual(
        withoutMember(await upstream.call("kv/range", request, caller)),
      );
    }
    const [first = [], ...rest] = [0, 3, 57, 71].map((at) => [{ request_range: requests[at] ?? {} }]);
    const transaction = {
      compare: [{ key: btoa("r/a") }],
      failure: [...first, { request_txn: { success: rest.flat() } }, { request_range: { key: btoa("r/b") } }],
    };
    const paged = decode("TxnResponse", encode("TxnResponse", await ranges.transaction(transaction, caller)));
    expect(withoutMember(paged)).toEqual(withoutMember(await upstream.call("kv/txn", transaction, caller)));
  });

  it("[I4] arrive above Synod's 16 MiB, and a write above 1.5 MiB gets etcd's error", async () => {
    const valueOf = (at: number, bytes = 1_500_000): string => Buffer.alloc(bytes, at).toString("base64");
    for (let at = 10; at < 22; at += 1) await call("Put", { key: btoa(`large/${at}`), value: valueOf(at) });
    const isWhole = ({ kvs = [] }: RangeResponse = {}): boolean =>
      kvs.length === 12 && kvs.every(({ value }, at) => value === valueOf(at + 10));
    expect(isWhole(await call("Range", prefix("large")))).toBe(true);
    const { responses } = await call<TxnResponse>("Txn", { success: [{ request_range: prefix("large") }] });
    expect(isWhole(responses?.[0]?.response_range)).toBe(true);
    await expect(call("Put", { key: btoa("a"), value: valueOf(0, 1_600_000) })).rejects.toThrow(
      "3 etcdserver: request is too large",
    );
  });
});

describe("the command", () => {
  const run = async (flags: string): Promise<number> =>
    invoke(etcd, ["--from", synod.url, ...flags.replaceAll("@", `${directory}/`).split(" ")]);

  it("serves a namespace on a Unix socket with its own token, replaces a stale socket, and stops cleanly", async () => {
    const flags = ["--listen", `unix://${file("socket")}`, "--token-file", file("token"), "--namespace", "other"];
    await (await startBridge(synod.url, flags)).stop("SIGKILL");
    const second = await startBridge(synod.url, flags);
    onTestFinished(async () => {
      await second.stop();
    });
    await expect(startBridge(synod.url, flags)).rejects.toThrow(/ended with 1: .*another program listens there/);
    const local = new EtcdCalls(second.url);
    await local.call("Put", { key: btoa("b"), value: btoa("c") });
    expect(
      await (await fetch(`${synod.url}/ns/other/kv/b`, { headers: { authorization: `Bearer ${token}` } })).text(),
    ).toBe("c");
    await expect(local.call("Put", {}, { token: "wrong" })).rejects.toThrow("16 etcdserver: invalid auth token");
    expect(await local.call("MemberList")).toHaveProperty("members.0.clientURLs", [`unix://${file("socket")}`]);
    expect([await second.stop("SIGINT"), existsSync(file("socket"))]).toEqual([0, false]);
    local.close();
  });

  it("explains a port in use, and keeps a file that is no socket", async () => {
    await expect(startBridge(synod.url, ["--listen", bridge.url])).rejects.toThrow(
      /ended with 1: .*the port is in use\n$/,
    );
    await expect(startBridge(synod.url, ["--listen", `unix:${file("token")}`])).rejects.toThrow(
      "the file is not a socket",
    );
    expect(existsSync(file("token"))).toBe(true);
  });

  it.each([
    ["--from ftp://a", "--from must be an http or https URL"],
    ["--listen 2379", "--listen must be an IP address and a port"],
    [`--listen unix:/${"a".repeat(103)}`, "103 bytes at most"],
    ["--advertise-client-urls a:1", 'needs URLs, as https://HOST:2379, not "a:1"'],
    ["--listen 192.0.2.1:0 --token-file @token", "would give its permissions to everyone"],
    ["--listen https://127.0.0.1:0", "https://127.0.0.1:0 needs --cert-file and --key-file"],
    ["--listen unixs://@plain", "plain needs --cert-file and --key-file"],
    ["--trusted-ca-file @token", "TLS needs both"],
    ["--cert-file @none --key-file @none", "none cannot be read"],
    ["--cert-file @token --key-file @token", "token contains no certificate in PEM"],
  ])("refuses %s", async (flags, message) => {
    await expect(run(flags)).rejects.toThrow(message);
  });

  it.skipIf(!hasOpenssl)("serves TLS to clients of its authority, and logs why others fail", async () => {
    for (const name of ["server", "client", "stranger"]) {
      const key = [
        "-newkey",
        "ec",
        "-pkeyopt",
        "ec_paramgen_curve:prime256v1",
        "-nodes",
        "-keyout",
        file(`${name}.key`),
      ];
      const names = ["-subj", `/CN=${name}`, "-addext", "subjectAltName=DNS:etcd.test"];
      execFileSync("openssl", ["req", "-x509", ...key, ...names, "-out", file(`${name}.pem`)], { stdio: "ignore" });
    }
    await expect(run("--cert-file @server.pem --key-file @client.key")).rejects.toThrow("client.key is not the key of");
    await expect(run("--cert-file @server.pem --key-file @server.pem")).rejects.toThrow("contains no private key");
    await expect(
      run("--cert-file @server.pem --key-file @server.key --listen 192.0.2.1:0 --token-file @token"),
    ).rejects.toThrow("would give its permissions to everyone");
    const flags = ["--cert-file", file("server.pem"), "--key-file", file("server.key")];
    const [open, closed] = await Promise.all([
      startBridge(synod.url, flags),
      startBridge(synod.url, [...flags, "--trusted-ca-file", file("client.pem")]),
    ]);
    onTestFinished(async () => {
      await Promise.all([open.stop(), closed.stop()]);
    });
    const members = async ({ url }: RunningBridge, name?: string): Promise<object> => {
      const own = name === undefined ? [] : [readFileSync(file(`${name}.key`)), readFileSync(file(`${name}.pem`))];
      const security = credentials.createSsl(readFileSync(file("server.pem")), own[0], own[1]);
      const calls = new EtcdCalls(url, security, {
        "grpc.ssl_target_name_override": "etcd.test",
        "grpc.default_authority": "etcd.test:9",
      });
      return calls.call("MemberList").finally(() => calls.close());
    };
    expect(await members(open)).toHaveProperty("members.0.clientURLs", ["https://etcd.test:9"]);
    expect(await members(closed, "client")).toHaveProperty("members");
    await expect(members(closed)).rejects.toThrow(/^14 /);
    await expect(members(closed, "stranger")).rejects.toThrow(/^14 /);
    await expect(fetch(`http://${closed.endpoint}`)).rejects.toThrow("fetch failed");
    for (const cause of ["has no certificate", "does not accept the client's certificate", "does not use TLS"])
      await expect.poll(closed.said).toContain(cause);
  });
});
