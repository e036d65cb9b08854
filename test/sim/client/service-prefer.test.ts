/** The option `prefer`, on virtual time. Synod and the instances are scripted. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Synod, type ServiceFetchOptions, type ServiceOptions } from "../../../src/client/index.ts";
import { useVirtualTime } from "../../unit/client/scripted-server.ts";

useVirtualTime();
afterEach(() => void vi.unstubAllGlobals());

type Fault = "refuses" | "hangs" | "answers 503";

/** Each kind of instance is named by its region, version and zone, such as `near 2a`. */
function fleet(kinds: readonly string[], copies = 2) {
  const all = kinds.flatMap((kind) => Array.from({ length: copies }, () => kind));
  const instances = all.map((kind, at) => ({
    instance: kind,
    address: "127.0.0.1",
    port: at + 1_000,
    region: kind.slice(0, -3),
    meta: { version: kind.at(-2), zone: kind.at(-1) },
    status: "passing",
    weights: { passing: kind.endsWith("0") ? 0 : 1, warning: 1 },
  }));
  const binding = { fetch: vi.fn(async () => Response.json({ revision: 1, instances })) };
  const state = { failing: /^$/, fault: "refuses" as Fault, attempts: 0 };
  const fetch = async (url: string): Promise<Response> => {
    const kind = all[Number(new URL(url).port) - 1_000] ?? "";
    state.attempts += 1;
    if (!state.failing.test(kind)) return new Response(kind);
    if (state.fault === "answers 503") return new Response("503", { status: 503 });
    if (state.fault === "hangs") return new Promise(() => undefined);
    throw new Error("WebSocketPair" in globalThis ? "Network connection lost." : "connect ECONNREFUSED");
  };

  // A Worker makes a client for each request.
  const newClient = (): Synod => new Synod(binding, { share: true, waitUntil: () => undefined });
  const kept = newClient();
  const service = (prefer: ServiceOptions["prefer"]) =>
    ("WebSocketPair" in globalThis ? newClient() : kept).service("web", { prefer, fetch, timeout: 1, maxAge: 9_000 });

  /** @returns the kind that has answered, or the failure. */
  const call = async (prefer: ServiceOptions["prefer"], init: ServiceFetchOptions): Promise<string> =>
    service(prefer)
      .fetch("/", init)
      .then(
        async (response) => response.text(),
        () => "failed",
      );

  /** Begins a call every 100 ms. */
  async function calls(
    count: number,
    prefer: ServiceOptions["prefer"],
    init: ServiceFetchOptions = {},
  ): Promise<string[]> {
    const results: Promise<string>[] = [];
    for (let at = 0; at < count; at += 1) {
      results.push(call(prefer, init));
      await vi.advanceTimersByTimeAsync(100);
    }
    await vi.advanceTimersByTimeAsync(state.fault === "hangs" ? 5_000 : 0);
    return Promise.all(results);
  }
  const fail = (failing: RegExp, fault: Fault): void => void Object.assign(state, { failing, fault });
  return { service, call, calls, fail, state, lookUp: binding.fetch };
}

const kindsOf = (results: readonly string[]): readonly string[] => [...new Set(results)].toSorted();
const inRegion = (region: string): string[] => ["1a", "1b", "1c", "2a", "2b", "2c"].map((one) => `${region} ${one}`);
const twoRegions = [...inRegion("near"), ...inRegion("far")];
const faults = ["refuses", "hangs", "answers 503"] as const;

