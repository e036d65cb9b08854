/** Lookups, picks and registrations of the library against the gateway's routes, on virtual time. */
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { RegisterOptions, Service, ServiceOptions, SynodOptions } from "../../../src/client/index.ts";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { deployment, pause, type Network } from "../../unit/client/deployment.ts";
import { problemOf, scripted, useVirtualTime, within } from "../../unit/client/scripted-server.ts";
import { spyOnWarnings } from "../../unit/client/warnings.ts";
import { idsOf, add } from "../../unit/client/instances.ts";

useVirtualTime();
afterAll(digestAtOnce());
beforeEach(() => void vi.spyOn(console, "warn").mockImplementation(() => undefined));
afterEach(() => void vi.unstubAllGlobals());

const pass = async (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);
const isLocal = ({ url }: Request): boolean => url.includes("consistency=local");
const never = async (): Promise<never> => new Promise(() => undefined);

const withoutOwner: Network = async (request, send) => {
  request.headers.delete("synod-registration");
  return send();
};

/** The instances that 50 picks return. */
async function picked(service: Service): Promise<readonly string[]> {
  const all = await Promise.all(Array.from({ length: 50 }, async () => service.pick()));
  return [...new Set(idsOf(all))].toSorted();
}

/** A service with one instance, and a caller whose requests are recorded and pass `link.network`. */
async function withCaller(options: ServiceOptions = {}, clientOptions: SynodOptions = {}) {
  const client = deployment();
  const owner = client();
  await add(owner, 1);
  const link: { network: Network } = { network: async (_, send) => send() };
  const requests: Request[] = [];
  const caller = client(async (request, send) => (requests.push(request), link.network(request, send)), clientOptions);
  return { owner, caller, link, requests, web: caller.service("web", options) };
}

/** As `withCaller`, after a first refresh was late. All further lookups hang, and the list is due. */
async function whileSlow(clientOptions: SynodOptions = {}) {
  const parts = await withCaller({}, clientOptions);
  await parts.web.instances();
  parts.link.network = never;
  await pass(2000);
  await within(1000, parts.web.instances());
  return parts;
}

