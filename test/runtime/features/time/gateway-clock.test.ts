/** `synod.clock({ source: "gateway" })` without a token, against the real gateway and its limits for one address. */
import { createExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import { Synod } from "../../../../src/client/index.ts";
import type { Bindings } from "../../../../workers/bindings.ts";
import gateway from "../../../../workers/gateway.ts";

const offered = { ...env, SYNOD_OPEN: "false", SYNOD_TOKEN: "the-root-token-of-this-test", SYNOD_PUBLIC_TIME: "true" };

function clientAt(address: string, bindings: object, namespace?: string): Synod {
  const fetch = async (url: string, init: RequestInit): Promise<Response> =>
    gateway.fetch(new Request(url, init), bindings as Bindings, createExecutionContext());
  return new Synod("http://127.0.0.1", { fetch, namespace, timeout: 120, headers: { "cf-connecting-ip": address } });
}

it.each([
  ["the binding TIME_RATE", "198.51.100.1", offered],
  ["the gateway itself", "198.51.100.2", { ...offered, TIME_RATE: undefined }],
])("[T7] 30 clocks start at once behind one address, if %s counts the requests", async (_, address, bindings) => {
  await using synod = clientAt(address, bindings);
  const clocks = await Promise.all(Array.from({ length: 30 }, async () => synod.clock({ source: "gateway" })));
  for (const clock of clocks) {
    const [before, { status, earliest, latest }, after] = [Date.now(), clock.now(), Date.now()];
    expect([status, earliest <= after, before <= latest]).toEqual(["synchronised", true, true]);
  }
});

it.each([undefined, "team"])(
  "[T7] calls no Durable Object in the namespace %s, unlike the default",
  async (namespace) => {
    const used = new Set<string>();
    const watched = (["ACCEPTOR", "REPLICA", "CLOCK", "CHECKER"] as const).map((name) => {
      const get = (objects: object, member: string): unknown => {
        used.add(name);
        const value: unknown = Reflect.get(objects, member);
        return typeof value === "function" ? value.bind(objects) : value;
      };
      return [name, new Proxy(env[name], { get })] as const;
    });
    await using synod = clientAt("198.51.100.3", { ...offered, ...Object.fromEntries(watched) }, namespace);

    await synod.clock({ source: "gateway" });
    expect([...used]).toEqual([]);
    await synod.clock();
    expect([...used]).toEqual(["CLOCK"]);
  },
);

it("needs a token without SYNOD_PUBLIC_TIME", async () => {
  await using synod = clientAt("198.51.100.4", { ...offered, SYNOD_PUBLIC_TIME: "false" });
  await expect(synod.clock({ source: "gateway" })).rejects.toMatchObject({ code: "unauthorized" });
});
