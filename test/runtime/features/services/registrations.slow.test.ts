/** One request to the registry is one command: it is applied as a whole, or not at all. */
import { describe, expect, it } from "vitest";
import { expectProblem, freshNamespace, get, jsonIn, put, putJson, until } from "../../api.ts";

const instance = { address: "10.0.0.1", port: 8080 };
const beat = { kind: "ttl", id: "beat", ttl: 1, status: "passing" };
const hand = { kind: "plain", id: "by-hand", status: "passing" };
const under = (key: string) => ({ "idempotency-key": key });

const passing = async (ns: string): Promise<number> => {
  const { instances } = await jsonIn(await get(`${ns}/services/web?health=passing`));
  return (instances as readonly unknown[]).length;
};

/** The revision that all replicas have reached at least. */
async function revisionOf(ns: string): Promise<number> {
  const { revision } = await jsonIn(await get(`${ns}/services/web`));
  return Number(revision);
}

describe("a registration with checks", () => {
  it("[U2] makes one revision", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/first`, "1");
    const before = await revisionOf(ns);
    const answer = await putJson(`${ns}/services/web/i1`, { ...instance, checks: [beat, hand] });
    expect(answer.headers.get("synod-revision")).toBe(String(before + 1));
    expect([await revisionOf(ns), await passing(ns)]).toEqual([before + 1, 1]);
  });

  it("[X1] under a key takes none of the keys that begin like it", async () => {
    const ns = freshNamespace();
    const body = { ...instance, checks: [{ ...beat, ttl: 60 }, hand] };
    expect((await putJson(`${ns}/services/web/i1`, body, under("hb"))).status).toBe(201);
    for (const key of ["hb/1", "hb/2"]) {
      const again = await putJson(`${ns}/services/web/i1`, body, under(key));
      expect([again.status, await jsonIn(again)]).toMatchObject([200, { renewed: true }]);
    }
    for (const key of ["hb/3", "hb/4"]) expect((await put(`${ns}/kv/${key}`, "1", under(key))).status).toBe(201);
  });

  it("[X3] changes nothing when it comes late and is rejected", async () => {
    const ns = freshNamespace();
    const order = { "synod-session": "s", "synod-sequence": "1" };
    const body = { ...instance, checks: [beat] };
    expect((await putJson(`${ns}/services/web/i1`, body, order)).status).toBe(201);
    await until("the check is critical", async () => ((await passing(ns)) === 0 ? true : null));
    const before = await revisionOf(ns);
    await expectProblem(await putJson(`${ns}/services/web/i1`, body, order), 409, "out-of-order", "not-applied");
    expect([await passing(ns), await revisionOf(ns)]).toEqual([0, before]);
  });
});

describe("a registration at Consul's catalogue", () => {
  const service = { Service: "web", ID: "web-1", Port: 80 };
  const check = (CheckID: string, ServiceID = "") => ({ CheckID, Name: CheckID, Status: "passing", ServiceID });

  it("[U2] makes one revision of node, service and checks", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/first`, "1");
    const before = await revisionOf(ns);
    const body = { Node: "n1", Address: "10.0.0.1", Service: service, Checks: [check("disk"), check("up", "web-1")] };
    expect((await putJson(`${ns}/v1/catalog/register`, body)).status).toBe(200);
    expect(await revisionOf(ns)).toBe(before + 1);
    const all = { ...body, Checks: [{ ...check("up", "web-1"), Status: "critical" }, check("other", "web-1")] };
    expect((await putJson(`${ns}/v1/catalog/register`, all)).status).toBe(200);
    expect([await revisionOf(ns), await passing(ns)]).toEqual([before + 2, 0]);
  });

  it("[U2] is removed with its node in one revision", async () => {
    const ns = freshNamespace();
    for (const ID of ["web-1", "web-2"]) {
      await putJson(`${ns}/v1/catalog/register`, { Node: "n1", Address: "10.0.0.1", Service: { ...service, ID } });
    }
    const before = await revisionOf(ns);
    expect((await putJson(`${ns}/v1/catalog/deregister`, { Node: "n1" })).status).toBe(200);
    expect([await revisionOf(ns), await passing(ns)]).toEqual([before + 1, 0]);
  });
});
