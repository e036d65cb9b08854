/** The cache of lookups, after random changes of the registry. */
import { expect, test } from "vitest";
import { agentNode } from "../../../src/services/keys.ts";
import { wholeService, findInstances, type RegistryReads } from "../../../src/services/lookup.ts";
import { setMaintenance, setState } from "../../../src/services/checks/states.ts";
import { deregister } from "../../../src/services/deregister.ts";
import * as operations from "../../../src/services/register.ts";
import type { CheckDefinition } from "../../../src/services/model.ts";
import { integerBetween, seededRandom } from "../../../src/support/random.ts";
import { Registry, nodeOf, refOf, recordOf, serviceOf } from "../../support/store/service-examples.ts";
import { ttl, alias, plain, say } from "./lookup-fixture.ts";

test("cached results equal fresh reads", () => {
  const registry = new Registry();
  const { driver } = registry;
  const random = seededRandom(7);
  const pick = <T>(all: readonly [T, ...T[]]): T => all[integerBetween(random, 0, all.length - 1)] ?? all[0];
  const nodes = [agentNode, nodeOf("n1"), nodeOf("n2")] as const;
  let differences = 0;
  for (let step = 0; step < 400; step += 1) {
    const of = refOf(pick(["web", "db"]), pick(["a", "b", "db-1"]), pick(nodes));
    const check = pick<CheckDefinition>([
      ttl,
      plain,
      { ...alias, node: pick(nodes) },
      { ...alias, node: pick(nodes), instance: null },
    ]);
    const status = pick(["passing", "warning", "critical"] as const);
    const before = JSON.stringify(registry.find("web"));
    switch (integerBetween(random, 0, 7)) {
      case 0:
      case 1:
        registry.register(of, { checks: [check], ttlMs: pick([null, 10_000]) });
        break;
      case 2:
        registry.do(deregister(of, []));
        break;
      case 3:
        registry.do(setState({ ...of, ...recordOf({ checks: [check] }) }, check, say(status)));
        break;
      case 4:
        registry.do(setMaintenance(of, pick([null, "m"])));
        break;
      case 5:
        registry.do(
          operations.registerAll({
            node: of.node,
            checks: [{ definition: pick<CheckDefinition>([ttl, plain]), state: say(status) }],
          }),
        );
        break;
      case 6:
        registry.do(
          operations.registerAll({
            node: of.node,
            record: { name: of.node, id: "", address: "a", taggedAddresses: {}, meta: {} },
          }),
        );
        break;
      default:
        registry.pass(integerBetween(random, 0, 4_000));
    }
    for (const service of ["web", "db"]) {
      const { store } = driver;
      // A different reader object has an empty cache.
      const afresh: RegistryReads = {
        revision: store.revision,
        registryFormat: store.registryFormat,
        get: (key) => store.get(key),
        list: (listing) => store.list(listing),
        stretch: (range, atMost) => store.stretch(range, atMost),
        count: (prefix, atMost) => store.count(prefix, atMost),
        lease: (id) => store.lease(id),
        leases: (after, limit) => store.leases(after, limit),
        leaseKeys: (id, limit) => store.leaseKeys(id, limit),
        lastChange: (range) => store.lastChange(range),
        events: (query, bounds) => store.events(query, bounds),
      };
      expect(registry.find(service)).toEqual(findInstances(afresh, wholeService(serviceOf(service))));
    }
    if (JSON.stringify(registry.find("web")) !== before) differences += 1;
  }
  expect(differences).toBeGreaterThan(50);
});
