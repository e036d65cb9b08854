/** Open streams and waiting requests follow the changes of their API token, on virtual time. */
import { describe, expect, it } from "vitest";
import { onName } from "../../../../../src/tokens/needs.ts";
import type { Rule } from "../../../../../src/tokens/rules.ts";
import { userKey } from "../../../../../src/store/shared/key-space.ts";
import { requestId, revision } from "../../../../../src/support/brand.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { decodeClientRequest, encodeClientReply } from "../../../../../src/wire/client-codec.ts";
import type { Transport } from "../../../../../workers/adapters/port.ts";
import { may, permit } from "../../../../../workers/http/permissions/permit.ts";
import { supervise } from "../../../../../workers/http/permissions/supervision.ts";
import type { Problem } from "../../../../../workers/http/responses/problems.ts";
import { askBatch } from "../../../../../workers/replica-client/batches.ts";
import { holdClaim } from "../../../../../workers/replica-client/held-claim.ts";
import { base64 as b, Gateway, rule } from "../../../../support/gateway/permissions.ts";

const full = [rule("keys", "read write"), rule("locks", "read write")];
const narrow = [rule("keys", "read write", "else/"), rule("locks", "read write", "else")];

/** Reads a response as it arrives. `text` grows until `ended` settles. */
function follow(opening: Promise<Response>) {
  const state = { text: "", isOpen: true, isAborted: false, stop: (): void => undefined };
  const ended = (async () => {
    const reader = (await opening).body?.pipeThrough(new TextDecoderStream()).getReader();
    state.stop = () => void reader?.cancel();
    // A failed wait of etcd's API ends with an abort.
    const read = async () => reader?.read().catch(() => void (state.isAborted = true));
    for (let part = await read(); part?.done === false; part = await read()) state.text += part.value;
    state.isOpen = false;
  })();
  return Object.assign(state, { ended });
}

/** A body that stays open. */
function openBody() {
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
  const writer = writable.getWriter();
  return {
    body: readable,
    send: (line: object) => void writer.write(new TextEncoder().encode(`${JSON.stringify(line)}\n`)),
  };
}

/** In small steps, so that real streams keep up with the virtual time. */
async function pass({ store }: Gateway, ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= 50) await store.pass(50);
}

async function withHeldLocks(): Promise<Gateway> {
  const gateway = new Gateway();
  await gateway.root.must("POST /locks/l", { ttl: 600 });
  await gateway.root.must("POST /v3/lock/lock", { name: b("l") });
  return gateway;
}

const waits: readonly (readonly [line: string, body?: object])[] = [
  ["GET /watch?prefix=a"],
  ["GET /elections/e/observe"],
  ["POST /locks/l", { ttl: 60, wait: limits.store.lockWaitSeconds }],
  ["POST /v3/lock/lock", { name: b("l") }],
  ["POST /v3/election/campaign", { name: b("l") }],
  ["POST /v3/election/observe", { name: b("a") }],
];

describe.each<readonly [string, readonly Rule[] | null, RegExp]>([
  ["revoked", null, /"unauthorized"|invalid auth token/],
  ["narrowed", narrow, /"forbidden"|permission denied/],
])("a token that is %s", (_, rules, error) => {
  it.each(waits.map(([line, body]) => ({ line, body })))("[Z3] ends $line within 10 s", async ({ line, body }) => {
    const gateway = await withHeldLocks();
    const token = gateway.token(...full);
    const stream = follow(token.open(line, body === undefined ? {} : { body }));
    await pass(gateway, 12_000);
    expect(stream.isOpen).toBe(true);
    token.rules = rules;
    await pass(gateway, 10_000);
    expect([stream.isOpen, stream.text]).toEqual([false, expect.stringMatching(error)]);
    expect(stream.isAborted).toBe(/lock\/lock|campaign/.test(line));
    // The wait lists have their holders only.
    expect(await gateway.root.must("GET /locks/l")).toMatchObject({ waiting: [] });
    expect((await gateway.root.must("GET /kv?prefix=l/"))["keys"]).toHaveLength(1);
  });

  it("[Z3] writes nothing with a body that arrives late", async () => {
    const gateway = new Gateway();
    const token = gateway.token(...full);
    for (const [line, json] of [
      ["POST /locks/l", { ttl: 5 }],
      ["POST /v3/kv/put", { key: b("a") }],
    ] as const) {
      token.rules = full;
      const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
      const sending = token.send(line, readable);
      token.rules = rules;
      await pass(gateway, 10_000);
      await new Response(JSON.stringify(json)).body?.pipeTo(writable);
      expect((await sending).text).toMatch(error);
    }
    expect(gateway.store.asked).toEqual([]);
  });

  it("[Z3] gets no events after its client has paused", async () => {
    const gateway = new Gateway();
    const token = gateway.token(...full);
    const response = await token.open("GET /watch?prefix=a");
    token.rules = rules;
    await gateway.store.pass(10_000);
    await gateway.root.must("PUT /kv/a", "secret");
    const text = await response.text();
    expect(text).toMatch(error);
    expect(text).not.toContain("secret");
  });
});

