/** A watch whose client has left makes no further call, whatever then happens. */
import { describe, expect, it } from "vitest";
import { supervise } from "../../../../../workers/http/permissions/supervision.ts";
import { Gateway, rule, type Client } from "../../../../support/gateway/permissions.ts";

const instance = { address: "127.0.0.1", port: 80, ttl: 600 };
const key = btoa("k");

/** The request, its body, and the write for which it waits. */
const watches: readonly (readonly [string, object | undefined, string, (object | string)?])[] = [
  ["GET /watch?key=k", undefined, "PUT /kv/k", "v"],
  ["GET /watch?key=k&times=true", undefined, "PUT /kv/k", "v"],
  ["GET /services/web/events", undefined, "PUT /services/web/1", instance],
  ["GET /elections/e/observe", undefined, "POST /elections/e", { value: "v", ttl: 600 }],
  ["POST /v3/watch", { create_request: { key } }, "PUT /kv/k", "v"],
  ["POST /v3/election/observe", { name: key }, "PUT /kv/k/1", "v"],
  ["GET /v1/kv/k?index=1&wait=60s", undefined, "PUT /kv/k", "v"],
];

/** Reads a response until the client leaves. */
async function follow(
  client: Client,
  line: string,
  body: object | undefined,
  signal: AbortSignal,
  left: AbortSignal,
): Promise<void> {
  const reader = (await client.open(line, { signal, ...(body && { body }) })).body?.getReader();
  left.addEventListener("abort", () => void reader?.cancel());
  while ((await reader?.read())?.done === false);
}

describe.each([false, true])("with shared requests: %s", (coalesces) => {
  const cases = watches.flatMap((watch) =>
    (["a write", "silence", "a failure"] as const).flatMap((then) =>
      // Inside an app, a client only cancels the body.
      ["signal", ...(watch[0].includes("/v1/") ? [] : ["cancel"])].map((how) => [watch[0], how, then, watch] as const),
    ),
  );

  it.each(cases)("[N9] %s, left by %s before %s", async (_, how, then, [line, body, write, written]) => {
    const gateway = new Gateway();
    const { store, root } = gateway;
    const client = gateway.token(...(["keys", "services", "locks"] as const).map((on) => rule(on, "read")));

    let calls = 0;
    let fails = false;
    const shared = gateway.context;
    const call: typeof shared.transport.call = async (...args) => {
      calls += 1;
      const reply = await shared.transport.call(...args);
      return fails ? null : reply;
    };
    gateway.context = { ...shared, coalesces, transport: { call } };
    const leaving = new AbortController();
    void follow(client, line, body, how === "signal" ? leaving.signal : new AbortController().signal, leaving.signal);
    await store.pass(1_000);
    gateway.context = shared;

    const before = { calls, tokenChecks: client.reads };
    expect(calls).toBeGreaterThan(0);
    leaving.abort();
    await store.pass(1);
    fails = then === "a failure";
    if (then !== "silence") await root.must(write, written);
    await store.pass(90_000);
    expect({ calls, tokenChecks: client.reads }).toEqual(before);
  });
});

it("[N9] [Z3] a request's token is still checked while one of its watches has a client", async () => {
  const gateway = new Gateway();
  const client = gateway.token(rule("keys", "read"));
  const { context } = client;
  const lost: string[] = [];
  supervise({ ...context, isAbandoned: () => true }, [], () => undefined);
  supervise(context, [], ({ code }) => lost.push(code));
  client.rules = null;
  await gateway.store.pass(6_000);
  expect(lost).toEqual(["unauthorized"]);
});

it("[N9] a cancelled watch of etcd makes no further call, although its stream stays open", async () => {
  const gateway = new Gateway();
  const { store, root } = gateway;
  const { readable, writable } = new TransformStream<string, string>();
  const writer = writable.getWriter();
  const send = (line: object): void => void writer.write(`${JSON.stringify(line)}\n`);
  const pass = async (ms: number): Promise<void> => {
    for (let left = ms; left > 0; left -= 50) await store.pass(50);
  };

  let fails = false;
  const { transport } = gateway.context;
  const call: typeof transport.call = async (...args) =>
    transport.call(...args).then((reply) => (fails ? null : reply));
  gateway.context = { ...gateway.context, transport: { call } };
  send({ create_request: { key, watch_id: "1" } });
  const leaving = new AbortController();
  void follow(root, "POST /v3/watch", readable.pipeThrough(new TextEncoderStream()), leaving.signal, leaving.signal);
  await pass(1_000);
  send({ cancel_request: { watch_id: "1" } });
  await pass(1_000);

  fails = true;
  const asked = store.asked.length;
  expect(store.asked.map(({ type }) => type)).toContain("watch");
  await pass(30_000);
  expect(store.asked).toHaveLength(asked);
  leaving.abort();
});
