/** All calls alike: signals, deadlines, closing, and errors that say what to do. */
import { getEventListeners } from "node:events";
import { describe, expect, it, vi } from "vitest";
import { Synod, type CallOptions } from "../../../src/client/index.ts";
import { createFixture } from "./fixture.ts";

type Call = (client: Synod, options: CallOptions) => Promise<unknown>;

/** Each method that sends something. */
const calls: Readonly<Record<string, Call>> = {
  get: async (client, options) => client.get("a", options),
  put: async (client, options) => client.put("a", "1", options),
  delete: async (client, options) => client.delete("a", options),
  list: async (client, options) => client.list("", options),
  batch: async (client, options) => client.batch([], options),
  transact: async (client, options) => client.transact((transaction) => transaction.get("a"), options),
  watch: async (client, options) => client.watch({ key: "a" }, options).next(),
  lock: async (client, options) => client.lock("a", options),
  stand: async (client, options) => client.stand("a", { value: "1", ...options }),
  leader: async (client, options) => client.leader("a", options).next(),
  register: async (client, options) =>
    client.register("a", { instance: "a", address: "10.0.0.1", port: 1, ...options }),
  pick: async (client, options) => client.service("a").pick(options),
  changes: async (client, options) => client.service("a").changes(options).next(),
  decide: async (client, options) => client.decide("a", "1", options),
  decision: async (client, options) => client.decision("a", options),
  now: async (client, options) => client.now(options),
  status: async (client, options) => client.status(options),
};
const isStream = (name: string): boolean => ["watch", "leader", "changes"].includes(name);

describe("every call", () => {
  it("rejects with the reason of its signal, while it waits and before", async () => {
    const { client, proxy } = await createFixture();
    proxy.faultOf = () => "hang";
    const reason = new Error("enough");
    const gone = new AbortController();
    const waiting = Object.entries(calls).map(async ([name, call]) => [
      name,
      await call(client, { signal: gone.signal }).catch((error: unknown) => error),
    ]);
    await expect.poll(() => proxy.requests.length).toBeGreaterThanOrEqual(waiting.length);
    gone.abort(reason);
    expect(await Promise.all(waiting)).toEqual(Object.keys(calls).map((name) => [name, reason]));
    for (const call of Object.values(calls)) await expect(call(client, { signal: gone.signal })).rejects.toBe(reason);
  });

  it("settles by its deadline", async () => {
    const { proxy } = await createFixture();
    proxy.faultOf = () => "hang";
    const names = Object.keys(calls).filter((name) => !isStream(name) && name !== "stand");
    const hasty = new Synod(proxy.url, { timeout: 0.1 });
    for (const code of await Promise.all(names.map(async (name) => codeOf(calls[name]?.(hasty, {}))))) {
      expect(code).toBe("deadline");
    }
  });

  it("settles when the client is closed", async () => {
    const { client, proxy } = await createFixture({ share: false });
    proxy.faultOf = () => "hang";
    const waiting = Object.values(calls).map(async (call) => codeOf(call(client, {})));
    await expect.poll(() => proxy.requests.length).toBeGreaterThanOrEqual(waiting.length);
    client.close();
    const ended = Object.keys(calls).map((name) => (isStream(name) ? "done" : "closed"));
    expect(await Promise.all(waiting)).toEqual(ended);
  });

  it("leaves no listener on a signal that many calls share, retries included", async () => {
    const { client, proxy } = await createFixture();
    proxy.faultOf = () => (proxy.requests.length % 20 === 0 ? "refuse" : undefined);
    const { signal } = new AbortController();
    await client.decide("a", "1");
    for (let round = 0; round < 2; round += 1) {
      await Promise.all(Array.from({ length: 30 }, async () => client.decision("a", { signal })));
    }
    expect(proxy.requests.length).toBeGreaterThan(61);
    expect(getEventListeners(signal, "abort")).toEqual([]);
  });

  it("calls a given fetch as a function", async () => {
    const { proxy } = await createFixture();
    const seen: unknown[] = [];
    const client = new Synod(proxy.url, {
      fetch: async function (this: unknown, url, init) {
        seen.push(this);
        return fetch(url, init);
      },
    });
    await client.get("a");
    expect(seen).toEqual([undefined]);
  });
});

describe("errors", () => {
  it("name a wrong option before anything is sent", () => {
    const missing = undefined as unknown as string;
    expect(() => new Synod(missing)).toThrow("the url is missing");
    expect(() => new Synod("synod.example")).toThrow('the url "synod.example" is wrong');
    expect(() => new Synod("http://a:b@localhost")).toThrow("option token");
    expect(() => new Synod("http://localhost", { token: "" })).toThrow("the token must have");
    expect(() => new Synod("http://localhost", { namespace: ".." })).toThrow("the segments . and ..");
    expect(() => new Synod({} as unknown as string)).toThrow("the binding has no fetch");
  });

  it("name an address that is not Synod's after one request", async () => {
    const { proxy } = await createFixture();
    const client = new Synod(`${proxy.url}/elsewhere`);
    await expect(client.get("a")).rejects.toMatchObject({ code: "not-found", status: 404, retryable: false });
    expect(proxy.requests).toHaveLength(1);
  });

  it("name a port without a server after one request, for every call", async () => {
    const { proxy } = await createFixture();
    const { url } = proxy;
    proxy.close();
    const counted = vi.fn<typeof fetch>(fetch);
    for (const call of Object.values(calls)) {
      await expect(call(new Synod(url, { fetch: counted }), {})).rejects.toThrow("check the address");
    }
    expect(counted).toHaveBeenCalledTimes(Object.keys(calls).length);
  });

  it("do not include a failed name lookup once the address has worked", async () => {
    const flaky = vi.fn<typeof fetch>(fetch);
    const { client } = await createFixture({ fetch: flaky });
    await client.put("a", "1");
    flaky.mockRejectedValueOnce(new TypeError("fetch failed", { cause: { code: "ENOTFOUND" } }));
    expect(await client.put("a", "2")).toMatchObject({ version: 2 });
  });

  it("reach a server that is away for a moment", async () => {
    const { client, proxy } = await createFixture();
    proxy.faultOf = () => (proxy.requests.length < 4 ? "refuse" : undefined);
    expect(await client.put("a", "1")).toMatchObject({ version: 1 });
  });
});

async function codeOf(call: Promise<unknown> | undefined): Promise<unknown> {
  try {
    return (await call) === undefined ? "nothing" : "done";
  } catch (error) {
    return (error as { readonly code?: unknown }).code;
  }
}
