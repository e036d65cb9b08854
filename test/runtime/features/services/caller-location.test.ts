/** Lookups from callers that are far from Synod's regions, through each API. */
import { createExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { beforeAll, describe, expect, it } from "vitest";
import type { LookupJson } from "../../../../src/client/json-types.ts";
import type { Bindings } from "../../../../workers/bindings.ts";
import gateway from "../../../../workers/gateway.ts";
import { recordRegions, replicasOf } from "../../../../workers/replica-client/current-regions.ts";
import { freshNamespace, postJson, putJson } from "../../api.ts";
import { contextWith } from "../../contexts.ts";

const ns = freshNamespace();
/** Each instance has the name of its region, and its position in this list as its port, from 1 on. */
const regions = ["eeur", "oc", "weur", "wnam"];
const sydney = { latitude: "-33.9", longitude: "151.2" };

beforeAll(async () => {
  const register = regions.map((region, at) => ({
    service: "web",
    instance: region,
    region,
    address: "127.0.0.1",
    port: at + 1,
    ttl: 600,
  }));
  expect((await postJson(`${ns}/services`, { register })).status).toBe(200);
});

async function ask<Json>(cf: Readonly<Record<string, string>>, path: string): Promise<Json> {
  const request = new Request(`http://synod.test${ns}${path}`, { cf });
  const response = await gateway.fetch(request, env as unknown as Bindings, createExecutionContext());
  expect(response.status).toBe(200);
  return response.json<Json>();
}

const found = async (cf: Readonly<Record<string, string>>, query = ""): Promise<readonly string[]> =>
  (await ask<LookupJson>(cf, `/services/web${query}`)).instances.map(({ region }) => region);

const foundByConsul = async (cf: Readonly<Record<string, string>>, near: string): Promise<readonly string[]> =>
  (await ask<{ ServiceID: string }[]>(cf, `/v1/catalog/service/web?near=${near}`)).map((one) => one.ServiceID);

describe.each<[string, Record<string, string>, string[]]>([
  ["Sydney", sydney, ["oc", "wnam", "eeur", "weur"]],
  ["Warsaw", { latitude: "52.2", longitude: "21" }, ["eeur", "weur", "wnam", "oc"]],
  ["Oceania", { continent: "OC" }, ["oc", "wnam", "eeur", "weur"]],
  ["an unknown place", {}, ["wnam", "weur", "eeur", "oc"]],
])("a caller in %s", (_, cf, expected) => {
  it("gets the nearest instance first", async () => {
    expect(await found(cf)).toEqual(expected);
  });

  it("gets that order from Consul's API", async () => {
    expect(await foundByConsul(cf, "_agent")).toEqual(expected);
  });

  it("gets that order from DNS, with rising priorities", async () => {
    // DNS reads locally, so a linearizable lookup first brings the nearest replica up to date.
    await found(cf);
    const { Answer } = await ask<{ Answer: { data: string }[] }>(cf, "/dns-query?name=web.service.synod&type=SRV");
    const records = Answer.map(({ data }) => data.split(" ").map(Number));
    expect(records.map(([, , port = 0]) => regions[port - 1])).toEqual(expected);
    const priorities = records.map(([priority = 0]) => priority);
    expect(priorities).toEqual([...new Set(priorities)].toSorted((a, b) => a - b));
    expect(priorities[0]).toBe(1);
  });
});

it("near wins over the caller's location, and failover begins in Synod's nearest region", async () => {
  expect(await found(sydney, "?near=weur")).toEqual(["weur", "eeur", "wnam", "oc"]);
  expect(await found(sydney, "?failover=oc")).toEqual(["wnam"]);
});

it("the distance from a node of Consul also orders the regions without Synod", async () => {
  const node = { Node: "paris", Address: "127.0.0.1", Service: { Service: "db", Locality: { Region: "weur" } } };
  expect((await putJson(`${ns}/v1/catalog/register`, node)).status).toBe(200);
  expect(await foundByConsul(sydney, "paris")).toEqual(["weur", "eeur", "wnam", "oc"]);
});

it("the replicas of a moved namespace are asked in the order of their distance to the caller", () => {
  const context = { ...contextWith((real) => real), origin: () => sydney };
  recordRegions(context, "1:weur,wnam,oc");
  const order = replicasOf(context);
  expect(order).toEqual(["oc", "wnam", "weur"]);
  // `chooseReplica` takes another object for a further move.
  expect(replicasOf({ ...context })).toBe(order);
});