describe("[S16] the list of instances", () => {
  it.each([2, 0])("is refreshed by one request for 200 calls, with maxAge %d", async (maxAge) => {
    const { web, requests } = await withCaller({ maxAge });
    for (const round of [1, 2]) {
      await Promise.all(Array.from({ length: 200 }, async () => web.pick()));
      expect(requests).toHaveLength(round);
      await pass(2000);
    }
  });

  it("follows lookups that take 1.2 s, for which only the first callers wait", async () => {
    const { owner, web, link, requests } = await withCaller();
    await web.instances();
    link.network = async (_, send) => pause(1200).then(send);
    await add(owner, 2);
    await pass(2000);
    expect(idsOf(await within(1000, web.instances()))).toEqual(["web-1"]);
    expect(idsOf(await within(0, web.instances()))).toEqual(["web-1"]);
    await add(owner, 3);
    await pass(2200);
    await add(owner, 4);
    expect(idsOf(await within(0, web.instances()))).toHaveLength(3);
    await pass(1200);
    expect([idsOf(await web.instances()).length, requests.length]).toEqual([4, 3]);
  });

  it("is no older than maxAge once Synod responds again", async () => {
    const { owner, web, link } = await withCaller();
    await web.instances();
    link.network = never;
    await pass(2000);
    await within(1000, web.instances());
    link.network = async (_, send) => send();
    await pass(60_000);
    await add(owner, 2);
    expect(await web.instances()).toHaveLength(2);
  });

  it("with maxAge 0 does not come from a request that began before the call", async () => {
    const { owner, web, link } = await withCaller({ maxAge: 0 });
    link.network = async (_, send) => (await Promise.all([send(), pause(500)]))[0];
    const early = web.instances();
    await pass(100);
    await add(owner, 2);
    expect([await within(500, web.instances()), await early].map((found) => idsOf(found).length)).toEqual([2, 1]);
  });

  it("reaches the other callers if one aborts", async () => {
    const { web, link } = await withCaller();
    link.network = async (_, send) => pause(500).then(send);
    const stop = new AbortController();
    const calls = Promise.allSettled([web.instances({ signal: stop.signal }), web.instances()]);
    stop.abort();
    expect(await within(500, calls)).toMatchObject([{ status: "rejected" }, { status: "fulfilled" }]);
  });

  it("does not hide a refusal that a refresh gets after its callers have left", async () => {
    const { web, link } = await withCaller();
    await web.instances();
    link.network = async () => pause(1200).then(() => Response.json(problemOf(403, "forbidden"), { status: 403 }));
    await pass(2000);
    expect(await within(1200, web.instances())).toHaveLength(1);
    link.network = async () => Response.json(problemOf(403, "forbidden"), { status: 403 });
    expect(await within(0, web.instances())).toMatchObject({ code: "forbidden" });
  });

  it("[G14] in a Worker does not wait for the refresh of another request", async () => {
    vi.stubGlobal("WebSocketPair", Object);
    const { web, link } = await withCaller();
    link.network = never;
    expect(await within(10, web.instances())).toBe("pending");
    link.network = async (_, send) => send();
    expect(await within(0, web.instances())).toHaveLength(1);
  });

  it.each<[string, Network]>([
    ["take 1.2 s", async (_, send) => pause(1200).then(send)],
    ["hang", never],
  ])("in a Worker is returned at once while lookups %s, and is current soon after", async (_name, fault) => {
    vi.stubGlobal("WebSocketPair", Object);
    vi.spyOn(process, "getBuiltinModule").mockReturnValue({ waitUntil: () => undefined });
    const { owner, web, link } = await withCaller();
    await web.instances();
    link.network = fault;
    await pass(2000);
    expect(await within(1000, web.instances())).toHaveLength(1);
    for (let second = 0; second < 40; second += 1) {
      expect(await within(0, web.instances())).toHaveLength(1);
      await pass(1000);
    }
    link.network = async (_, send) => send();
    await add(owner, 2);
    await pass(2200);
    await within(0, web.instances());
    expect(await within(0, web.instances())).toHaveLength(2);
  });

  it("in a Worker without waitUntil follows lookups that take 1.2 s, although each ends with its caller's request", async () => {
    vi.stubGlobal("WebSocketPair", Object);
    const { owner, web, link } = await withCaller();
    await web.instances();
    await add(owner, 2);
    await pass(2000);
    link.network = never;
    expect(await within(1000, web.instances())).toHaveLength(1);
    link.network = async (_, send) => pause(1200).then(send);
    expect(await within(1200, web.instances())).toHaveLength(2);
  });

  it("in a Worker is returned at once with the option waitUntil, which gets each refresh until its end", async () => {
    vi.stubGlobal("WebSocketPair", Object);
    const waitUntil = vi.fn<(work: Promise<unknown>) => void>();
    const { web, link } = await whileSlow({ waitUntil });
    link.network = async (_, send) => pause(500).then(send);
    expect(await within(0, web.instances())).toHaveLength(1);
    const work = Promise.resolve(waitUntil.mock.lastCall?.[0]);
    expect([waitUntil.mock.calls.length, await within(499, work), await within(1, work)]).toEqual([
      3,
      "pending",
      undefined,
    ]);
  });

  it("in a Worker prefers the platform's waitUntil to the option, which may belong to an earlier request", async () => {
    vi.stubGlobal("WebSocketPair", Object);
    const [platform, option] = [vi.fn<() => void>(), vi.fn<() => void>()];
    vi.spyOn(process, "getBuiltinModule").mockReturnValue({ waitUntil: platform });
    await (await withCaller({}, { waitUntil: option })).web.instances();
    expect([platform.mock.calls.length, option.mock.calls.length]).toEqual([1, 0]);
  });

  it("in a Worker is awaited, with a warning, if the option waitUntil does not work", async () => {
    vi.stubGlobal("WebSocketPair", Object);
    const { web } = await whileSlow({ waitUntil: () => expect.fail() });
    const call = web.instances();
    expect(await within(1999, call)).toBe("pending");
    expect(await within(1, call)).toHaveLength(1);
    expect(console.warn).toHaveBeenCalledWith(expect.stringContaining("pass (work) => ctx.waitUntil(work)"));
  });

  it("is read, with a warning, if the option waitUntil rejects", async () => {
    const waitUntil = async (): Promise<never> => Promise.reject(new Error("another kind of waitUntil"));
    const { web } = await withCaller({}, { waitUntil: waitUntil as never });
    // Another test may have used up this minute's warning.
    await pass(120_000);
    expect(await web.instances()).toHaveLength(1);
    expect(console.warn).toHaveBeenCalledWith(expect.stringContaining("another kind of waitUntil"));
  });

  it("in a Worker with maxAge 0 is refreshed once a second while Synod hangs, whatever the number of calls", async () => {
    vi.stubGlobal("WebSocketPair", Object);
    const { web, link, requests } = await withCaller({ maxAge: 0 }, { waitUntil: () => undefined });
    await web.instances();
    link.network = never;
    await within(1000, web.instances());
    requests.length = 0;
    for (let call = 0; call < 1000; call += 1) expect(await within(2, web.instances())).toHaveLength(1);
    expect(requests).toHaveLength(2);
  });

  it("in a Worker with waitUntil is awaited for only 1 s, also long after a failed refresh", async () => {
    vi.stubGlobal("WebSocketPair", Object);
    const { web } = await whileSlow({ waitUntil: () => undefined });
    await pass(60_000);
    const call = web.instances();
    expect(await within(999, call)).toBe("pending");
    expect(await within(1, call)).toHaveLength(1);
  });

  it("counts as fresh from the end of an overtaken refresh that has found the same revision", async () => {
    vi.stubGlobal("WebSocketPair", Object);
    const { web, link, requests } = await withCaller();
    link.network = async (_, send) => pause(500).then(send);
    const early = web.instances();
    await pass(100);
    link.network = async (_, send) => send();
    await web.instances();
    await within(400, early);
    await pass(1999);
    await web.instances();
    expect(requests).toHaveLength(2);
  });

  it("in Next.js is returned at once while Synod is slow", async () => {
    vi.stubGlobal("fetch", { __nextPatched: true });
    const { web } = await whileSlow();
    expect(await within(0, web.instances())).toHaveLength(1);
  });

  it("is not refreshed by a closed client", async () => {
    const { caller, web, requests } = await whileSlow();
    caller.close();
    requests.length = 0;
    expect([await within(0, web.instances()), requests]).toMatchObject([{ code: "closed" }, []]);
  });

  it.each([
    { inWorker: true, call: "fetch", outlasts: true },
    { inWorker: true, call: "instances", outlasts: false },
    { inWorker: false, call: "fetch", outlasts: false },
  ] as const)(
    "has a refresh that outlasts close only for fetch in a Worker: %j",
    async ({ inWorker, call, outlasts }) => {
      if (inWorker) vi.stubGlobal("WebSocketPair", Object);
      const { caller, web, link, requests } = await withCaller();
      link.network = never;
      const calling = (call === "fetch" ? web.fetch("/") : web.instances()).catch((error: unknown) => error);
      await pass(10);
      caller.close();
      expect(await within(0, calling)).toMatchObject({ code: "closed" });
      expect(requests.map(({ signal }) => signal.aborted)).toEqual([!outlasts]);
    },
  );

  it("is not replaced by the older list of a refresh that another has overtaken", async () => {
    vi.stubGlobal("WebSocketPair", Object);
    const { owner, web, link } = await withCaller();
    link.network = async (_, send) => (await Promise.all([send(), pause(500)]))[0];
    const early = web.instances();
    await pass(100);
    await add(owner, 2);
    link.network = async (_, send) => send();
    expect(await web.instances()).toHaveLength(2);
    await within(400, early);
    expect(await web.instances()).toHaveLength(2);
  });

  it("is replaced by a later list with a lower revision, as after a restore", async () => {
    const { web, link } = await withCaller();
    await web.instances();
    link.network = async () => Response.json({ index: 0, revision: 0, instances: [] });
    await pass(2000);
    await web.instances();
    link.network = never;
    expect(await within(0, web.instances())).toEqual([]);
  });

  it("is awaited after a slow lookup if all known instances have failed", async () => {
    const { owner, web, link } = await withCaller({ maxAge: 30 });
    link.network = async (_, send) => pause(1200).then(send);
    await within(1200, web.instances());
    link.network = async (_, send) => pause(100).then(send);
    await add(owner, 2);
    vi.stubGlobal("fetch", async (url: string) => new Response(null, { status: url.endsWith(":1/") ? 521 : 200 }));
    expect(await within(100, web.fetch("/"))).toMatchObject({ status: 200 });
  });

  it("with maxAge 0 and failover never comes from one region alone", async () => {
    const { web, requests } = await withCaller({ maxAge: 0, failover: ["oc"] });
    await web.pick();
    expect(requests.filter(isLocal)).toEqual([]);
  });

  it("is not replaced by an older list of the nearest region", async () => {
    const { web, link } = await withCaller();
    await web.instances();
    const behind = { index: 0, revision: 0, instances: [] };
    link.network = async (request) => (isLocal(request) ? Response.json(behind) : never());
    for (const _ of [1, 2, 3]) {
      await pass(20_000);
      expect(await within(1000, web.instances())).toHaveLength(1);
    }
  });

  const noQuorum: Network = async () =>
    Response.json(problemOf(503, "no-quorum"), { status: 503, headers: { "retry-after": "20" } });

  it.each<[string, Network]>([
    ["hang", never],
    ["fail", noQuorum],
  ])("comes from the nearest region within 1 s if linearizable lookups %s", async (_name, fault) => {
    const { owner, web, link } = await withCaller();
    link.network = async (request, send) => (isLocal(request) ? send() : fault(request, send));
    expect(await within(1000, web.pick())).toMatchObject({ instance: "web-1" });
    await add(owner, 2);
    await pass(2000);
    await within(1000, web.instances());
    expect(await within(0, web.instances())).toHaveLength(2);
  });

  it("begins changes() with the nearest region's list if linearizable lookups hang", async () => {
    const { web, link } = await withCaller();
    link.network = async (request, send) => (isLocal(request) ? send() : never());
    expect(await within(2000, web.changes().next())).toMatchObject({ value: [{ instance: "web-1" }] });
  });

  it.each<ServiceOptions>([{ consistency: "linearizable" }, { maxAge: 0 }])(
    "needs a majority with %j",
    async (options) => {
      const { web, link } = await withCaller(options);
      link.network = async (request, send) => (isLocal(request) ? send() : noQuorum(request, send));
      expect(await within(15_000, web.pick())).toMatchObject({ code: "no-quorum" });
    },
  );
});

