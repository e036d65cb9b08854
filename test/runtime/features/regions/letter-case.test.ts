/** Each request that names a region accepts it in any letter case. */
import { expect, it } from "vitest";
import { freshNamespace, get, jsonIn, postJson, putJson } from "../../api.ts";

const instance = { address: "127.0.0.1", port: 8080, ttl: 600 };

it("registrations store the region in lower case, and lookups find it", async () => {
  const ns = freshNamespace();
  const consul = { Name: "web", ID: "c", Address: "127.0.0.1", Port: 80, Locality: { Region: "OC" } };
  await putJson(`${ns}/services/web/a`, { ...instance, region: "WEUR" });
  await postJson(`${ns}/services`, { register: [{ ...instance, service: "web", instance: "b", region: "Enam" }] });
  await putJson(`${ns}/v1/agent/service/register`, consul);

  const regionsFor = async (query: string): Promise<readonly string[]> => {
    const { instances } = await jsonIn(await get(`${ns}/services/web?${query}`));
    return (instances as readonly { readonly region: string }[]).map(({ region }) => region);
  };
  expect(await regionsFor("near=WEUR")).toEqual(["weur", "enam", "oc"]);
  expect(await regionsFor("order=name&region=Oc&region=ENAM")).toEqual(["enam", "oc"]);
  expect(await regionsFor("near=afr&failover=SAM,Oc")).toEqual(["oc"]);
});

it("the operator's requests accept it", async () => {
  const ns = freshNamespace();
  await putJson(`${ns}/services/web/a`, instance);

  expect((await get(`${ns}/backup?replica=WEUR`)).status).toBe(200);
  expect((await postJson("/doctor/reload", { region: "ENAM" })).status).toBe(200);

  const change = await postJson(`${ns}/regions`, { regions: ["weur", "enam", "WEUR"], epoch: 0 });
  expect(await jsonIn(change)).toMatchObject({ detail: expect.stringContaining("weur is named twice") as unknown });
});
