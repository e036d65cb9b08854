/**
 * Registering (SPEC S8), through the HTTP routes of both APIs and against the real store. Random registrations, heartbeats, pauses
 * and removals are compared with a model that knows no keys and no commands. After each step the statuses and the ttls of the
 * leases must be the model's, and the store must hold no other keys or leases.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { remainderOf, statesLeftBy } from "../../../src/services/checks/expired-checks.ts";
import * as keys from "../../../src/services/keys.ts";
import { findInstance, findNode } from "../../../src/services/lookup.ts";
import type { CheckView } from "../../../src/services/model.ts";
import { instant } from "../../../src/support/brand.ts";
import { checkOf, nodeOf, refOf } from "../../support/store/service-examples.ts";
import { ConsulGateway } from "../../support/gateway/consul.ts";

const ref = refOf("web", "w");
const host = nodeOf("host");
const names = ["a", "b", "c"] as const;
const status = fc.constantFrom("passing", "warning", "critical");

/** Pauses are multiples of 10 s, so no step is close to the end of a ttl. */
const checkArbitrary = fc.record({
  id: fc.constantFrom(...names),
  kind: fc.constantFrom("ttl", "ttl", "http"),
  seconds: fc.constantFrom(5, 25, 3_005),
  path: fc.constantFrom("x", "x", "y"),
  first: status,
});
type Check = typeof checkArbitrary extends fc.Arbitrary<infer Type> ? Type : never;

const registration = fc.record({
  type: fc.constantFrom("native", "ordered", "consul", "consul-replace"),
  address: fc.constantFrom("10.0.0.1", "10.0.0.1", "10.0.0.1", "10.0.0.2"),
  port: fc.constantFrom(80, 81),
  region: fc.constantFrom(null, "weur", "enam"),
  checks: fc.uniqueArray(checkArbitrary, { selector: ({ id }) => id }),
});
const owner = fc.constantFrom("instance", "node");
const stepArbitrary = fc.oneof(
  { weight: 3, arbitrary: registration },
  { weight: 3, arbitrary: fc.record({ type: fc.constant("add-check"), owner, check: checkArbitrary }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant("heartbeat"), owner, id: fc.constantFrom(...names), status }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant("pause"), seconds: fc.constantFrom(10, 30) }) },
  { weight: 3, arbitrary: fc.record({ type: fc.constant("again") }) },
  fc.record({ type: fc.constant("drop-check"), owner, id: fc.constantFrom(...names) }),
  fc.record({ type: fc.constantFrom("maintain", "remove") }),
);
type Step = typeof stepArbitrary extends fc.Arbitrary<infer Type> ? Type : never;
type Registering = Extract<Step, { address: string }>;

interface Known extends Check {
  readonly status: string;
  /** When the ttl ends, in seconds. */
  readonly until: number;
  /** Its status is still that of a registration that stated none. */
  readonly isUnreported: boolean;
}

class Model {
  now = 0;
  settings: { address: string; port: number; region: string } | null = null;
  isMaintained = false;
  readonly checks = { instance: new Map<string, Known>(), node: new Map<string, Known>() };

  statusOf = (check: Known): string => (check.kind === "ttl" && this.now > check.until ? "critical" : check.status);

  put(of: "instance" | "node", check: Check, isMoved = false): void {
    const old = this.checks[of].get(check.id);
    const isSame = old?.kind === check.kind && (check.kind === "ttl" ? !isMoved : old.path === check.path);
    const until = this.now + check.seconds;
    const isUnreported = of === "instance" && check.kind === "http" && check.first === "critical";
    if (!isSame || old.isUnreported)
      this.checks[of].set(check.id, { ...check, status: check.first, until, isUnreported });
    else {
      const kept = { status: this.statusOf(old), until: old.seconds === check.seconds ? old.until : until };
      this.checks[of].set(check.id, { ...check, ...kept, isUnreported: false });
    }
  }

  register({ type, address, port, region, checks }: Registering, nearest: string): void {
    const before = this.settings;
    const own = this.checks.instance;
    const unsent = [...own.values()].filter(({ id }) => !checks.some((one) => one.id === id));
    const kept = type === "consul" ? unsent.map((one) => ({ ...one, first: "critical" as const })) : [];
    if (type !== "consul") for (const { id } of unsent) own.delete(id);
    this.settings = { address, port, region: region ?? before?.region ?? nearest };
    for (const check of [...checks, ...kept]) this.put("instance", check, before?.address !== address);
    if (before?.region === this.settings.region) return;
    for (const one of own.values())
      own.set(one.id, { ...one, status: this.statusOf(one), until: this.now + one.seconds });
  }
}

