/** Tests that the library sends no number that JSON cannot express. */
import { expect, test } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { jsonOf } from "../../../src/client/json.ts";

const synod = new Synod("http://synod.test", { fetch: async () => Response.json({}) });

test.each([NaN, Infinity, -Infinity, 1n])("the number %s is refused wherever data is sent", async (price) => {
  const data = { price };
  const calls = [
    synod.enqueue("q", data),
    synod.queue("q").add([{ data }]),
    synod.workflow("w").start(data),
    synod.run("w:1-0").send("paid", data),
    synod.schedule("s").put({ cron: "@daily", zone: "UTC", job: { queue: "q", data } }),
  ];
  const refusal = { code: "invalid-argument", message: expect.stringContaining(`${price} in "price"`) as string };
  await Promise.all(calls.map(async (call) => expect(call).rejects.toMatchObject(refusal)));
});

test("Infinity means no limit only in the settings of a queue", () => {
  expect(jsonOf({ concurrency: Infinity, perGroup: Infinity })).toBe('{"concurrency":null,"perGroup":null}');
  expect(() => jsonOf({ data: { concurrency: Infinity } })).toThrow("Infinity");
});
