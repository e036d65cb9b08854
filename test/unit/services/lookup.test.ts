/** Tests lookups in the registry, and their cache. */
import { describe, expect, test } from "vitest";
import { agentNode, allServices, instanceLease } from "../../../src/services/keys.ts";
import { findChecks, findInstance, findNodes, findServices } from "../../../src/services/lookup.ts";
import { setState } from "../../../src/services/checks/states.ts";
import { deregister } from "../../../src/services/deregister.ts";
import * as operations from "../../../src/services/register.ts";
import { decodeInstance } from "../../../src/services/records.ts";
import type { CheckDefinition, CheckStatus } from "../../../src/services/model.ts";
import { limits } from "../../../src/support/limits.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import type { ByteString } from "../../../src/support/brand.ts";
import { put } from "../../support/store/driver.ts";
import { Registry, nodeOf, refOf, recordOf, register, serviceOf } from "../../support/store/service-examples.ts";
import { ttl, http, alias, plain, say } from "./lookup-fixture.ts";

const web1 = refOf("web", "web-1");
/** Sets a check's state as the routes do, based on the current registration. */
function set(registry: Registry, of: typeof web1, check: CheckDefinition, status: CheckStatus, output = "") {
  const { instance } = findInstance(registry.driver.store, of.node, of.instance);
  if (instance === null) throw new Error("not registered");
  return registry.do(setState({ ...of, ...instance }, check, say(status, output)));
}

