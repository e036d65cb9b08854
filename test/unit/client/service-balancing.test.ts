/** Which instance `service.fetch` calls, and when it waits, on virtual time. Synod and the instances are scripted. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Synod, type ServiceOptions, type SynodOptions } from "../../../src/client/index.ts";
import { useVirtualTime, within } from "./scripted-server.ts";

useVirtualTime();
beforeEach(() => void vi.spyOn(console, "warn").mockImplementation(() => undefined));
afterEach(() => void vi.unstubAllGlobals());

const pause = async (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const never = async (): Promise<never> => new Promise(() => undefined);
const ok = { ok: true };

/** Each instance has its own region. The first is the nearest. */
function listOf(...ports: readonly number[]): Response {
  const fields = { address: "127.0.0.1", meta: {}, weights: { passing: 1, warning: 1 } };
  return Response.json({ revision: 1, instances: ports.map((port) => ({ ...fields, port, region: `${port}` })) });
}

/** @param respond gives the status of an instance's response. */
function serviceOf(
  respond: (port: number, path: string, init: RequestInit) => number | Promise<number>,
  options: ServiceOptions = {},
  clientOptions: SynodOptions = {},
) {
  const lookUp = vi.fn(async () => listOf(1, 2));
  const called: number[] = [];
  const fetch = async (url: string, init: RequestInit): Promise<Response> => {
    const { port, pathname } = new URL(url);
    called.push(Number(port));
    return new Response(null, { status: await respond(Number(port), pathname, init) });
  };
  const binding = { fetch: lookUp };
  const newService = () => new Synod(binding, { share: true, ...clientOptions }).service("web", { fetch, ...options });
  return { web: newService(), newService, lookUp, called };
}

describe("[S17] an instance", () => {
  it.each([502, 503, 504, 530])("that always gives %d fails few calls, and is used once it works", async (status) => {
    for (const pathOf of [(at: number) => `/charges/${at}`, (at: number) => `/${"a".repeat(at)}`]) {
      let near = status;
      const { web, called } = serviceOf((port) => (port === 1 ? near : 200));
      expect(await web.fetch(pathOf(0))).toMatchObject({ status });
      for (let at = 1; at < 100; at += 1) await web.fetch(pathOf(at));
      expect(called.filter((port) => port === 1).length).toBeLessThanOrEqual(3);
      near = 200;
      await vi.advanceTimersByTimeAsync(5000);
      await web.fetch(pathOf(0));
      await web.fetch(pathOf(1));
      expect(called.slice(100)).toEqual([1, 1]);
    }
  });

  describe.each([
    ["is slow", never],
    ["gives 503", () => 503],
  ])("keeps its other traffic if an endpoint %s everywhere", (_name, fault) => {
    it.each(["GET", "POST"])("for %s", async (method) => {
      const { web, called } = serviceOf(async (_, path) => (path === "/fast" ? 200 : fault()), { timeout: 0.1 });
      for (const ids of ["1", "123456", "abc", "abcdef"]) {
        for (const id of ids) expect(await within(200, web.fetch(`/reports/${id}`, { method }))).not.toBe("pending");
        await web.fetch("/fast");
        expect(called.at(-1)).toBe(1);
      }
    });
  });

  it.each([
    [["/users/ann", "/users/bob", "/users/cy", "/users/di", "/users/ed"]],
    [["/teams/red/users/ann", "/teams/red/users/bob", "/teams/red/users/cy", "/teams/blue/users/di"]],
    [["/files/a", "/files/b/c", "/files/d/e/f", "/files/g"]],
  ])("keeps calls of unknown endpoints if %j give 503 everywhere", async (paths) => {
    for (let count = 1; count <= paths.length; count += 1) {
      for (const other of ["/", "/users", "/users/ann/orders", "/orders/new", "/teams/red/plans/free"]) {
        const { web, called } = serviceOf((_, path) => (path === other ? 200 : 503));
        for (const path of paths.slice(0, count)) await web.fetch(path);
        await web.fetch(other);
        expect(called.at(-1), `${other} after ${count} failures`).toBe(1);
      }
    }
  });

  it("that dies fails at most 5 calls, even if each call differs little from the last", async () => {
    let near = 200;
    const { web } = serviceOf((port) => (port === 1 ? near : 200));
    await web.fetch("/worked");
    near = 502;
    const paths = Array.from({ length: 20 }, (_, at) => "/a".repeat(20 - at) + "/b".repeat(at));
    let failures = 0;
    for (const path of [...paths, "/worked", "/worked"]) if (!(await web.fetch(path)).ok) failures += 1;
    expect(failures).toBe(5);
  });

  it.each([
    ["is avoided for all calls after a timeout of a request that another one answers", 0, 2],
    ["is not blamed for a timeout while it answers other calls", 1, 1],
  ])("%s", async (_name, otherCalls, next) => {
    const { web, called } = serviceOf(async (port, path) => (port === 1 && path === "/slow" ? never() : 200));
    const slow = web.fetch("/slow");
    await within(1000, slow);
    if (otherCalls > 0) await web.fetch("/fast");
    expect(await within(4000, slow)).toMatchObject(ok);
    await web.fetch("/other");
    expect(called.at(-1)).toBe(next);
  });
});