it("changes() yields a new status of a check, but not a new output", async () => {
  const synod = deployment()();
  await add(synod, 1, { checks: [{ kind: "plain", id: "page", status: "passing" }] });
  const web = synod.service("web");
  const changes = web.changes();
  await changes.next();
  const next = changes.next();
  await web.report("web-1", "page", { status: "passing", output: "up for 60 s" });
  expect(await within(2000, next)).toBe("pending");
  await web.report("web-1", "page", { status: "warning" });
  expect(await within(2000, next)).toMatchObject({ value: [{ status: "warning" }] });
});

describe("[S16] a pick whose last list is empty", () => {
  async function withEmptyList(network: Network) {
    const parts = await withCaller({ tags: ["new"] });
    await parts.web.instances();
    await pass(2000);
    parts.link.network = network;
    return parts;
  }

  it("waits for a late refresh, which finds a new instance", async () => {
    const { owner, web, requests } = await withEmptyList(async (_, send) => pause(2500).then(send));
    await add(owner, 2, { tags: ["new"] });

    const picks = Promise.all([web.pick(), pause(1500).then(async () => web.pick())]);
    expect(idsOf(await within(2500, picks))).toEqual(["web-2", "web-2"]);
    expect(requests).toHaveLength(2);
  });

  it("waits for its refresh although the last one was slow", async () => {
    const { owner, web } = await withEmptyList(async (_, send) => pause(1200).then(send));
    await within(1200, web.instances());
    await add(owner, 2, { tags: ["new"] });
    await pass(2500);
    expect(await within(1200, web.pick())).toMatchObject({ instance: "web-2" });
  });

  it("in a Worker sends no more lookups than other calls while Synod hangs", async () => {
    vi.stubGlobal("WebSocketPair", Object);
    const { web, requests } = await withEmptyList(never);
    await within(1000, web.instances());
    const before = requests.length;

    for (let picks = 0; picks < 100; picks += 1) {
      web.pick().catch(() => undefined);
      await pass(5);
    }
    expect(requests.length - before).toBe(1);
  });

  it("does not wait for an early refresh", async () => {
    const { web, link } = await withCaller({ tags: ["new"] });
    await web.instances();
    link.network = never;
    await pass(1950);
    expect(await within(0, web.pick())).toMatchObject({ code: "instance-not-found" });
  });

  it("fails after 3 s if Synod hangs, and at once after the refresh has failed", async () => {
    const { web } = await withEmptyList(never);
    expect(await within(3000, web.pick())).toMatchObject({ code: "instance-not-found" });

    await pass(14_500);
    expect(await within(0, web.pick())).toMatchObject({ code: "instance-not-found" });
  });

  it.each([
    { runtime: "Node", delayed: [0, 0.5, 1, 1.5, 2, 2.5] },
    { runtime: "a Worker", delayed: [0, 0.5, 1] },
  ])("in $runtime waits only in the first 3 s of a hang", async ({ runtime, delayed }) => {
    if (runtime === "a Worker") {
      vi.stubGlobal("WebSocketPair", Object);
      vi.spyOn(process, "getBuiltinModule").mockReturnValue({ waitUntil: () => undefined });
    }
    const { web } = await withEmptyList(never);

    const waiting: number[] = [];
    for (let seconds = 0; seconds < 40; seconds += 0.5) {
      if ((await within(0, web.pick())) === "pending") waiting.push(seconds);
      await pass(500);
    }
    expect(waiting).toEqual(delayed);
  });

  it("waits again in a later slow spell", async () => {
    const { owner, web, link } = await withEmptyList(never);
    await within(60_000, web.pick());

    link.network = async (_, send) => pause(2500).then(send);
    await add(owner, 2, { tags: ["new"] });
    expect(await within(2500, web.pick())).toMatchObject({ instance: "web-2" });
  });

  it("in a Worker waits again long after a late refresh that has stopped with its request", async () => {
    vi.stubGlobal("WebSocketPair", Object);
    const { owner, web, link } = await withEmptyList(never);
    await within(1000, web.instances());
    vi.clearAllTimers();
    await pass(60_000);

    link.network = async (_, send) => pause(2500).then(send);
    await add(owner, 2, { tags: ["new"] });
    expect(await within(2500, web.pick())).toMatchObject({ instance: "web-2" });
  });

  it("ends its wait if it is aborted", async () => {
    const { web } = await withEmptyList(never);
    const stop = new AbortController();
    void pause(1500).then(() => stop.abort());
    expect(await within(1500, web.pick({ signal: stop.signal }))).toMatchObject({ name: "AbortError" });
  });

  it("needs only one lookup if Synod responds in time, also with maxAge 0", async () => {
    const { web, requests } = await withCaller({ tags: ["new"], maxAge: 0 });
    expect(await within(0, web.pick())).toMatchObject({ code: "instance-not-found" });
    expect(requests).toHaveLength(1);
  });
});