describe("lookups", () => {
  test("a service's index ignores changes of other services", () => {
    const registry = new Registry();
    registry.register(web1);
    registry.register(refOf("web-2", "x"));
    registry.register(refOf("we", "y"));
    const { index } = registry.find("web");
    registry.register(refOf("web-2", "x"), { port: 1 });
    registry.do(deregister(refOf("we", "y"), []), put("web", "a client's key of the same name"));
    expect(registry.find("web").index).toBe(index);
    registry.do(deregister(web1, []));
    expect(registry.find("web")).toMatchObject({ index: registry.driver.store.revision, instances: [] });
    expect(registry.find("none").index).toBe(1);
  });

  test("[S4] a service with only a leftover check is not listed and does not cause another page", () => {
    const registry = new Registry();
    registry.register(refOf("a", "x"), { ttlMs: null });
    registry.register(refOf("b", "y"), { ttlMs: 2_000, checks: [ttl] }, { initial: { beat: say("passing") } });
    expect(findServices(registry.driver.store, 1, null)).toMatchObject({ services: [{ name: "a" }], more: true });
    // Format 1 keeps the states of ttl checks until their own time ends.
    registry.do({ type: "revoke", lease: instanceLease(refOf("b", "y")) });
    expect(registry.find("b").instances).toEqual([]);
    expect(registry.driver.store.count("sb\0" as ByteString, 10)).toBe(1);
    expect(findServices(registry.driver.store, 1, null)).toMatchObject({ services: [{ name: "a" }], more: false });
  });

  test("[S5] an alias with a missing target depends on all services, because the target may appear in any", () => {
    const registry = new Registry();
    registry.register(web1, { checks: [alias] });
    const before = registry.find("web");
    registry.register(refOf("db", "db-1"));
    const after = registry.find("web");
    expect([before, after].map(({ instances }) => instances[0]?.status)).toEqual(["critical", "passing"]);
    expect(after.index).toBe(registry.driver.store.revision);
    expect(before.ranges).toContainEqual(allServices);
    expect(after.ranges).not.toContainEqual(allServices);
  });

  test("an index covers the nodes of the service's instances, and no others", () => {
    const registry = new Registry();
    const [afar, check] = [nodeOf("afar"), { definition: plain, state: say("passing") }];
    registry.register(refOf("web", "web-1", afar));
    const index = () => registry.find("web").index;
    const before = index();
    registry.do(operations.registerAll({ node: agentNode, checks: [check] }));
    expect(index()).toBe(before);
    registry.do(operations.registerAll({ node: afar, checks: [check] }));
    expect(index()).toBe(registry.driver.store.revision);
    // A new instance changes the service, and makes the result depend on its node.
    registry.register(refOf("web", "web-2"));
    registry.do(operations.registerAll({ node: agentNode, checks: [{ ...check, state: say("critical", "again") }] }));
    expect(index()).toBe(registry.driver.store.revision);
    expect(registry.find("none").ranges).toHaveLength(1);
  });

  test("list services with their counts and tags, in pages, by prefix", () => {
    const registry = new Registry();
    for (const [service, instance, tags] of [
      ["web", "b", ["z", "a"]],
      ["web", "a", ["a"]],
      ["web-2", "c", []],
      ["api", "d", []],
      ["we", "e", []],
    ] as const) {
      registry.register(
        refOf(service, instance),
        { tags, checks: [plain] },
        { initial: { "by-hand": say("passing") } },
      );
    }
    const { store } = registry.driver;
    expect(findServices(store, 10, null)).toMatchObject({
      services: [
        { name: "api", instances: 1, tags: [] },
        { name: "we", instances: 1, tags: [] },
        { name: "web", instances: 2, tags: ["a", "z"] },
        { name: "web-2", instances: 1, tags: [] },
      ],
      more: false,
    });
    const names = (limit: number, after: string | null, prefix?: string) =>
      findServices(store, limit, after === null ? null : serviceOf(after), prefix).services.map(({ name }) => name);
    expect(names(2, null)).toEqual(["api", "we"]);
    expect(names(2, "we")).toEqual(["web", "web-2"]);
    expect(names(9, null, "web")).toEqual(["web", "web-2"]);
    expect(names(9, "api", "web")).toEqual(["web", "web-2"]);
    expect(names(9, "web", "web")).toEqual(["web-2"]);
    expect(findServices(new Registry().driver.store, 2, null)).toMatchObject({ services: [], more: false, index: 1 });
  });

  test("list checks, by status, region and kind, in pages", () => {
    const registry = new Registry();
    const { store } = registry.driver;
    const wanted = { status: null, region: null, activeOnly: false, limit: 10, after: null };
    for (const [index, region] of ["oc", "weur", "oc"].entries()) {
      registry.register(refOf(`s${index}`, `i${index}`), { region, checks: [http, plain] });
    }
    registry.do(operations.registerAll({ node: agentNode, checks: [{ definition: plain, state: say("warning") }] }));
    set(registry, refOf("s1", "i1"), plain, "passing");
    const all = findChecks(store, wanted);
    expect([all.checks.length, all.next]).toEqual([7, null]);
    const found = (parts: Partial<typeof wanted> | object) =>
      findChecks(store, { ...wanted, ...parts }).checks.map(
        (one) => `${one.instance ?? "-"}/${one.view.definition.check}`,
      );
    expect(found({ status: "passing" })).toEqual(["i1/by-hand"]);
    expect(found({ status: "warning" })).toEqual(["-/by-hand"]);
    expect(found({ activeOnly: true, region: "oc" })).toEqual(["i0/front", "i2/front"]);
    const pages: string[] = [];
    let after: ByteString | null = null;
    do {
      const page: ReturnType<typeof findChecks> = findChecks(store, { ...wanted, limit: 1, after });
      pages.push(...page.checks.map((one) => `${one.instance ?? "-"}/${one.view.definition.check}`));
      after = page.next;
    } while (after !== null);
    expect(pages).toEqual(all.checks.map((one) => `${one.instance ?? "-"}/${one.view.definition.check}`));
  });

  test("skip keys that do not belong to the registry", () => {
    const registry = new Registry();
    registry.register(web1);
    const value = utf8("not a record");
    for (const key of ["sodd", "sweb\0d", "sweb\0insynod\0x", "sweb\0csynod\0web-1\0c", "s!nx"] as ByteString[]) {
      registry.do({ type: "put", key, value, condition: { type: "always" } });
    }
    expect(decodeInstance(value)).toBeNull();
    expect(registry.names("web")).toEqual(["web-1"]);
    expect(findServices(registry.driver.store, 10, null).services.map(({ name }) => name)).toEqual(["web"]);
    expect(findNodes(registry.driver.store, 10, null).nodes).toHaveLength(1);
  });

  test("answer a bounded number of instances, and go on after the last", () => {
    const registry = new Registry();
    const names = Array.from({ length: limits.services.instancesPerLookup + 5 }, (_, n) => String(n).padStart(5, "0"));
    for (let from = 0; from < names.length; from += 500) {
      const some = names.slice(from, from + 500);
      registry.do(
        ...some.flatMap((name) =>
          register({ ref: refOf("web", name), record: recordOf(), initial: {}, indexed: false }),
        ),
      );
    }
    const first = registry.find("web");
    expect([first.instances.length, first.more]).toEqual([limits.services.instancesPerLookup, true]);
    const rest = registry.find("web", { after: first.instances.at(-1) ?? null });
    expect([rest.instances.length, rest.more]).toEqual([5, false]);
    expect(findServices(registry.driver.store, 1, null).services).toMatchObject([
      { instances: limits.services.instancesPerLookup },
    ]);
  });

  test("a result that depends on very many nodes depends on all nodes", () => {
    const registry = new Registry();
    for (let i = 0; i < 40; i += 1) registry.register(refOf("web", `i${i}`, nodeOf(`n${i}`)));
    expect(registry.find("web").ranges.length).toBe(4);
  });
});
