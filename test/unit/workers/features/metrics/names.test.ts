/** How `/metrics` reads the elections and services that a scrape names. */
import { expect, it } from "vitest";
import type { ServiceName } from "../../../../../src/services/model.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { scrapeNames } from "../../../../../workers/features/metrics/routes/names.ts";
import type { StatusJson } from "../../../../../workers/features/status/routes/schema.ts";
import { answerHttp } from "../../../../support/gateway/http.ts";
import { OneStore } from "../../../../support/gateway/one-store.ts";

const names = { elections: ["a", "b"], services: ["a", "b"] as ServiceName[] };

const statusWith = (replica: object): StatusJson =>
  ({ replicas: [{ region: "wnam", reachable: true, ...replica }] }) as unknown as StatusJson;
const status = statusWith({ applied: 1 });

/** Each name gets a leader and an instance. */
async function storeWith(...living: readonly string[]): Promise<OneStore> {
  const store = new OneStore();
  const send = async (method: string, path: string, json: object): Promise<void> => {
    const init = { method, body: JSON.stringify(json), headers: { "content-type": "application/json" } };
    expect((await answerHttp(store.context, new Request(`http://127.0.0.1${path}`, init))).status).toBe(201);
  };
  for (const name of living) {
    await send("POST", `/elections/${name}`, { value: "", ttl: 60 });
    await send("PUT", `/services/${name}/${name}-1`, { address: "127.0.0.1", port: 80, ttl: 60 });
  }
  store.asked.length = 0;
  return store;
}

it("[G73] one local call finds the dead names, and its work does not grow with other names", async () => {
  const examinedBeside = async (others: number): Promise<number> => {
    const similar = Array.from({ length: others }, (_, at) => `${at % 2 === 0 ? "a" : "b"}${at}`);
    const store = await storeWith("a", ...similar);
    const before = store.driver.store.examined;
    expect(await scrapeNames(store.context, status, names)).toEqual({
      elections: [
        { name: "a", candidates: 1, fencingToken: 2 },
        { name: "b", candidates: 0, fencingToken: null },
      ],
      services: [
        { name: "a", hasHealthyInstance: true },
        { name: "b", hasHealthyInstance: false },
      ],
      isComplete: true,
    });
    const local = { consistency: { type: "local" } };
    expect(store.asked).toMatchObject([{ type: "batch", requests: [local, local, local, local] }]);
    return store.driver.store.examined - before;
  };
  expect(await examinedBeside(12)).toBe(await examinedBeside(2));
});

it("[G73] the most advanced replica answers, and not the nearest one", async () => {
  const { context } = await storeWith("a");
  const asked: string[] = [];
  const call: typeof context.transport.call = async (port, address, ...rest) => {
    asked.push(address.region);
    return context.transport.call(port, address, ...rest);
  };
  const replicas = [...status.replicas, ...statusWith({ region: "weur", applied: 2 }).replicas];
  await scrapeNames({ ...context, transport: { call } }, { ...status, replicas }, names);
  expect(asked).toEqual(["weur"]);
});

it("[G73] a name whose read fails does not look dead, and hides no other", async () => {
  const store = await storeWith("a");
  let reads = 0;
  store.before = ({ type }) => (type === "read" && (reads += 1) % 2 === 1 ? "refused" : "answered");
  expect(await scrapeNames(store.context, status, names)).toMatchObject({
    elections: [{ name: "b", candidates: 0 }],
    services: [{ name: "b", hasHealthyInstance: false }],
    isComplete: false,
  });
});

it("[G73] all names are unknown if no replica serves, if it refuses, or if it hangs", async () => {
  const store = await storeWith();
  const unknown = { elections: [], services: [], isComplete: false };
  expect(await scrapeNames(store.context, statusWith({ applied: 1, halted: "newer" }), names)).toEqual(unknown);
  store.before = () => "refused";
  expect(await scrapeNames(store.context, status, names)).toEqual(unknown);

  const start = store.now;
  const hanging = { ...store.context, transport: { call: async () => new Promise<null>(() => undefined) } };
  expect(await scrapeNames(hanging, status, names)).toEqual(unknown);
  expect(store.now - start).toBe(limits.requests.metricsReadMs);
});

it("[G73] nothing is read without names, or in a namespace without data, where all names are dead", async () => {
  const store = await storeWith();
  expect(await scrapeNames(store.context, status, { elections: [], services: [] })).toBeNull();
  expect(await scrapeNames(store.context, statusWith({ applied: 0 }), names)).toMatchObject({
    elections: [{ candidates: 0 }, { candidates: 0 }],
    services: [{ hasHealthyInstance: false }, { hasHealthyInstance: false }],
    isComplete: true,
  });
  expect(store.asked).toEqual([]);
});
