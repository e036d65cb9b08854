/** A cluster's calls between processes under a crowd. The real entrypoint answers them, with replicas that a test scripts. */
import { createExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { limits } from "../../src/support/limits.ts";
import { unshared } from "../../src/support/memory/memory-budget.ts";
import { callOverHttp, needsHttp, noteBusyGateway, type PeerProcess } from "../../workers/adapters/crowded-calls.ts";
import { callerOf } from "../../workers/adapters/keep-alive.ts";
import type { OnAlive } from "../../workers/adapters/port.ts";
import { RegionEntrypoint } from "../../workers/gateway/region-entrypoint.ts";
import { requestTimer } from "../../workers/adapters/timers.ts";
import { transportOf, transportOfObject } from "../../workers/adapters/transport.ts";
import { scheduleFairly } from "../../workers/arrival.ts";
import type { Bindings } from "../../workers/bindings.ts";

const { busyRequests, crowdCallMs, crowdMs, gatewayMs } = limits.gateway;
const real = env as unknown as Bindings;
const address = { namespace: "crowded", region: "weur" };
const call = { secret: "s", port: "client", address, message: "" } as const;
let now = Date.now();

beforeEach(() => {
  now += 60_000;
  vi.spyOn(Date, "now").mockImplementation(() => now);
});
afterEach(() => void vi.restoreAllMocks());

function processWith(replica: (message: string, onAlive?: OnAlive) => Promise<string>): PeerProcess {
  const method = async (_: unknown, message: string, onAlive?: OnAlive): Promise<string> => replica(message, onAlive);
  const REPLICA = { idFromName: () => "id", get: () => ({ fromClient: method, fromPeer: method }) };
  const bindings = { ...real, REPLICA, SYNOD_SECRET: "s" } as unknown as Bindings;
  return {
    fetch: async (url, init) => new RegionEntrypoint(createExecutionContext(), bindings).fetch(new Request(url, init)),
  };
}

/** @returns how a gateway's call and a replica's call have travelled. */
async function waysOfCalls(timeoutMs: number): Promise<readonly (string | null)[]> {
  const connection = { say: async () => "remote", ended: async () => undefined };
  const PEER_weur = { ...processWith(async () => "http"), call: async () => "remote", open: () => connection };
  const caller = callerOf({ ...real, SYNOD_SECRET: "s", PEER_weur } as unknown as Bindings, createExecutionContext());
  return [
    await transportOf(caller, requestTimer).call("client", address, "", timeoutMs),
    await transportOfObject(caller, requestTimer, unshared, () => () => undefined).call("peer", address, "", timeoutMs),
  ];
}

it("[G70] short calls go over HTTP from a gateway's first busy moment until the crowd has gone", async () => {
  const response = Promise.withResolvers<Response>();
  const reading = { secretOf: () => null, kindOf: () => "puts" };
  const arrive = async (): Promise<Response> =>
    scheduleFairly(new Request("http://synod/"), createExecutionContext(), reading, async () => response.promise);

  const open = Array.from({ length: busyRequests }, arrive);
  expect(await waysOfCalls(gatewayMs)).toEqual(["remote", "remote"]);
  open.push(arrive());
  expect(await waysOfCalls(gatewayMs)).toEqual(["http", "http"]);
  expect(await waysOfCalls(crowdCallMs + 1)).toEqual(["remote", "remote"]);

  response.resolve(new Response());
  await Promise.all(open);
  now += crowdMs;
  expect(await waysOfCalls(gatewayMs)).toEqual(["remote", "remote"]);
});

it("[G70] a process follows a busy caller to HTTP, but does not pass that on", async () => {
  const idle = processWith(async () => "");
  const slowLink: PeerProcess = {
    fetch: async (url, init) => {
      now += crowdMs - 1;
      return idle.fetch(url, init);
    },
  };
  noteBusyGateway();
  await callOverHttp(slowLink, call);
  now += 1;
  expect(needsHttp(gatewayMs)).toBe(true);

  // Otherwise two processes would keep each other on HTTP for ever.
  await callOverHttp(slowLink, call);
  expect(needsHttp(gatewayMs)).toBe(false);
});

const texts = ["", "200\n=!", "é😀\n".repeat(200_000)];

it.each([...texts.keys()])("[L32] signs of life arrive before answer %i, which stays as it is", async (index) => {
  const message = texts[index] ?? "";
  const signs: number[] = [];
  const bothSeen = Promise.withResolvers<void>();
  const peer = processWith(async (text, onAlive) => {
    onAlive?.(200);
    onAlive?.(312.5);
    if (onAlive !== undefined) await bothSeen.promise;
    return text;
  });
  const onAlive = (nextMs: number): void => {
    if (signs.push(nextMs) === 2) bothSeen.resolve();
  };

  expect((await callOverHttp(peer, { ...call, message, onAlive })) === message).toBe(true);
  expect(signs).toEqual([200, 312.5]);
  expect((await callOverHttp(peer, { ...call, message })) === message).toBe(true);
});

it.each([true, false])("[G42] the caller gets the object's error (after a sign of life: %s)", async (givesSign) => {
  vi.spyOn(console, "error").mockImplementation(() => undefined);
  const peer = processWith(async (_, onAlive) => {
    if (givesSign) onAlive?.(200);
    throw new Error("the object was reset");
  });
  await expect(callOverHttp(peer, { ...call, onAlive: () => undefined })).rejects.toThrow(/^the object was reset$/);
});

it.each([
  [202, "200\n"],
  [500, "Internal Server Error"],
])("a response with status %i that has no answer fails the call", async (status, body) => {
  const peer: PeerProcess = { fetch: async () => new Response(body, { status }) };
  await expect(callOverHttp(peer, call)).rejects.toThrow(`no answer in a response with status ${status}`);
});

it("a wrong secret reaches no object", async () => {
  const replica = vi.fn<() => Promise<string>>();
  await expect(callOverHttp(processWith(replica), { ...call, secret: "wrong" })).rejects.toThrow("wrong secret");
  expect(replica).not.toHaveBeenCalled();
});

it.each([
  ["a wrong secret", JSON.stringify(["wrong", "client", address, false, true])],
  ["a header that is not JSON", "["],
  ["a header that is no list", "7"],
])("a request with %s is refused unread, and starts no calls over HTTP", async (_, header) => {
  const entrypoint = new RegionEntrypoint(createExecutionContext(), { ...real, SYNOD_SECRET: "s" });
  const request = new Request("http://region/", { method: "POST", headers: { "synod-call": header }, body: "{}" });

  expect(await (await entrypoint.fetch(request)).text()).toBe("!wrong secret");
  expect(request.bodyUsed).toBe(false);
  expect(needsHttp(gatewayMs)).toBe(false);
});

it("[L32] a gateway's transport asks for signs of life over HTTP too", async () => {
  const PEER_weur = processWith(async (_, onAlive) => {
    onAlive?.(200);
    return "answer";
  });
  const caller = callerOf({ ...real, SYNOD_SECRET: "s", PEER_weur } as unknown as Bindings, createExecutionContext());
  const onAlive = vi.fn<OnAlive>();
  noteBusyGateway();

  expect(await transportOf(caller, requestTimer).call("client", address, "", gatewayMs, onAlive)).toBe("answer");
  expect(onAlive.mock.calls).toEqual([[200]]);
});

it("a process without a secret refuses an empty one", async () => {
  const entrypoint = new RegionEntrypoint(createExecutionContext(), { ...real, SYNOD_SECRET: "" });
  const peer: PeerProcess = { fetch: async (url, init) => entrypoint.fetch(new Request(url, init)) };
  await expect(callOverHttp(peer, { ...call, secret: "" })).rejects.toThrow("wrong secret");
});
