/** What an event stream of services sends, and how much it and the replica read for that. */
import { expect, it, onTestFinished } from "vitest";
import { setMaintenance } from "../../../../../src/services/checks/states.ts";
import { deregister } from "../../../../../src/services/deregister.ts";
import { agentNode } from "../../../../../src/services/keys.ts";
import { findInstances, wholeService, type RegistryReads } from "../../../../../src/services/lookup.ts";
import type { CheckDefinition, InstanceRef, NodeName } from "../../../../../src/services/model.ts";
import { registerAll } from "../../../../../src/services/register.ts";
import { answer } from "../../../../../src/replica/reads/query.ts";
import type { Store } from "../../../../../src/store/store.ts";
import { instant } from "../../../../../src/support/brand.ts";
import { integerBetween, seededRandom } from "../../../../../src/support/random.ts";
import { Follower, type Scope } from "../../../../../workers/features/services/routes/service-follower.ts";
import { instanceToJson } from "../../../../../workers/features/services/routes/service-json.ts";
import { OneStore } from "../../../../support/gateway/one-store.ts";
import { lower } from "../../../../support/lower-limits.ts";
import { checks, nodeOf, recordOf, refOf, register, serviceOf } from "../../../../support/store/service-examples.ts";

const web = serviceOf("web");
const all: Scope = { type: "prefix", prefix: "" };
const one: Scope = { type: "service", service: web };

function add(gateway: OneStore, ref: InstanceRef, port = 1, own: readonly CheckDefinition[] = []): void {
  gateway.do(register({ ref, record: recordOf({ port, checks: own }), initial: {}, indexed: false }));
}

function setNodeCheck(gateway: OneStore, node: NodeName, status: "passing" | "critical"): void {
  gateway.do(registerAll({ node, checks: [{ definition: checks[4], state: { status, output: "" } }] }));
}

/** Reads a service without the replica's caches, which belong to the store object. */
function readAfresh(store: Store) {
  const reads: RegistryReads = {
    revision: store.revision,
    registryFormat: store.registryFormat,
    get: store.get.bind(store),
    list: store.list.bind(store),
    stretch: store.stretch.bind(store),
    count: store.count.bind(store),
    lease: store.lease.bind(store),
    leases: store.leases.bind(store),
    leaseKeys: store.leaseKeys.bind(store),
    lastChange: store.lastChange.bind(store),
    events: store.events.bind(store),
  };
  return findInstances(reads, wholeService(web));
}

it("[S34] many services take as many calls as a few, at the start and after a change of all", async () => {
  async function callsFor(services: number): Promise<readonly number[]> {
    const gateway = new OneStore();
    const registerAt = (port: number): void => {
      for (let at = 0; at < services; at += 1) add(gateway, refOf(`s${at}`, `i${at}`), port);
    };
    const follower = new Follower(gateway.context, all);
    registerAt(1);
    expect(await follower.begin()).toHaveLength(services + 1);
    const atStart = gateway.asked.length;
    registerAt(2);
    expect(await follower.next()).toHaveLength(services + 1);
    return [atStart, gateway.asked.length];
  }
  expect(await callsFor(60)).toEqual(await callsFor(2));
});

it("[S34] reads that do not fit into a reply are sent again, and services may have several pages", async () => {
  onTestFinished(lower({ instancesPerLookup: 2 }));
  const gateway = new OneStore();
  for (let at = 0; at < 30; at += 1) add(gateway, refOf(`s${at % 10}`, `i${at}`));
  let parts = 0;
  gateway.before = (request) => {
    parts = request.type === "batch" ? 0 : parts + 1;
    return gateway.asked.at(-1)?.type === "batch" && parts > 3 ? "refused" : "answered";
  };
  const states = (await new Follower(gateway.context, all).begin()).slice(0, -1);
  expect(states).toMatchObject(
    Array.from({ length: 10 }, (_, at) => ({ data: { service: `s${at}`, instances: [{}, {}, {}] } })),
  );
});

