/** The calls of replicas that the library causes at a gateway that shares calls. Each operation has its own client. */
import { afterAll, expect, it, vi } from "vitest";
import { Synod } from "../../../../src/client/index.ts";
import { pause } from "../../../../workers/context.ts";
import { contextWithTimers } from "../../../support/gateway/context.ts";
import { digestAtOnce, responseTo } from "../../../support/gateway/http.ts";
import { OneStore } from "../../../support/gateway/one-store.ts";
import { useVirtualTime, within } from "../../client/scripted-server.ts";

useVirtualTime();
afterAll(digestAtOnce());

class Gateway {
  readonly store = new OneStore();
  readonly #context = {
    ...contextWithTimers(async (...call): Promise<string | null> => {
      await pause(this.#context, 10);
      return this.store.context.transport.call(...call);
    }),
    memory: this.store.context.memory,
  };

  constructor() {
    vi.setSystemTime(this.store.now);
  }

  readonly fetch = async (url: string, init?: RequestInit): Promise<Response> =>
    responseTo(this.#context, new Request(new URL(url, "http://127.0.0.1"), init));

  client(): Synod {
    return new Synod({ fetch: this.fetch });
  }

  async batch(...operations: readonly object[]): Promise<unknown> {
    const init = {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ operations }),
    };
    return within(
      10_000,
      this.fetch("/batch", init).then(async (response) => [response.status, await response.json()]),
    );
  }
}

type Operation = (gateway: Gateway, name: string) => Promise<unknown>;

/** The calls for 50 simultaneous operations. */
async function callsOf(operation: Operation): Promise<number> {
  const gateway = new Gateway();
  const all = Promise.all(Array.from({ length: 50 }, async (_, at) => operation(gateway, `k${at}`)));
  expect(await within(1000, all)).toHaveLength(50);
  return gateway.store.asked.length;
}

it.each<[string, Operation, RequestInit]>([
  ["gets", async (gateway, key) => gateway.client().get(key), {}],
  ["puts", async (gateway, key) => gateway.client().put(key, "1"), { method: "PUT", body: "1" }],
  ["deletions", async (gateway, key) => gateway.client().delete(key), { method: "DELETE" }],
])("[R9] lone %s need as few calls as /kv", async (_, operation, init) => {
  expect([await callsOf(operation), await callsOf(async ({ fetch }, key) => fetch(`/kv/${key}`, init))]).toEqual([
    2, 2,
  ]);
});

it("[K20] free locks share their calls", async () => {
  expect(await callsOf(async (gateway, name) => (await gateway.client().lock(name)).release())).toBeLessThan(10);
});

it("[R9] a lone local read uses the cache, and sees a write through the same gateway", async () => {
  const gateway = new Gateway();
  const read = async (): Promise<unknown> => (await gateway.client().get("a", { consistency: "local" }))?.text();
  const writeAndRead = async (value: string): Promise<unknown> => {
    await gateway.client().put("a", value);
    return [await read(), await read(), gateway.store.asked.length];
  };
  expect(await within(30, writeAndRead("1"))).toEqual(["1", "1", 2]);
  expect(await within(100, writeAndRead("2"))).toEqual(["2", "2", 4]);
});

it.each([
  ["refused", [200, { results: [{ problem: { code: "overloaded", outcome: "not-applied" } }] }]],
  ["answer lost", [503, { code: "no-quorum", outcome: "unknown" }]],
] as const)("[R9] [U1] a lone write fails as a batch does: %s", async (handling, expected) => {
  const gateway = new Gateway();
  gateway.store.before = ({ type }) => (type === "batch" && handling === "refused" ? "answered" : handling);
  expect(await gateway.batch({ put: { key: "a", value: "1" } })).toMatchObject(expected);
});

it("sends the reads of a batch before its writes", async () => {
  const gateway = new Gateway();
  const response = await gateway.batch({ put: { key: "a", value: "1" } }, { get: { key: "a" } });
  expect(response).toMatchObject([200, { results: [{ status: 201 }, { status: 404 }] }]);
});