it("[S16] a pick whose last list has an instance does not wait for a late refresh", async () => {
  const { web } = await whileSlow();
  expect(await within(0, web.pick())).toMatchObject({ instance: "web-1" });
});

describe("[S17] pick", () => {
  it.each([{ suspect: true }, { weights: { passing: 0, warning: 0 } }, { status: "critical" }])(
    "prefers another region to instances with %j, but takes them if no other remains",
    async (fault) => {
      const fine = { status: "passing", suspect: false, weights: { passing: 1, warning: 1 } };
      const [near, far] = [
        { ...fine, instance: "near", region: "wnam", ...fault },
        { ...fine, instance: "far", region: "oc" },
      ];
      const web = scripted(() => ({ index: 1, revision: 1, instances: [near, far] })).client.service("web");
      expect(await picked(web)).toEqual(["far"]);
      expect(await web.pick({ not: far })).toMatchObject({ instance: "near" });
    },
  );

  it.each<ServiceOptions>([
    {},
    { failover: ["oc", "enam"] },
    { failover: ["OC"], regions: ["Oc", "WNAM"], near: "WNAM" },
  ])("with %j avoids a reported instance for a growing time, unless no other remains", async (options) => {
    const synod = deployment()();
    await add(synod, 1);
    await add(synod, 2, { region: "oc" });
    const web = synod.service("web", options);
    const near = await web.pick();
    for (const seconds of [5, 10, 20, 40, 60, 60]) {
      // Reports count once, and also for other objects of the client.
      for (const _ of [1, 2, 3]) synod.service("web").avoid(near);
      await pass(seconds * 1000 - 1);
      expect(await picked(web)).toEqual(["web-2"]);
      await pass(1);
      expect(await picked(web)).toEqual(["web-1"]);
    }
    web.avoid(near);
    web.avoid(await web.pick());
    expect(await picked(web)).toEqual(["web-1"]);
  });

  it("does not avoid a new process that has the id of a failed one", async () => {
    const synod = deployment()();
    await add(synod, 1);
    await add(synod, 2, { region: "oc" });
    const web = synod.service("web", { maxAge: 0 });
    web.avoid(await web.pick());
    await add(synod, 3, { instance: "web-1" });
    expect(await web.pick()).toMatchObject({ port: 3 });
  });
});

