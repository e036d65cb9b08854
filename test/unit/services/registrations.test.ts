/** S8: results of checks belong to one registration of an instance, and to one kind of check. */
import { describe, expect, test } from "vitest";
import type { Basis } from "../../../src/services/instance-parts.ts";
import { checkLease, stateKey, statesRange } from "../../../src/services/keys.ts";
import { findCheck, findInstance, findServices } from "../../../src/services/lookup.ts";
import type { CheckDefinition, CheckStatus } from "../../../src/services/model.ts";
import { setMaintenance, setState } from "../../../src/services/checks/states.ts";
import { deregister } from "../../../src/services/deregister.ts";
import { Registry, checkOf, checks, recordOf, refOf, register } from "../../support/store/service-examples.ts";

const [ttl, http, , , plain] = checks;
const web1 = refOf("web", "web-1");
const same = checkOf("same");
const long = { ...ttl, ttlMs: 600_000 };

function set(registry: Registry, check: CheckDefinition, status: CheckStatus) {
  const { instance } = findInstance(registry.driver.store, web1.node, web1.instance);
  if (instance === null) throw new Error("not registered");
  return registry.do(setState({ ...web1, ...instance }, check, { status, output: "" }));
}

/** The checks of web-1 that have a stored result. */
function storedResults({ driver: { store } }: Registry): readonly string[] {
  const prefix = statesRange(web1).key;
  const page = store.list({ prefix, limit: 100, maxBytes: Infinity });
  if (page.type !== "page") throw new Error(page.type);
  return page.entries.map(({ key }) => key.slice(prefix.length));
}

