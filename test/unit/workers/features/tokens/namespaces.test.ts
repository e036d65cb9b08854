/** How a namespace gets into the list of namespaces. */
import { describe, expect, it } from "vitest";
import { systemKey, userKey } from "../../../../../src/store/shared/key-space.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import type { RequestContext } from "../../../../../workers/context.ts";
import { addNamespace, namespaceRecords, noteNamespace } from "../../../../../workers/features/tokens/namespaces.ts";
import { read } from "../../../../../workers/replica-client/reads.ts";
import { inNamespace } from "../../../../../workers/replica-client/system.ts";
import { OneStore } from "../../../../support/gateway/one-store.ts";
import { always, Deployment } from "./deployment.ts";

const key = userKey(utf8("a"));

/** A new gateway in front of the system namespace and one other store. @returns a function that reads from that store. */
function reader(synod: Deployment, store: OneStore): (namespace: string) => Promise<unknown> {
  const gateway = synod.gateway();
  const call: RequestContext["transport"]["call"] = async (port, to, ...rest) =>
    (to.namespace === "_system" ? gateway : store.context).transport.call(port, to, ...rest);
  const context = { ...gateway, transport: { call }, onInitialized: noteNamespace };
  return async (namespace) =>
    read(inNamespace(context, namespace), { type: "linearizable" }, { type: "get", key }, "entry");
}

function written(): OneStore {
  const store = new OneStore();
  store.do({ type: "put", key, value: utf8("1"), condition: always });
  return store;
}

describe("[Z18] a namespace", () => {
  it("that the list lacks is listed by a read, which does not wait for that and writes nothing to it", async () => {
    const [synod, store] = [new Deployment(), written()];
    const [get, began] = [reader(synod, store), synod.store.now];
    synod.delayMs = 500;
    await Promise.all([get("shop"), get("shop")]);
    expect(synod.store.now).toBe(began);
    await synod.store.quiet();
    await get("shop");
    expect([synod.calls, synod.keys, store.asked.map(({ type }) => type)]).toEqual([
      2,
      ["pshop"],
      ["read", "read", "read"],
    ]);
  });

  it("that is listed costs another gateway one local read", async () => {
    const synod = new Deployment();
    await addNamespace(synod.root, "shop");
    const { length } = synod.store.asked;
    await reader(synod, written())("shop");
    await synod.store.quiet();
    expect(synod.store.asked.slice(length)).toMatchObject([{ type: "read", consistency: { type: "local" } }]);
  });

  it("that a restore has removed from the list is listed again after 10 minutes", async () => {
    const synod = new Deployment();
    const get = reader(synod, written());
    const listAfter = async (ms: number): Promise<readonly string[]> => {
      synod.store.skip(ms);
      await get("shop");
      await synod.store.quiet();
      return synod.keys;
    };
    await listAfter(0);
    synod.store.do({ type: "delete", key: systemKey("namespace", "shop"), condition: always });
    expect([await listAfter(599_999), await listAfter(1)]).toEqual([[], ["pshop"]]);
  });

  it("is added once, also if the test kit resets the gateway's memory meanwhile", async () => {
    const synod = new Deployment();
    const [gateway, { memory: emptied }] = [synod.gateway(), synod.gateway()];
    const call: RequestContext["transport"]["call"] = async (...args) => {
      Object.assign(gateway.memory, { namespaces: emptied.namespaces });
      // An endless loop would hang this test instead of failing it.
      if (synod.calls > 5) emptied.namespaces.listed.set("shop", Infinity);
      return gateway.transport.call(...args);
    };
    noteNamespace(inNamespace({ ...gateway, transport: { call } }, "shop"));
    await synod.store.quiet();
    expect([synod.calls, synod.keys]).toEqual([2, ["pshop"]]);
  });

  it("that was never written, or belongs to synod doctor, is not listed", async () => {
    const synod = new Deployment();
    await reader(synod, new OneStore())("shop");
    await reader(synod, written())("synod-doctor-2");
    await synod.store.quiet();
    expect(synod.calls).toBe(0);
  });

  it("is listed after a short outage without another request", async () => {
    const synod = new Deployment();
    synod.majority = "fails";
    await reader(synod, written())("shop");
    await synod.store.pass(9000);
    synod.majority = "answers";
    await synod.store.quiet();
    expect(synod.keys).toEqual(["pshop"]);
  });

  it("is listed after a long outage by a request to any namespace", async () => {
    const synod = new Deployment();
    const get = reader(synod, written());
    await get("billing");
    await synod.store.quiet();
    synod.majority = "fails";
    await get("shop");
    await synod.store.quiet();
    synod.majority = "answers";
    const { calls } = synod;
    await get("shop");
    expect(synod.calls).toBe(calls);
    synod.store.skip(15_000);
    await get("billing");
    await synod.store.quiet();
    expect([...(await namespaceRecords(synod.root)).keys()]).toEqual(["billing", "shop"]);
  });
});
