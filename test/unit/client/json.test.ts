/** Tests what the library does with numbers that JSON cannot express. */
import { afterEach, expect, test, vi } from "vitest";
import type { Synod } from "../../../src/client/index.ts";
import { jsonOf } from "../../../src/client/jobs/json.ts";
import { refuse, scripted } from "./scripted-server.ts";

afterEach(() => void vi.restoreAllMocks());

const sendEverywhere = async (synod: Synod, data: unknown) =>
  Promise.allSettled([
    synod.enqueue("q", data),
    synod.queue("q").add([{ data }]),
    synod.workflow("w").start(data),
    synod.run("w:1-0").send("paid", data),
    synod.schedule("s").put({ cron: "@daily", zone: "UTC", job: { queue: "q", data } }),
  ]);

test.each([NaN, Infinity, -Infinity])("the number %s is sent as null, with one warning", async (price) => {
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  const server = scripted(refuse(401, "unauthorized"));
  await sendEverywhere(server.client, { price });
  expect(server.requests.filter(({ body }) => JSON.stringify(body).includes('{"price":null}'))).toHaveLength(5);
  expect(warn.mock.calls).toEqual([[`synod: JSON has no number ${price}, so it is sent as null in "price"`]]);
});

test("a BigInt is refused wherever data is sent", async () => {
  const reason = { code: "invalid-argument", message: expect.stringContaining('1 in "price"') as string };
  const results = await sendEverywhere(scripted(refuse(401, "unauthorized")).client, { price: 1n });
  expect(results).toMatchObject(Array.from({ length: 5 }, () => ({ reason })));
});

test("Infinity means no limit in the settings of a queue, and gets no warning there", () => {
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  expect(jsonOf({ concurrency: Infinity, perGroup: Infinity })).toBe('{"concurrency":null,"perGroup":null}');
  expect(warn).not.toHaveBeenCalled();
});
