/** Listings that depend on services near the limits of a lookup. */
import { expect, it, onTestFinished } from "vitest";
import { wholeService } from "../../../src/services/lookup.ts";
import { answer } from "../../../src/replica/reads/query.ts";
import { instant } from "../../../src/support/brand.ts";
import { lower } from "../../support/lower-limits.ts";
import { Driver } from "../../support/store/driver.ts";
import { ConsulGateway } from "../../support/gateway/consul.ts";
import { refOf, recordOf, serviceOf, register } from "../../support/store/service-examples.ts";

function withInstances(count: number): Driver {
  const driver = new Driver();
  for (let at = 0; at < count; at += 1) {
    driver.one(register({ ref: refOf("many", `many-${at}`), record: recordOf({}), initial: {}, indexed: false }));
  }
  return driver;
}

it("[L11] a service that is too large for a lookup does not stop the listing of services", () => {
  const { store } = withInstances(40);
  onTestFinished(lower({ pageKeys: 2, lookupReadBytes: 3_000 }));
  const lookup = wholeService(serviceOf("many"));
  expect(answer(store, { type: "instances", lookup }, instant(0))).toMatchObject({ why: "too-many-keys" });
  const listed = answer(store, { type: "services", limit: 10, after: null, prefix: "" }, instant(0));
  expect(listed).toMatchObject({ services: [{ name: "many", instances: 40 }] });
});

it("the services of one answer for Prometheus are limited together", async () => {
  const consul = new ConsulGateway();
  const names = ["a", "b", "c"];
  for (const Name of names) await consul.put("/v1/agent/service/register", { Name, Address: "10.0.0.1", Port: 80 });
  const path = `/v1/sd/prometheus?${names.map((name) => `service=${name}`).join("&")}`;
  expect(await consul.get(path)).toHaveLength(3);
  onTestFinished(lower({ consulListingBytes: 100 }));
  expect(await consul.refused("GET", path)).toEqual([400, expect.stringContaining("more than 100 bytes")]);
});

it("[S33] a lookup has every instance of a service that has passed its limit, or is refused", () => {
  onTestFinished(lower({ instancesPerService: 3, lookupInstances: 5 }));
  const query = { type: "instances", lookup: wholeService(serviceOf("many")) } as const;
  expect(answer(withInstances(5).store, query, instant(0))).toHaveProperty("instances.length", 5);
  expect(answer(withInstances(6).store, query, instant(0))).toMatchObject({ why: "too-many-keys" });
});