it("[Z3] a watch goes on while its keys stay allowed, and resumes without loss after it has ended", async () => {
  const gateway = new Gateway();
  const token = gateway.token(...full);
  const stream = follow(token.open("GET /watch?prefix=a/"));
  token.rules = [rule("keys", "read", "a/")];
  await pass(gateway, 30_000);
  await gateway.root.must("PUT /kv/a/1", "first");
  await pass(gateway, 1000);
  expect(token.reads).toBe(7);
  token.state = "unreadable";
  await pass(gateway, 10_000);
  await gateway.root.must("PUT /kv/a/2", "second");
  await stream.ended;
  const last = JSON.parse(/data: (.*)\n\n$/.exec(stream.text)?.[1] ?? "") as { readonly next: string };
  expect(last).toMatchObject({ code: "no-quorum", retryable: true });
  token.state = "confirmed";
  const resumed = follow(token.open("GET /watch?prefix=a/", { headers: { "last-event-id": last.next } }));
  await pass(gateway, 1000);
  expect([stream.text, resumed.text].map((text) => text.match(/first|second/g))).toEqual([["first"], ["second"]]);
  resumed.stop();
});

it("[Z3] etcd's stream refuses and cancels single watches, and ends with its token", async () => {
  const gateway = new Gateway();
  const token = gateway.token(rule("keys", "read", "a"), rule("keys", "read", "b"));
  const { body, send } = openBody();
  for (const key of ["a", "b", "c"]) send({ create_request: { key: b(key) } });
  const stream = follow(token.open("POST /v3/watch", { body }));
  await pass(gateway, 1000);
  token.rules = [rule("keys", "read", "a")];
  await pass(gateway, 10_000);
  for (const key of ["a", "b", "c"]) await gateway.root.must(`PUT /kv/${key}`, "x");
  await pass(gateway, 1000);
  token.rules = null;
  await pass(gateway, 10_000);
  const denied = { canceled: true, cancel_reason: "etcdserver: permission denied" };
  expect(
    stream.text
      .trim()
      .split("\n")
      .map((line): unknown => JSON.parse(line)),
  ).toMatchObject([
    { result: { created: true } },
    { result: { created: true, watch_id: "1" } },
    { result: { watch_id: "-1", ...denied } },
    { result: { watch_id: "1", ...denied } },
    { result: { events: [{ kv: { key: b("a") } }] } },
    { error: { grpc_code: 16 } },
  ]);
  expect(stream.isOpen).toBe(false);
});

it("[Z3] etcd's watch of a list needs the permission for each range, also later", async () => {
  const gateway = new Gateway();
  const token = gateway.token(rule("keys", "read", "a"), rule("keys", "read", "b"));
  const { body, send } = openBody();
  for (const key of ["b", "c"]) send({ create_request: { key: b("a"), synod_ranges: [{ key: b(key) }] } });
  const stream = follow(token.open("POST /v3/watch", { body }));
  await pass(gateway, 1000);
  for (const key of ["c", "b"]) await gateway.root.must(`PUT /kv/${key}`, "x");
  await pass(gateway, 1000);
  token.rules = [rule("keys", "read", "a")];
  await pass(gateway, 10_000);
  await gateway.root.must("PUT /kv/b", "y");
  await pass(gateway, 1000);
  const denied = { canceled: true, cancel_reason: "etcdserver: permission denied" };
  const lines = stream.text.trim().split("\n");
  expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject([
    { result: { created: true, synod_ranges: true } },
    { result: { watch_id: "-1", ...denied } },
    { result: { events: [{ kv: { key: b("b") } }] } },
    { result: denied },
  ]);
  stream.stop();
});

it.each([0, 1])("[Z3] etcd's keep-alive stream ends while it waits after %i messages", async (messages) => {
  const gateway = new Gateway();
  const token = gateway.token(...full);
  const { body, send } = openBody();
  if (messages > 0) send({ ID: "1" });
  const stream = follow(token.open("POST /v3/lease/keepalive", { body }));
  await pass(gateway, 1000);
  token.rules = null;
  await pass(gateway, 10_000);
  expect([stream.isOpen, stream.text]).toEqual([false, expect.stringContaining("invalid auth token")]);
});