const urlOf = ({ path }: Check): string => `https://example.org/${path}`;

const nativeCheck = (check: Check) => ({
  id: check.id,
  status: check.first,
  ...(check.kind === "ttl"
    ? { kind: "ttl", ttl: check.seconds }
    : { kind: "http", url: urlOf(check), interval: check.seconds }),
});

const consulCheck = (check: Check) => ({
  CheckID: check.id,
  Name: check.id,
  Status: check.first,
  ...(check.kind === "ttl" ? { TTL: `${check.seconds}s` } : { HTTP: urlOf(check), Interval: `${check.seconds}s` }),
});

class Run {
  readonly gateway = new ConsulGateway();
  readonly model = new Model();
  readonly store = this.gateway.store.driver.store;
  #sequence = 0;

  async send(method: string, path: string, body?: object, headers: Record<string, string> = {}): Promise<boolean> {
    const answer = await this.gateway.send(method, path, body, { "content-type": "application/json", ...headers });
    return answer.status < 300;
  }

  async register(step: Registering): Promise<void> {
    const { type, address, port, region, checks } = step;
    this.model.register(step, this.gateway.context.regions[0] ?? "");
    if (type === "native" || type === "ordered") {
      const order = type === "ordered" ? { "synod-session": "s", "synod-sequence": String((this.#sequence += 1)) } : {};
      const body = {
        address,
        port,
        ttl: 86_400,
        checks: checks.map(nativeCheck),
        ...(region === null ? {} : { region }),
      };
      expect(await this.send("PUT", "/services/web/w", body, order)).toBe(true);
      return;
    }
    const body = { Name: "web", ID: "w", Address: address, Port: port, Checks: checks.map(consulCheck) };
    const path = `/v1/agent/service/register${type === "consul" ? "" : "?replace-existing-checks"}`;
    await this.gateway.put(path, { ...body, Locality: { Region: region ?? "" } });
  }

  async apply(step: Exclude<Step, { type: "again" }>): Promise<void> {
    const { model } = this;
    const agent = "owner" in step && step.owner === "node" ? "/agent/host/v1/agent" : "/v1/agent";
    if ("address" in step) await this.register(step);
    else if (step.type === "add-check") {
      const body = { ...consulCheck(step.check), ServiceID: step.owner === "node" ? "" : "w" };
      const isPossible = step.owner === "node" || model.settings !== null;
      expect(await this.send("PUT", `${agent}/check/register`, body)).toBe(isPossible);
      if (isPossible) model.put(step.owner, step.check);
    } else if (step.type === "heartbeat") {
      const known = model.checks[step.owner].get(step.id);
      const path = step.owner === "node" ? `${agent}/check/update/${step.id}` : `/services/web/w/checks/${step.id}`;
      expect(await this.send("PUT", path, { status: step.status })).toBe(known?.kind === "ttl");
      if (known?.kind !== "ttl") return;
      model.checks[step.owner].set(step.id, { ...known, status: step.status, until: model.now + known.seconds });
    } else if (step.type === "drop-check") {
      // Consul's API does not find the checks of a native registration by their names.
      if (await this.send("PUT", `${agent}/check/deregister/${step.id}`)) model.checks[step.owner].delete(step.id);
    } else if (step.type === "pause") this.pause(step.seconds);
    else if (step.type === "maintain")
      model.isMaintained ||= await this.send("PUT", "/services/web/w/maintenance", { reason: "" });
    else {
      await this.send("DELETE", "/services/web/w");
      [model.settings, model.isMaintained] = [null, false];
      model.checks.instance.clear();
    }
  }

  /** Lets time pass, and ends the leases that are due as a leader does. */
  pause(seconds: number): void {
    const { store } = this.gateway;
    this.model.now += seconds;
    store.skip(seconds * 1000);
    for (const { id, renewal } of this.store.dueLeases(instant(store.now), 100)) {
      const [leaves, left] = [remainderOf(this.store, id), statesLeftBy(this.store, id)];
      store.do({ type: "expire", lease: id, renewal, ...(leaves === null ? {} : { leaves }) });
      if (left !== null) store.do(left);
    }
  }

  compare(): void {
    const { model, store } = this;
    const { instance } = findInstance(store, ref.node, ref.instance);
    if (model.settings === null) expect(instance).toBeNull();
    else expect(instance).toMatchObject(model.settings);
    const shown = (views: readonly CheckView[]) =>
      Object.fromEntries(
        views.map(({ definition: one, status: is }) => [
          one.check,
          [is, "ttlMs" in one ? one.ttlMs : "url" in one && one.url],
        ]),
      );
    const expected = (of: "instance" | "node") =>
      Object.fromEntries(
        [...model.checks[of]].map(([id, one]) => [
          id,
          [model.statusOf(one), one.kind === "ttl" ? one.seconds * 1000 : urlOf(one)],
        ]),
      );
    const maintenance = model.isMaintained ? { [keys.maintenanceCheck(ref.instance)]: ["critical", false] } : {};
    expect(shown(instance?.states ?? [])).toEqual({ ...expected("instance"), ...maintenance });
    expect(shown(findNode(store, host).checks)).toEqual(expected("node"));

    const live = (of: "instance" | "node") =>
      [...model.checks[of].values()].filter((one) => one.kind === "ttl" && model.statusOf(one) !== "critical");
    const leases = store.leases("", 100).filter(({ id }) => model.settings === null || id !== keys.instanceLease(ref));
    expect(Object.fromEntries(leases.map(({ id, ttlMs, group }) => [id, [ttlMs / 1000, group]]))).toEqual(
      Object.fromEntries([
        ...live("instance").map(({ id, seconds }) => [
          keys.checkLease(ref, checkOf(id)),
          [seconds, `${model.settings?.region}/checks`],
        ]),
        ...live("node").map(({ id, seconds }) => [keys.nodeCheckLease(host, checkOf(id)), [seconds, "nodes/checks"]]),
      ]),
    );
    for (const check of names.map(checkOf)) {
      const left = [
        ...(model.checks.instance.has(check) ? [] : [keys.stateKey(ref, check), keys.checkIndexKey(ref.node, check)]),
        ...(model.checks.node.get(check)?.kind === "ttl" ? [] : [keys.nodeStateKey(host, check)]),
      ];
      expect(left.filter((key) => store.get(key) !== null)).toEqual([]);
    }
  }

  get statuses(): readonly string[] {
    const views = [
      ...(findInstance(this.store, ref.node, ref.instance).instance?.states ?? []),
      ...findNode(this.store, host).checks,
    ];
    return views.map((view) => view.status);
  }
}

/** A live check gets a shorter ttl, expires, and is registered again. Random steps seldom do that to a node. */
const examples = (["node", "instance"] as const).map((of): [Step[]] => {
  const add = (seconds: Check["seconds"]): Step => ({
    type: "add-check",
    owner: of,
    check: { id: "a", kind: "ttl", seconds, path: "x", first: "passing" },
  });
  const first: Step = { type: "consul", address: "10.0.0.1", port: 80, region: null, checks: [] };
  return [[first, add(3_005), add(5), { type: "pause", seconds: 10 }, { type: "again" }]];
});

describe("registering", () => {
  it("[S8] keeps statuses when repeated, applies every changed setting, and leaves nothing behind", async () => {
    let repeated = 0;
    const property = fc.property(fc.array(stepArbitrary, { minLength: 8, maxLength: 24 }), async (steps) => {
      const run = new Run();
      let last: Exclude<Step, { type: "again" }> | null = null;
      for (const step of steps) {
        if (step.type !== "again") {
          await run.apply(step);
          if ("address" in step || step.type === "add-check") last = step;
          else if (step.type === "remove" || step.type === "drop-check") last = null;
        } else if (last !== null) {
          const before = [run.statuses, run.store.revision];
          await run.apply(last);
          expect([run.statuses, run.store.revision]).toEqual(before);
          repeated += 1;
        }
        run.compare();
      }
    });
    // To shrink a failure, remove `endOnFailure`: that takes hundreds of runs.
    await fc.assert(property, { numRuns: 60, seed: 1, endOnFailure: true, examples });
    expect(repeated).toBeGreaterThan(0);
  });
});
