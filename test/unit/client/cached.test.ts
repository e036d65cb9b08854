/** Cached keys in a Worker that makes a client for each request: crowds, outages, and who shares them. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Synod, type Entry, type SynodOptions } from "../../../src/client/index.ts";
import { withDeployment } from "../../../src/client/transport/binding.ts";
import { problemOf, useVirtualTime, within } from "./scripted-server.ts";

useVirtualTime();
beforeEach(() => {
  vi.stubGlobal("WebSocketPair", Object);
  vi.spyOn(console, "warn").mockReturnValue();
});
afterEach(() => void vi.unstubAllGlobals());

const never = async (): Promise<Response> => new Promise(() => undefined);
const flagOf = (flags: ReadonlyMap<string, Entry>): string | undefined => flags.get("flags/a")?.text();

class Isolate {
  readonly urls: string[] = [];
  value = "1";
  /** Responds to a read after 100 ms. */
  respond = async (_url: string, _headers: Headers): Promise<Response> => this.page(this.value);
  readonly #binding = withDeployment(this, {
    fetch: async (url: string, init: RequestInit) => {
      this.urls.push(url);
      await new Promise((resolve) => setTimeout(resolve, 100));
      return this.respond(url, new Headers(init.headers));
    },
  });

  page(value: string): Response {
    return Response.json({ keys: [{ key: "flags/a", value, modRevision: 5, version: 1 }], revision: 5, cursor: null });
  }

  client(options: SynodOptions = {}): Synod {
    return new Synod(this.#binding, { waitUntil: () => undefined, ...options });
  }

  async visit(options?: SynodOptions): Promise<string | undefined> {
    return flagOf(await this.client(options).cached("flags/"));
  }

  /** Visitors who arrive at this interval. Each result is a value or an error's code, with the time that it took. */
  async crowd(count: number, everyMs: number): Promise<{ results: Set<unknown>; longestMs: number }> {
    const outcome = { results: new Set<unknown>(), longestMs: 0 };
    for (let left = count; left > 0; left -= 1) {
      const began = Date.now();
      void this.visit()
        .catch((error: { code: string }) => error.code)
        .then((result) => {
          outcome.results.add(result);
          outcome.longestMs = Math.max(outcome.longestMs, Date.now() - began);
        });
      await vi.advanceTimersByTimeAsync(everyMs);
    }
    await vi.advanceTimersByTimeAsync(16_000);
    return outcome;
  }
}

it("[G74] a crowd causes one read, at a new isolate and after a quiet time", async () => {
  const isolate = new Isolate();
  expect((await isolate.crowd(50, 1)).results).toEqual(new Set(["1"]));
  isolate.value = "2";
  await vi.advanceTimersByTimeAsync(15_000);
  expect((await isolate.crowd(50, 1)).results).toEqual(new Set(["2"]));
  expect(isolate.urls).toHaveLength(2);
});

it("[G74] steady visitors cause about one read in 30 s, which accepts a slightly old state", async () => {
  const isolate = new Isolate();
  await isolate.crowd(1_000, 100);
  expect(isolate.urls.map((url) => new URL(url).searchParams.get("max-age"))).toEqual([null, "1000", "1000", "1000"]);
});

it("[G74] if the first read has stopped with its request, one visitor reads for the crowd", async () => {
  const isolate = new Isolate();
  // The platform has cancelled this request, so its timers never fire.
  void isolate.visit();
  await vi.advanceTimersByTimeAsync(0);
  vi.clearAllTimers();

  const { results, longestMs } = await isolate.crowd(50, 1);
  expect([results, isolate.urls.length]).toEqual([new Set(["1"]), 2]);
  expect(longestMs).toBeLessThan(2_200);
});

it("[G74] a read outlasts the signal and the closed client of the visitor who began it", async () => {
  const isolate = new Isolate();
  const [client, leaving] = [isolate.client(), new AbortController()];
  const first = client.cached("flags/", { signal: leaving.signal });
  await within(10, first);
  leaving.abort();
  client.close();
  expect(await within(0, first)).toBe(leaving.signal.reason);
  expect([await within(200, isolate.visit()), isolate.urls.length]).toEqual(["1", 1]);
});

