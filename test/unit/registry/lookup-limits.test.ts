/** The work of one lookup is limited, and listings continue on further pages. */
import { expect, it, onTestFinished } from "vitest";
import { findChecks, findNodes, findServices, wholeService } from "../../../src/registry/lookup.ts";
import type { NodeName } from "../../../src/registry/model.ts";
import { agentRecord } from "../../../src/registry/records.ts";
import { deregister, putNode, register } from "../../../src/registry/register.ts";
import { answer } from "../../../src/replica/query.ts";
import { instant } from "../../../src/support/brand.ts";
import { LookupReads } from "../../../workers/compat/consul/lookup-reads.ts";
import { checksOf } from "../../../workers/compat/consul/lookups.ts";
import { OneStore } from "../workers/one-store.ts";
import { lower } from "../../sim/small-pages.ts";
import { Driver } from "../store/driver.ts";
import { checks, placeOf, recordOf } from "./examples.ts";

const many = Array.from({ length: 20 }, (_, at) => placeOf("many", `many-${at}`));

function filled(): Driver {
  const driver = new Driver();
  for (const place of [...many, placeOf("web", "web-1")]) {
    driver.one(register({ place, record: recordOf({ checks: [checks[0]] }), initial: {}, indexed: false }));
  }
  return driver;
}

const lookUp = ({ store }: Driver, service: string) =>
  answer(store, { type: "instances", lookup: wholeService(placeOf(service, "x").service) }, instant(0));

it.each([
  [20, { instances: [] }],
  [19, { why: "too-many-keys" }],
])(
  "[L11] a lookup passes over at most %i deleted keys, and other services are not affected",
  (lookupKeys, expected) => {
    const driver = filled();
    for (const place of many) driver.one(deregister(place, []));
    onTestFinished(lower({ lookupKeys }));
    expect(lookUp(driver, "many")).toMatchObject(expected);
    expect(lookUp(driver, "web")).toMatchObject({ instances: [{ instance: "web-1" }] });
  },
);

it("[L11] a lookup reads only so many bytes", () => {
  const driver = filled();
  onTestFinished(lower({ lookupReadBytes: 2000 }));
  expect([lookUp(driver, "many").type, lookUp(driver, "web").type]).toEqual(["refused", "instances"]);
});

it("[S10] a service beyond the limits does not stop the listing of checks", () => {
  const { store } = filled();
  onTestFinished(lower({ lookupReadBytes: 2000, lookupKeys: 5 }));
  const query = { type: "checks", status: null, region: null, activeOnly: false, limit: 100, after: null } as const;
  expect(answer(store, query, instant(0))).toMatchObject({ checks: { length: 21 } });
});

it("[L11] pages of services and checks end early, and together miss nothing", () => {
  const { store } = filled();
  onTestFinished(lower({ lookupPageBytes: 1 }));
  expect(findServices(store, 10, null)).toMatchObject({ services: [{ name: "many" }], more: true });
  expect(findServices(store, 10, placeOf("many", "x").service)).toMatchObject({
    services: [{ name: "web" }],
    more: false,
  });
  const wanted = { status: null, region: null, activeOnly: false, limit: 100 };
  const pages = [findChecks(store, { ...wanted, after: null })];
  for (const { next } of pages) if (next !== null) pages.push(findChecks(store, { ...wanted, after: next }));
  const names = [...many.map(({ instance }) => instance).toSorted(), "web-1", ""];
  expect(pages.map((page) => page.checks.map(({ instance }) => instance).join())).toEqual(names);
});

it.each([
  [["a", "Z"], "a synod Z"],
  [["a"], "a synod"],
  [["Synod", "z"], "Synod z"],
])("pages of the nodes %j have the agent's node once", (names, expected) => {
  const driver = new Driver();
  for (const name of names) driver.one(putNode({ ...agentRecord, name: name as NodeName }));
  const found: NodeName[] = [];
  for (let more = true; more;) {
    const page = findNodes(driver.store, 1, found.at(-1) ?? null);
    found.push(...page.nodes.map(({ name }) => name));
    ({ more } = page);
  }
  expect(found.join(" ")).toBe(expected);
});

it("the pages behind one answer of Consul's API are limited together", async () => {
  const store = new OneStore();
  for (const place of many)
    store.do(register({ place, record: recordOf({ checks: [checks[0]] }), initial: {}, indexed: false }));
  const list = async () => checksOf(new LookupReads(store.context, { type: "linearizable" }), null);
  onTestFinished(lower({ lookupPageBytes: 1 }));
  expect(await list()).toHaveLength(20);
  onTestFinished(lower({ consulListingBytes: 2000 }));
  await expect(list()).rejects.toThrow("more than 2000 bytes");
});