describe.each(["Node", "a Worker"])("[S37] in %s", (platform) => {
  beforeEach(() => {
    if (platform === "a Worker") vi.stubGlobal("WebSocketPair", Object);
  });

  it.each([
    [{ zone: "a" }, ["near 1a"]],
    [{ version: "2", zone: "b" }, ["near 2b"]],
    [{ version: "2", zone: "a" }, ["near 2b"]],
    [{ zone: "a", version: "2" }, ["near 1a"]],
    [{ zone: "c" }, ["near 1a", "near 1b", "near 2b"]],
    [{ zone: "0" }, ["near 1a", "near 1b", "near 2b"]],
    [{}, ["near 1a", "near 1b", "near 2b"]],
  ])("fetch and pick with %j use %j", async (prefer, expected) => {
    const { service, calls } = fleet(["near 1a", "near 1b", "near 2b", "near 10", "far 2a", "far 1c"]);
    expect(kindsOf(await calls(100, prefer))).toEqual(expected);
    const picked = await Promise.all(Array.from({ length: 100 }, async () => service(prefer).pick()));
    expect(kindsOf(picked.map(({ instance }) => instance))).toEqual(expected);
  });

  it.each(["pick", "instances", "fetch"] as const)("%s of new objects needs one lookup in all", async (method) => {
    const { service, lookUp } = fleet(twoRegions);
    for (const zone of ["a", "b", "c", "d"])
      await (method === "fetch" ? service({ zone }).fetch("/") : service({ zone })[method]());
    expect(lookUp).toHaveBeenCalledTimes(1);
  });

  it("pick of a new object without the option still makes its own lookup", async () => {
    const { service, lookUp } = fleet(twoRegions);
    await service({ zone: "a" }).pick();
    await service(undefined).pick();
    expect(lookUp).toHaveBeenCalledTimes(2);
  });

  it("pick leaves the instances that were reported, and keeps the version", async () => {
    const { service } = fleet(["near 1a", "near 2a", "near 2b"], 1);
    const web = service({ version: "2", zone: "a" });
    web.avoid(await web.pick());
    expect((await web.pick()).instance).toBe("near 2b");
  });

  describe.each(faults)("if a part %s", (fault) => {
    it.each([
      [{ zone: "a" }, /a$/, /^near .[bc]$/, /^near .a$/],
      [{ version: "2", zone: "a" }, /a$/, /^near 2[bc]$/, /^near 2a$/],
      [{ version: "2" }, /2.$/, /^near 1.$/, /^near 2.$/],
    ])("calls with %j leave %s within the region, and return", async (prefer, failing, meanwhile, afterwards) => {
      const { calls, fail } = fleet(twoRegions, 4);
      fail(failing, fault);
      const results = await calls(1_000, prefer);
      // The caller gets the first five gateway statuses of each instance.
      const firstFailures = fault === "answers 503" ? 60 : 0;
      expect(results.slice(firstFailures).filter((one) => !meanwhile.test(one))).toEqual([]);

      fail(/^$/, fault);
      await vi.advanceTimersByTimeAsync(60_000);
      expect((await calls(20, prefer)).filter((one) => !afterwards.test(one))).toEqual([]);
    });

    it.each([
      [{ version: "2", zone: "a" }, /2.$/, twoRegions],
      [{ version: "2", zone: "a" }, /2.$/, inRegion("near")],
      [{ zone: "a", version: "2" }, /a$/, inRegion("near")],
      [{ version: "2", zone: "a" }, /^near/, twoRegions],
      [{ zone: "a" }, /^near/, twoRegions],
      [{ rack: "7" }, /^near/, twoRegions],
    ])("no call with %j fails for %s (%#)", async (prefer, failing, kinds) => {
      const { calls, fail } = fleet(kinds);
      fail(failing, fault);
      const results = (await calls(600, prefer)).slice(fault === "answers 503" ? 60 : 0);
      expect(results.filter((one) => one === "failed" || one === "503")).toEqual([]);
    });
  });

  it.each([{ version: "2" }, { version: "2", zone: "a" }])(
    "one instance that hangs costs no call with %j its version",
    async (prefer) => {
      const { calls, fail } = fleet(["near 1a", "near 2a", "near-2a", "far 2a"], 1);
      fail(/-/, "hangs");
      expect(kindsOf(await calls(600, prefer))).toEqual(["near 2a"]);
    },
  );

  it.each(faults)("no POST and no streamed PUT makes a trial of a zone that %s, while GETs can", async (fault) => {
    const { call, calls, fail } = fleet(inRegion("near"));
    fail(/a$/, fault);
    await calls(30, { zone: "a" });
    const results: Promise<string>[] = [];
    const inits = [{ method: "POST" }, { method: "PUT", body: (async function* () {})() }, { method: "GET" }];
    for (let round = 0; round < 800; round += 1) {
      results.push(call({ zone: "a" }, inits[round % inits.length] ?? {}));
      await vi.advanceTimersByTimeAsync(100);
    }
    await vi.advanceTimersByTimeAsync(5_000);
    expect((await Promise.all(results)).filter((one) => !/[bc]$/.test(one))).toEqual([]);
  });

  it("a call leaves a zone with more dead instances than it has attempts", async () => {
    const { calls, fail } = fleet(["near 1a", "near 1b", "far 1a"], 100);
    fail(/a$/, "refuses");
    expect(kindsOf(await calls(20, { zone: "a" }))).toEqual(["near 1b"]);
  });

  it.each([
    ["a POST", ["near 1a", "near 1b"], { zone: "a" }, { method: "POST" }],
    ["a streamed PUT", ["near 1a", "near 1b"], { zone: "a" }, { method: "PUT", body: (async function* () {})() }],
    ["a call without the option", ["near 1a", "far 1b"], undefined, {}],
    ["a call without another instance", ["near 1a"], { zone: "a" }, {}],
    ["a call whose other instances are avoided", ["near 1a", "near 2a"], { zone: "a" }, {}],
  ])("%s gets the 503 of its trial", async (_, kinds, prefer, init) => {
    const { service, calls, fail, state } = fleet(kinds, 1);
    fail(/a$/, "answers 503");
    await calls(10, prefer, init);
    await vi.advanceTimersByTimeAsync(9_500);
    if (kinds.includes("near 2a")) service(prefer).avoid({ address: "127.0.0.1", port: 1_001 });
    state.attempts = 0;
    expect([await calls(1, prefer, init), state.attempts]).toEqual([["503"], 1]);
  });
});

it("[S37] a refused connection does not cost a call its version", async () => {
  const { calls, fail } = fleet(inRegion("near"));
  fail(/[ab]$/, "refuses");
  expect(kindsOf(await calls(600, { version: "2" }))).toEqual(["near 2c"]);
});