it.each([
  ["one node", (): NodeName => agentNode],
  ["many nodes", (at: number): NodeName => nodeOf(`n${at}`)],
])("[S25] [S34] a change costs the same in a large service as in a small one, on %s", async (_, nodeAt) => {
  onTestFinished(lower({ rememberedRangeKeys: 16 }));
  async function workFor(instances: number): Promise<object> {
    const gateway = new OneStore();
    const { store } = gateway.driver;
    const lookUp = () => answer(store, { type: "instances", lookup: wholeService(web) }, instant(0));
    for (let at = 0; at < instances; at += 1) add(gateway, refOf("web", `i${at}`, nodeAt(at)));
    const follower = new Follower(gateway.context, one);
    await follower.begin();

    const [before, examined] = [lookUp(), store.examined];
    add(gateway, refOf("web", "i3", nodeAt(3)), 2);
    const after = lookUp();
    expect(await follower.next()).toMatchObject([{ event: "changed", data: { instance: "i3", port: 2 } }, {}]);
    if (before.type !== "instances" || after.type !== "instances") throw new Error("no instances");
    const decoded = after.instances.filter((view) => !before.instances.includes(view)).length;
    return { decoded, examined: store.examined - examined, read: gateway.asked.at(-1) };
  }
  const work = await workFor(25);
  expect(work).toMatchObject({ decoded: 1, read: { query: { type: "instance" } } });
  expect(await workFor(100)).toMatchObject({ ...work, read: { query: { type: "instance" } } });
});

it.each([
  ["one service on few nodes", one, 3],
  ["one service on many nodes", one, 30],
  ["all services", all, 4],
  ["a prefix", { type: "prefix", prefix: "w" } as const, 6],
])("[S25] [S34] after random changes of %s, lookups and the stream equal a new read", async (_, scope, nodes) => {
  onTestFinished(lower({ rememberedRangeKeys: 4 }));
  const gateway = new OneStore();
  const { store } = gateway.driver;
  const random = seededRandom(nodes);
  const below = (end: number): number => integerBetween(random, 0, end - 1);
  const refAt = (at: number, service = "web") => refOf(service, `i${at}`, nodeOf(`n${at % nodes}`));
  for (let at = 0; at < 30; at += 1) add(gateway, refAt(at));

  const change = (mayAlias: boolean): unknown => {
    const [ref, target] = [refAt(below(36), below(8) === 0 ? "db" : "web"), refAt(below(36))];
    const alias = { ...checks[3], node: target.node, instance: target.instance };
    const kind = below(6);
    if (kind === 0) return gateway.do(deregister(ref, []));
    if (kind === 1) return gateway.do(setMaintenance(ref, below(2) === 0 ? null : "m"));
    if (kind === 2) return setNodeCheck(gateway, ref.node, below(2) === 0 ? "passing" : "critical");
    return add(gateway, ref, 1 + below(3), kind === 3 && mayAlias ? [alias] : []);
  };

  const follower = new Follower(gateway.context, scope);
  const known = new Map<string, object>();
  type Named = { readonly instance: string; readonly service?: string; readonly revision?: number };
  const [state] = await follower.begin();
  for (const json of (state?.data as { instances: Named[] } | undefined)?.instances ?? [])
    known.set(json.instance, json);

  for (let step = 0; step < 40; step += 1) {
    for (let changes = below(3); changes > 0; changes -= 1) change(step >= 25);
    // This change makes sure that the stream has something to report.
    add(gateway, refAt(40), 10 + step);
    for (const { event, data } of await follower.next()) {
      const { service, revision: _revision, ...json } = data as Named;
      if (service !== "web") continue;
      if (event === "deregistered") known.delete(json.instance);
      else known.set(json.instance, json);
    }

    const fresh = readAfresh(store);
    const cached = answer(store, { type: "instances", lookup: wholeService(web) }, instant(0));
    expect(cached).toEqual({ type: "instances", ...fresh });
    // A registration that changes nothing else raises `modRevision`, and has no event.
    const expected = fresh.instances.map((view) => [view.instance, comparable(instanceToJson(view))] as const);
    expect(new Map([...known].map(([name, json]) => [name, comparable(json)]))).toEqual(new Map(expected));
  }
});

const comparable = (json: object): string =>
  JSON.stringify(json, (name, value: unknown) => (name === "modRevision" ? undefined : value));
