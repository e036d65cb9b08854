/** The library's side of Next.js's `fetch`. `test/package/platforms` runs the real Next.js. */
import { afterEach, expect, it, vi } from "vitest";
import { Synod, type Fetch } from "../../../src/client/index.ts";
import { written } from "./scripted-server.ts";

afterEach(() => void vi.unstubAllGlobals());

it("sends each call alone and uncached, without the option that older Workers refuse", async () => {
  const synod = new Synod("http://127.0.0.1");
  const fetch = vi.fn<Fetch>(async () => Response.json({ results: [written] }));
  vi.stubGlobal("fetch", Object.assign(fetch, { __nextPatched: true }));
  await Promise.all([synod.put("a", "1"), synod.put("a", "2")]);
  expect(fetch).toHaveBeenCalledTimes(2);
  expect(fetch.mock.lastCall?.[1]).toMatchObject({ next: { revalidate: 0 } });
  expect(fetch.mock.lastCall?.[1]).not.toHaveProperty("cache");
});

it("shares requests if the program asks for it", async () => {
  const fetch = vi.fn<Fetch>(async () => Response.json({ results: [written, written] }));
  vi.stubGlobal("fetch", Object.assign(fetch, { __nextPatched: true }));
  const synod = new Synod("http://127.0.0.1", { share: true });
  await Promise.all([synod.put("a", "1"), synod.put("a", "2")]);
  expect(fetch).toHaveBeenCalledTimes(1);
});

it.each([{ digest: "DYNAMIC_SERVER_USAGE" }, { code: "NEXT_STATIC_GEN_BAILOUT" }])(
  "passes on the error %o without a retry",
  async (fields) => {
    const error = Object.assign(new Error("the page is dynamic"), fields);
    const fetch = vi.fn<Fetch>().mockRejectedValue(error);
    const synod = new Synod("http://127.0.0.1", { fetch });
    await expect(synod.get("a")).rejects.toBe(error);
    await expect(synod.decide("a", "1")).rejects.toBe(error);
    await expect(synod.put("a", "1")).rejects.toBe(error);
    // This write ends at the empty write that settles the former one.
    await expect(synod.put("a", "2")).rejects.toBe(error);
    expect(fetch).toHaveBeenCalledTimes(4);
  },
);