describe("results of checks", () => {
  test("[S8] the same registration again does not revive a ttl check that has expired", () => {
    const registry = new Registry();
    const initial = { [ttl.check]: { status: "passing", output: "" } } as const;
    registry.register(web1, { ttlMs: null, checks: [ttl] }, { initial });
    registry.do({ type: "revoke", lease: checkLease(web1, ttl.check) });
    registry.register(web1, { ttlMs: null, checks: [ttl] }, { initial });
    expect(registry.statuses("web")).toEqual({ "web-1": "critical" });
  });

  test.each([
    ["plain", { ...plain, check: same }],
    ["http", { ...http, check: same }],
  ])("[S8] of kind %s do not count for a ttl check with the same name", (_, before) => {
    const registry = new Registry();
    const after = { ...ttl, check: same };
    registry.register(web1, { ttlMs: null, checks: [before] });
    set(registry, before, "passing");
    registry.register(web1, { ttlMs: null, checks: [after] });
    expect(registry.statuses("web")).toEqual({ "web-1": "critical" });
    set(registry, after, "passing");
    expect(registry.statuses("web")).toEqual({ "web-1": "passing" });
    registry.pass(6_000);
    expect(registry.statuses("web")).toEqual({ "web-1": "critical" });
    // And the other way round.
    set(registry, after, "passing");
    registry.register(web1, { ttlMs: null, checks: [before] });
    expect(registry.statuses("web")).toEqual({ "web-1": "critical" });
  });

  test("[S8] of another kind do not count if a registration has left them, as in format 1", () => {
    const registry = new Registry();
    const before = { ...plain, check: same };
    registry.register(web1, { ttlMs: null, checks: [before] });
    set(registry, before, "passing");
    const record = recordOf({ ttlMs: null, checks: [{ ...ttl, check: same }] });
    const command = registry.commandOf({ ref: web1, record, initial: {}, indexed: true });
    // The first part writes the record, and resets no result.
    registry.do({
      type: "atomic",
      required: command.type === "atomic" ? command.required.slice(0, 1) : [],
      optional: [],
    });
    expect(storedResults(registry)).toEqual(["same"]);
    expect(registry.statuses("web")).toEqual({ "web-1": "critical" });
  });

  test("[S8] are only reset if a ttl check gets both another address and another ttl", () => {
    const registry = new Registry();
    const { store } = registry.driver;
    registry.register(web1, { checks: [ttl] });
    set(registry, ttl, "passing");

    const record = recordOf({ address: "10.0.0.9", checks: [long] });
    const initial = { [ttl.check]: { status: "warning", output: "" } } as const;
    // Only a lenient command could show both parts. In a strict one, the reset replaces any other write of the state.
    const basis: Basis = { stored: (key) => store.get(key), isStrict: false };
    const command = register({ ref: web1, record, initial, indexed: false }, basis);
    expect(command).toMatchObject({ optional: [], fallbacks: [{ part: { key: stateKey(web1, ttl.check) } }] });

    registry.do(command);
    expect(registry.statuses("web")).toEqual({ "web-1": "warning" });
    expect(store.lease(checkLease(web1, ttl.check))?.ttlMs).toBe(long.ttlMs);
  });

  test("[S8] do not count for the next registration after the instance was gone", () => {
    const registry = new Registry();
    registry.register(web1, { checks: [long] });
    set(registry, long, "passing");
    registry.pass(11_000);
    expect([registry.names("web"), storedResults(registry)]).toEqual([[], []]);
    registry.register(web1, { checks: [long] });
    expect(registry.statuses("web")).toEqual({ "web-1": "critical" });
    set(registry, long, "passing");
    expect(registry.statuses("web")).toEqual({ "web-1": "passing" });
  });

  test("[S8] are deleted by a registration that does not list their checks", () => {
    const registry = new Registry();
    const { store } = registry.driver;
    const checkAt = (at: number) => ({ ...plain, check: checkOf(`check-${at}`) });
    registry.register(web1, { checks: [checkAt(0)] });
    registry.do(setMaintenance(web1, "disk"));
    for (let at = 0; at < 70; at += 1) {
      registry.register(
        web1,
        { checks: [checkAt(at)] },
        { initial: { [`check-${at}`]: { status: "passing", output: "" } } },
      );
    }
    expect(findInstance(store, web1.node, web1.instance).instance).toMatchObject({
      states: [{ status: "passing" }, { output: "disk" }],
    });
    expect(storedResults(registry)).toEqual(["_service_maintenance:web-1", "check-69"]);
    registry.register(web1, { checks: [checkAt(0), checkAt(69)] });
    registry.do(setMaintenance(web1, null));
    expect(registry.find("web").instances[0]?.states).toMatchObject([{ status: "critical" }, { status: "passing" }]);
  });

  test("[S8] maintenance stays while its instance is gone, until a client ends it", () => {
    const registry = new Registry();
    registry.register(web1, { ttlMs: 5_000 });
    registry.do(setMaintenance(web1, "new disk"));
    registry.pass(60_000);
    expect([registry.names("web"), findServices(registry.driver.store, 10, null).services]).toEqual([[], []]);
    registry.register(web1, { ttlMs: 5_000 });
    expect(registry.find("web").instances).toMatchObject([{ status: "critical", states: [{ output: "new disk" }] }]);
    registry.pass(60_000);
    registry.do(setMaintenance(web1, null));
    registry.register(web1, { ttlMs: 5_000 });
    expect(registry.statuses("web")).toEqual({ "web-1": "passing" });
  });

  test("[S8] maintenance ends when a client removes the instance", () => {
    const registry = new Registry();
    registry.register(web1);
    registry.do(setMaintenance(web1, "new disk"), deregister(web1, []));
    registry.register(web1);
    expect(registry.statuses("web")).toEqual({ "web-1": "passing" });
  });

  test("an instance is found by name, however many checks other versions left there", () => {
    const registry = new Registry();
    for (let at = 0; at < 70; at += 1) {
      const one = { ...plain, check: checkOf(`check-${at}`) };
      const initial = { [one.check]: { status: "passing", output: "" } as const };
      registry.register(web1, { checks: [one] }, { initial, indexed: true });
    }
    const { store } = registry.driver;
    expect(findInstance(store, web1.node, web1.instance).instance).toMatchObject({ status: "passing" });
    expect(findCheck(store, web1.node, checkOf("check-69")).instance).toMatchObject(web1);
  });
});

test("[S35] even a lenient command with ifOwn does not replace a successor that came after its read", () => {
  const registry = new Registry();
  registry.register(web1, { port: 80, checks: [] });
  const basis: Basis = { stored: (key) => registry.driver.store.get(key), isStrict: false };
  const record = recordOf({ port: 80, checks: [], tags: ["updated"] });
  const update = register({ ref: web1, record, initial: {}, indexed: false, ifOwn: { listensAt: undefined } }, basis);
  registry.register(web1, { port: 81, checks: [] });
  expect(registry.do(update)).toMatchObject([{ type: "condition-failed" }]);
});