it("[Z3] a waiting claim is withdrawn", async () => {
  const gateway = new Gateway();
  const { promise: reply, resolve } = Promise.withResolvers<string>();
  const result = { type: "claimable", inMs: null, leaseMs: 1000 } as const;
  const call: Transport["call"] = async (_port, _to, message, timeoutMs, onAlive) => {
    onAlive?.(timeoutMs);
    const decoded = decodeClientRequest(message);
    const isWithdrawal = decoded.ok && decoded.body.type === "claim" && decoded.body.waitMs === 0;
    if (isWithdrawal) resolve(encodeClientReply({ type: "result", result, revision: revision(1), ageMs: 0 }));
    return reply;
  };
  gateway.context = { ...gateway.context, transport: { call } };
  const token = gateway.token(rule("jobs", "work", "q"));
  const claim = { type: "claim", queue: "q", max: 1, worker: null, leaseGroup: "g" } as const;
  const operation = { type: "jobs", command: { type: "exchange", report: null, claim } } as const;
  const hold = async (context: typeof token.context) =>
    holdClaim(context, { id: requestId("claim") }, operation, revision(1), 20_000, new AbortController().signal);
  await expect(hold(gateway.token(rule("jobs", "read", "q")).context)).rejects.toMatchObject({ code: "forbidden" });
  const [began, holding] = [gateway.store.now, hold(permit(token.context, [onName("jobs:work", "q")]))];
  token.rules = [rule("jobs", "work", "r")];
  await expect(holding).rejects.toMatchObject({ code: "forbidden" });
  expect(gateway.store.now - began).toBe(5000);
});

it.each([
  ["stays", 1000],
  ["disconnects", 0],
])("[J17] if the client %s during a slow read of its token, a claim is held for %i ms", async (_, waitMs) => {
  const [gateway, client, calls] = [new Gateway(), new AbortController(), [] as (readonly [unknown, number])[]];
  const result = { type: "claimable", inMs: null, leaseMs: 1000 } as const;
  const call = async (_port: unknown, _to: unknown, message: string, timeoutMs: number): Promise<string> => {
    calls.push([decodeClientRequest(message), timeoutMs]);
    return encodeClientReply({ type: "result", result, revision: revision(1), ageMs: 0 });
  };
  gateway.context = { ...gateway.context, transport: { call } };
  const { context } = gateway.token(rule("jobs", "work", "q"));
  const claim = { type: "claim", queue: "q", max: 1, worker: null, leaseGroup: "g" } as const;
  const operation = { type: "jobs", command: { type: "exchange", report: null, claim } } as const;
  gateway.store.skip(10_000);
  const holding = holdClaim(context, { id: requestId("claim") }, operation, revision(1), 1000, client.signal);
  gateway.store.skip(3000);
  if (waitMs === 0) client.abort();
  expect(await holding).toBe("no-job");
  expect(calls).toMatchObject([[{ body: { type: "claim", waitMs } }, 1000 + limits.gateway.hedgeMs]]);
});

it("[Z3] a filter sees the newest rules, and a request that has used up its calls ends", async () => {
  const gateway = new Gateway();
  let callsLeft: number = limits.gateway.reservedCalls;
  gateway.context = { ...gateway.context, callsLeft: () => callsLeft };
  const token = gateway.token(...full);
  const [{ context }, lost] = [token, [] as Problem[]];
  supervise(context, [], (why) => lost.push(why));
  token.rules = [];
  expect(may(context, onName("keys:read", "a"))).toBe(true);
  await pass(gateway, 6000);
  expect([may(context, onName("keys:read", "a")), lost]).toEqual([false, []]);
  callsLeft = 10;
  await pass(gateway, 60_000);
  expect([lost.map(({ code }) => code), token.reads]).toEqual([["overloaded"], 2]);
});

it("[Z3] a batch of a request that was paused is checked by the newest rules", async () => {
  const gateway = new Gateway();
  const token = gateway.token(...full);
  const { context } = token;
  token.rules = narrow;
  gateway.store.skip(10_000);
  const get = (key: string) =>
    ({ type: "read", consistency: { type: "linearizable" }, query: { type: "get", key: userKey(utf8(key)) } }) as const;
  expect(await askBatch(context, [get("a"), get("else/a")])).toMatchObject([
    { problem: { code: "forbidden" } },
    { type: "answer" },
  ]);
});
