/** Which lookups of a service accept an old state, on virtual time. Synod is scripted. */
import { afterEach, expect, it, vi } from "vitest";
import { Synod, type ServiceOptions } from "../../../src/client/index.ts";
import { useVirtualTime, within } from "./scripted-server.ts";

useVirtualTime();
afterEach(() => void vi.unstubAllGlobals());

const pause = async (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const instance = { address: "127.0.0.1", port: 1, region: "wnam", meta: {}, weights: { passing: 1, warning: 1 } };

/** Returns 50 ms before the service's first list expires. The last call has begun an early refresh. */
async function refreshingEarly(
  options: ServiceOptions = {},
  local = { revision: 5, tookMs: 0 },
  waitUntil?: () => void,
) {
  /** The `max-age` and the `Cache-Control` of each lookup. */
  const lookups: string[] = [];
  const fetch = async (url: string, init: RequestInit): Promise<Response> => {
    const maxAge = new URL(url).searchParams.get("max-age");
    lookups.push(maxAge === null ? "exact" : `${maxAge} ${new Headers(init.headers).get("cache-control")}`);
    if (maxAge === null) return Response.json({ revision: 5, instances: [{ ...instance, instance: "exact" }] });
    if (local.tookMs > 0) await pause(local.tookMs);
    return Response.json({ revision: local.revision, instances: [{ ...instance, instance: "old" }] });
  };
  const web = new Synod("http://127.0.0.1", { fetch, ...(waitUntil && { waitUntil }) }).service("web", {
    fetch: async () => new Response(),
    ...options,
  });

  await web.fetch("/");
  await vi.advanceTimersByTimeAsync((options.maxAge ?? 2) * 1000 - 50);
  await within(0, web.pick());
  await vi.advanceTimersByTimeAsync(0);
  return { web, lookups };
}

it.each([
  { maxAge: 2, acceptedMs: 500 },
  { maxAge: 10, acceptedMs: 1000 },
])("[S28] with a maxAge of $maxAge s, an early refresh accepts $acceptedMs ms", async ({ maxAge, acceptedMs }) => {
  const { web, lookups } = await refreshingEarly({ maxAge });
  expect(lookups).toEqual(["exact", `${acceptedMs} no-cache`]);
  expect(await web.pick()).toMatchObject({ instance: "old" });

  await vi.advanceTimersByTimeAsync(maxAge * 1000 - acceptedMs);
  expect(await web.pick()).toMatchObject({ instance: "exact" });
});

it("[S28] a call that waits does not join a routine refresh", async () => {
  const { web } = await refreshingEarly({}, { revision: 5, tookMs: 200 });
  await vi.advanceTimersByTimeAsync(50);
  expect(await within(200, web.pick())).toMatchObject({ instance: "exact" });
});

it("[S28] a routine refresh that finds a lower revision is repeated as a linearizable one", async () => {
  const { web, lookups } = await refreshingEarly({}, { revision: 4, tookMs: 0 });
  expect(lookups).toEqual(["exact", "500 no-cache", "exact"]);
  expect(await web.pick()).toMatchObject({ instance: "exact" });
});

it("[S28] no refresh is routine if the caller has named a consistency", async () => {
  expect((await refreshingEarly({ consistency: "linearizable" })).lookups).toEqual(["exact", "exact"]);
});

it("[S28] no refresh is routine in a Worker without waitUntil, where the caller waits for it", async () => {
  vi.stubGlobal("WebSocketPair", Object);
  expect((await refreshingEarly()).lookups).toEqual(["exact", "exact"]);
});

it("[S28] no refresh is routine in a Worker whose waitUntil throws", async () => {
  vi.stubGlobal("WebSocketPair", Object);
  const throwing = (): void => expect.fail("Illegal invocation");
  expect((await refreshingEarly({}, undefined, throwing)).lookups).toEqual(["exact", "exact"]);
});

it("[S28] no refresh is routine while the list comes from the fallback on the nearest region", async () => {
  const queries: URLSearchParams[] = [];
  const fetch = async (url: string): Promise<Response> => {
    const query = new URL(url).searchParams;
    queries.push(query);
    if (!query.has("consistency")) await pause(60_000);
    return Response.json({ revision: 5, instances: [{ ...instance, instance: "old" }] });
  };
  const web = new Synod("http://127.0.0.1", { fetch }).service("web");
  await within(1_000, web.pick());
  queries.length = 0;

  await vi.advanceTimersByTimeAsync(1_950);
  await within(0, web.pick());
  await vi.advanceTimersByTimeAsync(0);
  expect(queries.map((query) => query.get("max-age"))).toEqual([null]);
});

it("[S29] no refresh is routine in a web page", async () => {
  vi.stubGlobal("origin", "http://127.0.0.1");
  expect((await refreshingEarly()).lookups).toEqual(["exact", "exact"]);
});