describe("[S15] a process whose id a successor has taken", () => {
  async function replaced(at: Partial<RegisterOptions>) {
    const client = deployment();
    const old = await add(client(), 1, { ttl: 30 });
    const successor = client();
    await add(successor, 1, { ttl: 30, ...at });
    return { old, successor, found: async () => client().service("web").instance("web-1") };
  }

  describe.each([{ port: 2 }, { address: "::1" }])("with %j", (at) => {
    it("does not remove the successor", async () => {
      const { old, found } = await replaced(at);
      expect([await old.release(), await found()]).toMatchObject([true, at]);
    });

    it("does not displace the successor, and returns once that has crashed and expired", async () => {
      const { old, successor, found } = await replaced(at);
      await pass(61_000);
      expect([old.state, await found()]).toMatchObject(["lost", at]);
      successor.close();
      await pass(35_000);
      expect([old.state, await found()]).toMatchObject(["registered", { address: "127.0.0.1", port: 1 }]);
    });
  });
});

describe.each(["127.0.0.1", "::1", "Localhost"])("[S15] processes that share an id, a port and %s", (address) => {
  async function workers() {
    const client = deployment();
    const [onState, last] = [vi.fn<(state: string) => void>(), client()];
    const options = { address, ttl: 30, onState };
    const first = await add(client(), 1, options);
    await add(last, 1, options);
    return { first, last, onState, found: async () => client().service("web").instance("web-1") };
  }

  it("all stay registered, also after the last one has crashed", async () => {
    const { first, last, onState, found } = await workers();
    await pass(61_000);
    expect([first.state, onState.mock.calls]).toEqual(["registered", []]);
    last.close();
    await pass(61_000);
    expect([first.state, onState.mock.calls, await found()]).toMatchObject(["registered", [], { address }]);
  });

  it("leave the removal to the last one", async () => {
    const { first, found } = await workers();
    await pass(11_000);
    expect([await first.release(), await found()]).toMatchObject([true, { address }]);
  });
});