it("[G74] the last values last through an outage, which delays a visitor by about a second", async () => {
  const isolate = new Isolate();
  const { respond } = isolate;
  await within(100, isolate.visit());
  isolate.respond = never;
  const { results, longestMs } = await isolate.crowd(600, 200);
  expect(results).toEqual(new Set(["1"]));
  expect(longestMs).toBeLessThanOrEqual(1_020);
  expect(isolate.urls.length).toBeLessThan(30);

  Object.assign(isolate, { respond, value: "2" });
  await isolate.crowd(31, 1_000);
  expect(await within(200, isolate.visit())).toBe("2");
});

it("[G74] a new isolate takes the nearest region's keys if no majority responds", async () => {
  const isolate = new Isolate();
  isolate.respond = async (url) => (url.includes("consistency=local") ? isolate.page("near") : never());
  expect((await isolate.crowd(50, 1)).results).toEqual(new Set(["near"]));
  expect(isolate.urls).toHaveLength(2);
});

it("[G74] a call ends with its timeout: with the last values, or else with an error", async () => {
  const [cold, warm] = [new Isolate(), new Isolate()];
  await within(31_000, warm.visit());
  cold.respond = warm.respond = never;

  await within(10, warm.visit());
  expect(await within(300, warm.visit({ timeout: 0.3 }))).toBe("1");
  expect(await cold.crowd(20, 100)).toEqual({ results: new Set(["deadline"]), longestMs: 15_000 });
});

it("[G74] a refusal reaches a whole crowd at once, also if there are last values", async () => {
  const isolate = new Isolate();
  await within(31_000, isolate.visit());
  isolate.respond = async () => Response.json(problemOf(403, "forbidden"), { status: 403 });
  const { results, longestMs } = await isolate.crowd(50, 1);
  expect(results).toEqual(new Set(["forbidden"]));
  expect(longestMs).toBeLessThan(400);
});

it.each([
  [401, "unauthorized"],
  [403, "forbidden"],
  [410, "prefix-moved"],
  [410, "namespace-deleted"],
])("[G74] after %i %s, neither a slow response nor an outage brings the keys back", async (status, code) => {
  const isolate = new Isolate();
  const { respond } = isolate;
  await within(31_000, isolate.visit());
  isolate.respond = async () => {
    await new Promise((resolve) => setTimeout(resolve, 1_200));
    return Response.json(problemOf(status, code), { status });
  };
  expect(await within(3_000, isolate.visit())).toBe("1");
  expect(await within(3_000, isolate.visit())).toMatchObject({ code });
  isolate.respond = never;
  expect(await within(16_000, isolate.visit())).toMatchObject({ code: "deadline" });
  isolate.respond = respond;
  expect(await within(200, isolate.visit())).toBe("1");
});

it("[G74] after an error that is no refusal of the client, the keys still last through an outage", async () => {
  const isolate = new Isolate();
  await within(31_000, isolate.visit());
  isolate.respond = async () => Response.json(problemOf(400, "invalid-parameter"), { status: 400 });
  expect(await within(200, isolate.visit())).toMatchObject({ code: "invalid-parameter" });
  isolate.respond = never;
  expect(await within(1_100, isolate.visit())).toBe("1");
});

it("[G74] clients with another token, namespace, header or deployment share nothing", async () => {
  const isolate = new Isolate();
  isolate.respond = async () => isolate.page(String(isolate.urls.length));
  const clients = [{}, { token: "a" }, { token: "b" }, { token: "a", namespace: "shop" }, { headers: { tenant: "a" } }];
  const seen: unknown[] = [];
  for (const options of [...clients, ...clients]) seen.push(await within(100, isolate.visit(options)));
  expect(seen.join("")).toBe("1234512345");
  expect(await within(100, Object.assign(new Isolate(), { value: "other" }).visit())).toBe("other");
});

