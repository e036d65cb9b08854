/** The views of instances that replicas and gateways keep between lookups. */
import { expect, it } from "vitest";
import { markOf } from "../../../src/services/migrations/0004-checks-of-all-machines.ts";
import { agentNode, nodeCheckKey } from "../../../src/services/keys.ts";
import type { InstanceView } from "../../../src/services/model.ts";
import { putInTxn, txn } from "../../../src/services/parts.ts";
import { encodeNodeCheck } from "../../../src/services/records.ts";
import { SEMANTICS } from "../../../src/store/shared/semantics.ts";
import { revision } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { decodeClientReply, encodeClientReply } from "../../../src/wire/client-codec.ts";
import { serviceResultCodecs } from "../../../src/wire/services-codec.ts";
import { put } from "../../support/store/driver.ts";
import { checks, refOf, Registry, view } from "../../support/store/service-examples.ts";
import { backUp, restore } from "../store/restore/driver.ts";

const resultOf = (instances: readonly InstanceView[]) =>
  ({ type: "instances", instances, nodes: [], more: false, index: revision(1), ranges: [] }) as const;

const replyOf = (instances: readonly InstanceView[]): string =>
  encodeClientReply({ type: "result", result: resultOf(instances), revision: revision(1), ageMs: 0 });

function atGateway(instances: readonly InstanceView[]): readonly InstanceView[] {
  const reply = decodeClientReply(replyOf(instances));
  if (!reply.ok || reply.body.type !== "result" || reply.body.result.type !== "instances")
    throw new Error("no instances");
  return reply.body.result.instances;
}

const lookUp = (registry: Registry): readonly InstanceView[] => atGateway(registry.find("web").instances);

function withPort(port: number): Registry {
  const registry = new Registry();
  registry.driver.semantics = SEMANTICS;
  registry.register(refOf("web", "a"), { port });
  return registry;
}

it("[S25] a replica keeps its views while other keys change", () => {
  const registry = withPort(1);
  const [before] = registry.find("web").instances;
  registry.do(put("other", "x"));
  expect(registry.find("web").instances[0]).toBe(before);
});

it("[S25] a gateway decodes only the instances that have changed", () => {
  const registry = withPort(1);
  registry.register(refOf("web", "b"), { port: 2 });
  const [before] = lookUp(registry);
  registry.register(refOf("web", "b"), { port: 3 });
  const [unchanged, changed] = lookUp(registry);
  expect(unchanged).toBe(before);
  expect(changed?.port).toBe(3);
});

it("[S25] a restore replaces an instance that has the same name and revisions", () => {
  const target = withPort(1);
  const [before] = lookUp(target);
  restore(target.driver, backUp(withPort(2).driver));
  expect(lookUp(target)).toEqual([{ ...before, port: 2 }]);
});

it("[S25] a migration that changes no key of the service still changes its views", () => {
  const registry = withPort(1);
  const { store } = registry.driver;
  const key = nodeCheckKey(agentNode, checks[4].check);
  const check = encodeNodeCheck({ definition: checks[4], state: { status: "critical", output: "" } });
  registry.do(txn([], [putInTxn(key, check, null)]));
  expect(lookUp(registry)).toMatchObject([{ status: "passing" }]);
  const upgraded = { registryFormat: { originalRevision: store.revision }, get: store.get.bind(store) };
  registry.do(markOf(upgraded, store.get(key) ?? expect.fail("no check")) ?? expect.fail("no mark"));
  expect(lookUp(registry)).toMatchObject([{ status: "critical" }]);
});

it("[S25] a replica and a gateway forget an encoding after many others", () => {
  const packed = (): unknown =>
    (serviceResultCodecs.instances.pack(resultOf([view])) as { instances: unknown[] }).instances[0];
  const [decoded] = atGateway([view]);
  const encoded = packed();
  expect(packed()).toBe(encoded);
  const tag = "x".repeat(50_000);
  for (let port = 0; port * tag.length <= 2 * limits.services.lookupBytes; port += 1)
    atGateway([{ ...view, port, tags: [tag] }]);
  expect(packed()).not.toBe(encoded);
  expect(atGateway([view])[0]).not.toBe(decoded);
});

it("[W1] a deeply nested instance is refused", () => {
  const nested = "[".repeat(50_000) + "]".repeat(50_000);
  expect(decodeClientReply(replyOf([]).replace('"instances":[]', `"instances":${nested}`)).ok).toBe(false);
});