it("[S15] a process keeps its registration when an operator changes the tags", async () => {
  const client = deployment();
  const own = await add(client(), 1, { ttl: 30 });
  const operator = client(withoutOwner);
  await add(operator, 1, { ttl: 30, tags: ["blue"] });
  operator.close();
  await pass(61_000);
  const web = client().service("web");
  expect([own.state, await web.instance("web-1")]).toMatchObject(["registered", { tags: ["blue"] }]);
  expect([await own.release(), await web.instance("web-1")]).toEqual([true, null]);
});

it("drain() resolves only when a caller's cached list no longer has the instance", async () => {
  const { owner, web } = await withCaller();
  const leaving = await add(owner, 2);
  await web.instances();
  const draining = leaving.drain();
  expect([await within(1999, draining), await picked(web)]).toEqual(["pending", ["web-1", "web-2"]]);
  expect([await within(2001, draining), await picked(web)]).toEqual([true, ["web-1"]]);
});

describe("[S16] two lookups", () => {
  // Each instance responds with its port.
  beforeEach(() => void vi.stubGlobal("fetch", async (url: string) => new Response(new URL(url).port)));
  const reached = async (service: Service): Promise<string> => (await service.fetch("/")).text();

  it.each<[ServiceOptions, ServiceOptions]>([
    [{ tags: ["blue"] }, { tags: ["green"] }],
    [{ tags: ["web", "blue"] }, { tags: ["web", "green"] }],
    [{ tags: ["blue"] }, { notTags: ["blue"] }],
    [{ meta: { version: "1" } }, { meta: { version: "2" } }],
    [{ regions: ["wnam"] }, { regions: ["enam"] }],
    [
      { near: "oc", failover: ["wnam", "enam"] },
      { near: "oc", failover: ["enam", "wnam"] },
    ],
  ])("with %j and %j do not share their list", async (first, second) => {
    const synod = deployment()();
    await add(synod, 1, { tags: ["web", "blue"], meta: { version: "1" } });
    await add(synod, 2, { tags: ["web", "green"], meta: { version: "2" }, region: "enam" });
    expect(await reached(synod.service("web", first))).toBe("1");
    expect(await reached(synod.service("web", second))).toBe("2");
  });

  it("of different services do not share their list", async () => {
    const synod = deployment()();
    await add(synod, 1);
    await synod.register("bank", { instance: "bank", address: "127.0.0.1", port: 2 });
    expect([await reached(synod.service("web")), await reached(synod.service("bank"))]).toEqual(["1", "2"]);
  });

  it("each keep their own maxAge", async () => {
    const synod = deployment()();
    const first = await add(synod, 1);
    expect(await reached(synod.service("web", { maxAge: 600 }))).toBe("1");
    await first.release();
    await add(synod, 2);
    expect(await reached(synod.service("web", { maxAge: 0 }))).toBe("2");
  });
});