it("[G74] outside a Worker, a client has a cache of its own", async () => {
  vi.unstubAllGlobals();
  const isolate = new Isolate();
  const client = isolate.client();
  await within(100, Promise.all([client.cached("flags/"), client.cached("flags/")]));
  await within(100, client.cached("flags/"));
  await within(100, isolate.visit());
  expect(isolate.urls).toHaveLength(2);
});

it("each caller gets its own map, which refuses a key without the prefix", async () => {
  const isolate = new Isolate();
  const flags = (await within(100, isolate.client().cached("flags/"))) as Map<string, Entry>;
  expect(() => flags.has("a")).toThrow('pass "flags/a"');
  flags.clear();
  expect(await isolate.visit()).toBe("1");
});

it("[G74] a caller that changes an entry, or gives its bytes away, changes nothing for the next", async () => {
  const isolate = new Isolate();
  const flags = (await within(100, isolate.client().cached("flags/"))) as ReadonlyMap<string, Entry>;
  const before = JSON.stringify([...flags]);
  const entries = [flags.get("flags/a") as Entry, ...flags.values()];
  entries.push(...[...flags, ...flags.entries()].map(([, entry]) => entry));
  flags.forEach((entry) => entries.push(entry));
  expect(entries.map((entry) => entry.text())).toEqual(Array(5).fill("1"));

  for (const entry of entries) {
    entry.keyBytes.fill(255);
    structuredClone(entry.bytes, { transfer: [entry.bytes.buffer as ArrayBuffer] });
    Object.assign(entry, { revision: 0, visitor: "ada" });
  }
  expect(JSON.stringify([...(await isolate.client().cached("flags/"))])).toBe(before);
});

it("[G74] the map has each key, also those that are not UTF-8", async () => {
  const isolate = new Isolate();
  const keys = ["ZmxhZ3Mv/g==", "ZmxhZ3Mv/w=="].map((key) => ({ key, keyEncoding: "base64", value: key }));
  isolate.respond = async () => Response.json({ keys, revision: 5, cursor: null });
  expect(await within(100, isolate.client().cached("flags/"))).toHaveProperty("size", 2);
});

it("[G74] each prefix and each maxAge has keys of its own", async () => {
  const isolate = new Isolate();
  await within(6_000, isolate.visit());
  isolate.value = "2";
  const read = async (maxAge: number): Promise<unknown> =>
    within(100, isolate.client().cached("flags/", { maxAge }).then(flagOf));
  expect([await read(30), await read(5), await read(0)]).toEqual(["1", "2", "2"]);
  await within(100, isolate.client().cached("other/"));
  expect(isolate.urls).toHaveLength(4);
});

it("[G74] with maxAge: 0, a call takes no read that was sent before it", async () => {
  const isolate = new Isolate();
  const read = async (): Promise<unknown> => isolate.client().cached("flags/", { maxAge: 0 });
  await within(10, read());
  expect(await within(100, read())).toBeInstanceOf(Map);
  expect(isolate.urls).toHaveLength(2);
});

it("an aborted signal and a closed client fail a call, although the keys are cached", async () => {
  const isolate = new Isolate();
  await within(100, isolate.visit());
  const [client, signal] = [isolate.client(), AbortSignal.abort()];
  expect(await within(0, client.cached("flags/", { signal }))).toBe(signal.reason);
  client.close();
  expect(await within(0, client.cached("flags/"))).toMatchObject({ code: "closed" });
});

it("a read with maxAge still asks Synod each time, and still fails if it is too stale", async () => {
  const isolate = new Isolate();
  await within(100, isolate.visit());
  isolate.respond = async () => Response.json(problemOf(503, "too-stale", { retryable: false }), { status: 503 });
  const listing = isolate.client().list("flags/", { consistency: "local", maxAge: 30 });
  expect(await within(20_000, listing)).toMatchObject({ code: "too-stale" });
});