describe("[S18] an upload", () => {
  const receive = async (_port: number, path: string, { body }: RequestInit): Promise<number> => {
    const text = await new Response(body).text();
    return path === "/hangs" ? never() : text === "ab" ? 200 : 400;
  };
  async function* slowChunks(): AsyncGenerator<Uint8Array> {
    yield Buffer.from("a");
    await pause(7000);
    yield Buffer.from("b");
  }
  const upload = () => ({ method: "POST", body: ReadableStream.from(slowChunks()), duplex: "half" }) as const;

  it("does not count towards the timeout", async () => {
    const { web } = serviceOf(receive);
    expect(await within(7000, web.fetch("/", { method: "POST", body: slowChunks() }))).toMatchObject(ok);
    const hanging = web.fetch("/hangs", upload());
    expect(await within(11_999, hanging)).toBe("pending");
    expect(await within(1, hanging)).toMatchObject({ code: "deadline" });
  });

  it("of a Request begins before its body has ended", async () => {
    const { web, called } = serviceOf(receive);
    const calling = web.fetch(new Request("http://127.0.0.1:1/", upload()));
    expect([await within(1000, calling), called]).toEqual(["pending", [1]]);
    expect(await within(6000, calling)).toMatchObject(ok);
  });

  it("ends if the instance does not read it", async () => {
    expect(await within(5000, serviceOf(never).web.fetch("/", upload()))).toMatchObject({ code: "deadline" });
  });

  it("from memory gets time for its size", async () => {
    const { web } = serviceOf(async () => pause(7000).then(() => 200));
    expect(await within(7000, web.fetch("/", { method: "POST", body: new Uint8Array(1e6) }))).toMatchObject(ok);
  });

  it("that the caller breaks off does not count against the instance", async () => {
    const { web, called } = serviceOf(receive);
    const body = new ReadableStream({ pull: (controller) => controller.error(new Error("broken")) });
    await expect(web.fetch("/", { method: "POST", body })).rejects.toThrow("broken");
    await web.fetch("/", { method: "POST" });
    expect(called).toEqual([1, 1]);
  });
});

describe.each(["Node", "a Worker"])("[S16] in %s, a call", (platform) => {
  beforeEach(() => void (platform === "a Worker" && vi.stubGlobal("WebSocketPair", Object)));
  const background = { waitUntil: () => undefined };

  it.each([
    [500, "<html>"],
    [403, "<html>"],
    [200, "{}"],
  ])("uses the last list if Synod's address gives %d with %s", async (status, page) => {
    const { web, newService, lookUp } = serviceOf(() => 200);
    await web.fetch("/");
    lookUp.mockImplementation(async () => new Response(page, { status }));
    await vi.advanceTimersByTimeAsync(3000);
    expect(await within(1000, (platform === "Node" ? web : newService()).fetch("/"))).toMatchObject(ok);
  });

  it.each([[[]], [[1]], [[1, 2, 3, 4]]])("waits for a late list if the old one, %j, fails", async (old) => {
    const { web, lookUp } = serviceOf((port) => (port === 9 ? 200 : 521), {}, background);
    lookUp.mockImplementation(async () => listOf(...old));
    await web.instances();
    await vi.advanceTimersByTimeAsync(60_000);
    lookUp.mockImplementation(async () => pause(1300).then(() => listOf(9)));
    expect(await within(2300, Promise.all([web.fetch("/"), web.fetch("/")]))).toMatchObject([ok, ok]);
  });

  it("waits for a new list no longer than its timeout", async () => {
    const { web, lookUp } = serviceOf(() => 521, {}, background);
    await web.instances();
    lookUp.mockImplementation(never);
    expect(await within(5000, web.fetch("/"))).toMatchObject({ code: "network" });
  });

  it.each([true, false])("in steady traffic finds the list refreshed early (waitUntil: %s)", async (hasWaitUntil) => {
    const { web, lookUp } = serviceOf(() => 200, {}, hasWaitUntil ? background : {});
    lookUp.mockImplementation(async () => pause(200).then(() => listOf(1)));
    await within(200, web.fetch("/"));
    let waits = 0;
    for (let call = 0; call < 160; call += 1) if ((await within(25, web.fetch("/"))) === "pending") waits += 1;
    await vi.advanceTimersByTimeAsync(60_000);
    expect(lookUp).toHaveBeenCalledTimes(3);
    expect(waits).toBe(platform === "Node" || hasWaitUntil ? 0 : 2);
  });
});

it("a service ignores a wrong fetch or timeout with a warning", () => {
  serviceOf(never, { fetch: true, timeout: 0 } as never);
  for (const name of ["fetch", "timeout"])
    expect(console.warn).toHaveBeenCalledWith(expect.stringContaining(`the option ${name} is ignored`));
});