it("a failure does not count against another address with the same port", async () => {
  const synod = deployment()();
  await add(synod, 1);
  await add(synod, 1, { instance: "other", address: "::1" });
  const service = synod.service("web");
  service.avoid({ address: "127.0.0.1", port: 1 });
  expect(await picked(service)).toEqual(["other"]);
});

describe("[S16] after a freeze of the process", () => {
  /** Both clocks jump, but no timer fires. */
  function freeze(ms: number): void {
    const now = performance.now.bind(performance);
    vi.spyOn(performance, "now").mockImplementation(() => now() + ms);
    vi.setSystemTime(Date.now() + ms);
  }

  /** Only the wall clock notices. */
  const sleep = (ms: number): void => void vi.setSystemTime(Date.now() + ms);

  it("a list has expired, also if only the wall clock shows it", async () => {
    const { owner, web } = await withCaller();
    await web.instances();
    await add(owner, 2);
    sleep(20_000);
    expect(idsOf(await within(0, web.instances()))).toEqual(["web-1", "web-2"]);
  });

  describe.each([
    ["freeze", freeze],
    ["sleep", sleep],
  ])("a refresh from before a %s", (_, stop) => {
    it.each([
      ["is answered at once", 100, 0],
      ["is answered after its timer", 1_500, 0],
      ["was late already", 1_500, 1_100],
      ["fails", Infinity, 0],
    ])("does not count if it %s", async (_how, answerMs, beforeMs) => {
      const { owner, link, web } = await withCaller({}, { timeout: 2 });
      await web.instances();
      await pass(2_000);
      link.network = async (_request, send) => {
        const response = await send();
        await (answerMs === Infinity ? never() : pause(answerMs));
        return response;
      };
      await within(beforeMs, web.instances());

      await add(owner, 2);
      stop(20_000);
      if (answerMs !== Infinity) link.network = async (_request, send) => send();
      await pass(Math.min(answerMs, 1_999) - beforeMs);
      link.network = async (_request, send) => send();
      await pass(1);
      expect(idsOf(await within(0, web.instances()))).toEqual(["web-1", "web-2"]);
    });
  });

  it("a call gets the last list although each attempt at a refresh is frozen for its whole timeout", async () => {
    const { link, web } = await withCaller({}, { timeout: 1 });
    await web.instances();
    await pass(2_000);
    link.network = async () => {
      sleep(20_000);
      return never();
    };
    expect(await within(2_000, web.pick())).toMatchObject({ instance: "web-1" });
  });

  it("its timers give no warning", async () => {
    const { link, web } = await withCaller();
    await web.instances();
    await pass(2_000);
    link.network = async (_request, send) => pause(1_500).then(send);
    await within(0, web.instances());

    const warnings = spyOnWarnings();
    freeze(20_000);
    await pass(1_500);
    expect(warnings()).toEqual([]);
  });
});
