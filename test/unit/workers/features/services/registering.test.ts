/** Registrations and heartbeats while a Checker or a replica has a problem. */
import { describe, expect, it } from "vitest";
import {
  checkIndexKey,
  checkLease,
  instanceLease,
  nodeCheckLease,
  stateKey,
} from "../../../../../src/services/keys.ts";
import { findCheck, findInstance } from "../../../../../src/services/lookup.ts";
import type { CheckDefinition, Registration } from "../../../../../src/services/model.ts";
import { setState } from "../../../../../src/services/checks/states.ts";
import { deregister, removeNodeCheck } from "../../../../../src/services/deregister.ts";
import { registerAll as registerNode } from "../../../../../src/services/register.ts";
import type { Operation } from "../../../../../src/store/shared/command.ts";
import { requestId } from "../../../../../src/support/brand.ts";
import { freshIdentity } from "../../../../../workers/http/identity.ts";
import { setCheck } from "../../../../../workers/features/services/check-states.ts";
import { applyTasks } from "../../../../../workers/features/services/services.ts";
import type { Author } from "../../../../../workers/features/services/changes.ts";
import type { ObjectAddress } from "../../../../../workers/adapters/port.ts";
import type { RequestContext } from "../../../../../workers/context.ts";
import { checkOf, checks, refOf, recordOf, register } from "../../../../support/store/service-examples.ts";
import { OneStore } from "../../../../support/gateway/one-store.ts";

const [ttl, http] = checks;
const web = (name: string, own: readonly CheckDefinition[], port = 80): Registration => ({
  ref: refOf("web", name),
  record: recordOf({ region: "weur", port, checks: own }),
  initial: {},
  indexed: false,
});

const registerAll = async (context: RequestContext, registrations: readonly Registration[], author?: Author) =>
  applyTasks(
    context,
    registrations.map((registration) => ({ type: "register", registration })),
    author,
  );

/** @param isUp whether a Checker answers. */
function withCheckers(store: OneStore, isUp: (to: ObjectAddress) => boolean): RequestContext {
  const { context } = store;
  const call: typeof context.transport.call = async (port, to, payload, timeoutMs) => {
    if (port === "checker") return Promise.resolve(isUp(to) ? "{}" : null);
    return context.transport.call(port, to, payload, timeoutMs);
  };
  return { ...context, transport: { ...context.transport, call } };
}

describe("while a region's Checker does not answer", () => {
  it("[S9] instances are registered, because a standby runs their checks", async () => {
    const store = new OneStore();
    const context = withCheckers(store, ({ region, standbyFor }) => region === "enam" && standbyFor === "weur");
    expect(await registerAll(context, [web("web-1", [http])])).toMatchObject([{ type: "done" }]);
  });
});

it("[F11] a registration waits for Checkers that need 3 s to start", async () => {
  const store = new OneStore();
  const startMs = 3_000;
  const call: RequestContext["transport"]["call"] = async (port, to, payload, timeoutMs) => {
    if (port !== "checker") return store.context.transport.call(port, to, payload, timeoutMs);
    await store.pass(Math.min(startMs, timeoutMs));
    return timeoutMs < startMs ? null : "";
  };
  const context = { ...store.context, transport: { call } };
  expect(await registerAll(context, [web("web-1", [http])])).toMatchObject([{ type: "done" }]);
});

describe("while no Checker answers", () => {
  it("[S9] registered instances are renewed, and others are refused one by one", async () => {
    const store = new OneStore();
    let isUp = true;
    const context = withCheckers(store, () => isUp);
    await registerAll(context, [web("web-1", [http])]);
    isUp = false;
    const other = { ...http, url: "https://example.org/other" };
    const results = await registerAll(context, [
      web("web-2", [http]),
      web("web-1", [http], 81),
      web("web-3", [ttl]),
      web("web-1", [other]),
    ]);
    const codes = results.map((one) => (one.type === "problem" ? one.problem.code : one.outcome.type));
    expect(codes).toEqual(["checker-unavailable", "put", "put", "checker-unavailable"]);
    const { ref } = web("web-1", []);
    const found = findInstance(store.driver.store, ref.node, ref.instance).instance;
    expect(found).toMatchObject({ port: 81, checks: [{ url: http.url }] });
  });

  it("[S9] an instance that has disappeared in the meantime is not registered", async () => {
    const store = new OneStore();
    let isUp = true;
    const context = withCheckers(store, () => isUp);
    await registerAll(context, [web("web-1", [http])]);
    isUp = false;
    const { ref } = web("web-1", []);
    store.before = (request) => {
      const isWrite = request.type === "write";
      if (isWrite) store.do({ type: "revoke", lease: instanceLease(ref) });
      return "answered";
    };
    const [result] = await registerAll(context, [web("web-1", [http])]);
    expect(result).toMatchObject({ type: "problem", problem: { code: "checker-unavailable" } });
    expect(findInstance(store.driver.store, ref.node, ref.instance).instance).toBeNull();
  });

  it("[S9] even the last attempt is refused if the stored check is removed after its read", async () => {
    const store = new OneStore();
    const registration = web("web-1", [http]);
    store.do(register(registration));
    store.before = (request) => {
      if (request.type === "write") store.do(register(web("web-1", [])));
      return "answered";
    };

    // A request with a sequence number makes only the last attempt.
    const identity = { id: requestId("ordered"), order: { session: "s", sequence: 1 } };
    const context = withCheckers(store, () => false);
    const results = await registerAll(context, [registration], { guard: null, identify: () => identity });

    expect(results).toMatchObject([{ type: "problem", problem: { code: "precondition-failed" } }]);
    const { node, instance } = registration.ref;
    expect(findInstance(store.driver.store, node, instance).instance?.checks).toEqual([]);
  });
});

describe("a replica that is behind", () => {
  it.each([undefined, "hb"])(
    "[S8] does not decide for how long a heartbeat counts (idempotency key %s)",
    async (key) => {
      const [store, old] = [new OneStore(), new OneStore()];
      const { ref } = web("web-1", []);
      old.do(register(web("web-1", [ttl])));
      store.do(register(web("web-1", [ttl])));
      store.do(register(web("web-1", [{ ...ttl, ttlMs: 60_000 }])));
      const { context } = store;
      const call: typeof context.transport.call = async (port, to, payload, timeoutMs) =>
        (payload.includes('"local"') ? old : store).context.transport.call(port, to, payload, timeoutMs);
      const author = {
        guard: null,
        identify: () => (key === undefined ? freshIdentity(context.random) : { id: requestId(key), fingerprint: "f" }),
      };
      const address = { node: ref.node, check: ttl.check, of: ref };
      const state = { status: "passing", output: "" } as const;
      await setCheck({ ...context, transport: { ...context.transport, call } }, address, state, author);
      expect(store.driver.store.lease(checkLease(ref, ttl.check))).toMatchObject({ ttlMs: 60_000 });
    },
  );

  it.each([
    ["another target", [{ ...http, url: "https://b.example.org" }], "critical"],
    ["another interval", [{ ...http, intervalMs: 60_000 }], "passing"],
  ] as const)("[S8] does not decide whether the result for %s stays", async (_, stored, status) => {
    const [store, old] = [new OneStore(), new OneStore()];
    const { ref } = web("web-1", []);
    for (const each of [old, store]) each.do(register(web("web-1", [http])));
    store.do(register({ ...web("web-1", stored), initial: { [http.check]: { status: "passing", output: "" } } }));
    const context = withCheckers(store, () => true);
    const call: typeof context.transport.call = async (port, to, payload, timeoutMs) =>
      (payload.includes('"local"') ? old.context : context).transport.call(port, to, payload, timeoutMs);
    const behind = { ...context, transport: { ...context.transport, call } };
    const author = { guard: null, identify: (at: number) => ({ id: requestId(`key/${at}`), fingerprint: "f" }) };
    const send = async () => registerAll(behind, [web("web-2", []), web("web-1", [http])], author);
    const results = await send();
    expect(results).toMatchObject([{ type: "done" }, { type: "done" }]);
    const found = findInstance(store.driver.store, ref.node, ref.instance).instance;
    expect(found).toMatchObject({ status, checks: [http] });
    expect((await send())[1]).toEqual(results[1]);
  });

  it("[S2] does not decide which index entries are removed with an instance", async () => {
    const [store, old] = [new OneStore(), new OneStore()];
    const { ref } = web("web-1", []);
    const indexKey = checkIndexKey(ref.node, ttl.check);
    store.do(register({ ...web("web-1", [ttl]), indexed: true }));
    expect(store.driver.store.get(indexKey)).not.toBeNull();
    const { context } = store;
    const call: typeof context.transport.call = async (port, to, payload, timeoutMs) =>
      (payload.includes('"local"') ? old : store).context.transport.call(port, to, payload, timeoutMs);
    await applyTasks({ ...context, transport: { ...context.transport, call } }, [{ type: "deregister", ref }]);
    expect(store.driver.store.get(indexKey)).toBeNull();
  });

  it("does not decide that a check cannot be set", async () => {
    const [store, old] = [new OneStore(), new OneStore()];
    const same = checkOf("same");
    old.do(register(web("web-1", [{ ...http, check: same }])));
    store.do(register(web("web-1", [{ ...ttl, check: same }])));
    const { context } = store;
    const call: typeof context.transport.call = async (port, to, payload, timeoutMs) =>
      (payload.includes('"local"') ? old : store).context.transport.call(port, to, payload, timeoutMs);
    const { ref } = web("web-1", []);
    const address = { node: ref.node, check: same, of: ref };
    await setCheck({ ...context, transport: { ...context.transport, call } }, address, {
      status: "passing",
      output: "",
    });
    const found = findInstance(store.driver.store, ref.node, ref.instance).instance;
    expect(found).toMatchObject({ status: "passing" });
  });
});

describe("an instance whose client names no region", () => {
  const through = (region: string): Registration => ({
    ref: refOf("web", "web-1"),
    record: recordOf({ region }),
    initial: {},
    indexed: false,
    keepsRegion: true,
  });
  const regionIn = (store: OneStore) =>
    findInstance(store.driver.store, through("weur").ref.node, through("weur").ref.instance).instance?.region;

  it("[S1] keeps its region when it renews through another one", async () => {
    const [store, old] = [new OneStore(), new OneStore()];
    const { context } = store;
    const call: typeof context.transport.call = async (port, to, payload, timeoutMs) =>
      (payload.includes('"local"') ? old : store).context.transport.call(port, to, payload, timeoutMs);
    const behind = { ...context, transport: { ...context.transport, call } };
    await registerAll(context, [through("weur")]);
    for (const each of [context, behind]) {
      const [result] = await registerAll(each, [through("enam")]);
      expect(result).toMatchObject({ outcome: { renewedOnly: true }, record: { region: "weur" } });
    }
    expect(regionIn(store)).toBe("weur");
  });

  it("moves when its client names another one", async () => {
    const store = new OneStore();
    await registerAll(store.context, [through("weur")]);
    await registerAll(store.context, [{ ...through("enam"), keepsRegion: false }]);
    expect(regionIn(store)).toBe("enam");
  });
});

describe("a registration that changes the checks of an instance", () => {
  const { ref } = web("web-1", []);
  const passing = { status: "passing", output: "" } as const;
  const statusIn = (store: OneStore) => findInstance(store.driver.store, ref.node, ref.instance).instance?.status;
  const isUp = () => true;

  it.each([
    ["http", "plain", { ...http, check: checkOf("c") }, { ...checks[4], check: checkOf("c") }],
    ["plain", "tcp", { ...checks[4], check: checkOf("c") }, { ...checks[2], check: checkOf("c") }],
    ["plain", "ttl", { ...checks[4], check: checkOf("c") }, { ...ttl, check: checkOf("c") }],
    ["ttl", "http", { ...ttl, check: checkOf("c") }, { ...http, check: checkOf("c") }],
    [
      "one URL",
      "another",
      { ...http, check: checkOf("c") },
      { ...http, check: checkOf("c"), url: "https://b.example.org" },
    ],
  ] as const)("[S8] from %s to %s is critical until it has a result", async (_, __, before, after) => {
    const store = new OneStore();
    const context = withCheckers(store, isUp);
    await registerAll(context, [{ ...web("web-1", [before]), initial: { c: passing } }]);
    await registerAll(context, [web("web-1", [before], 81)]);
    expect(statusIn(store)).toBe("passing");
    await registerAll(context, [web("web-1", [after])]);
    expect(statusIn(store)).toBe("critical");
    await registerAll(context, [{ ...web("web-1", [before]), initial: { c: passing } }]);
    expect(statusIn(store)).toBe("passing");
  });

  it("[S8] or its address needs a new heartbeat, which a late copy of the registration keeps", async () => {
    const store = new OneStore();
    const first = web("web-1", [ttl]);
    const moved = { ...first, record: { ...first.record, address: "10.0.0.9" } };
    await registerAll(store.context, [{ ...first, initial: { [ttl.check]: passing } }]);
    await registerAll(store.context, [moved]);
    expect(statusIn(store)).toBe("critical");
    await setCheck(store.context, { node: ref.node, check: ttl.check, of: ref }, passing);
    store.do(register(moved));
    expect(statusIn(store)).toBe("passing");
  });

  const at = (address: string): Registration => ({
    ...web("web-1", [ttl]),
    record: recordOf({ address, checks: [ttl] }),
  });
  const alive = (address: string): Registration => ({ ...at(address), initial: { [ttl.check]: passing } });
  const ordered = { guard: null, identify: () => ({ id: requestId("ordered"), order: { session: "s", sequence: 1 } }) };

  /** Another client registers the instance between each read and the write that follows it. */
  function overtake(store: OneStore, other: (count: number) => Registration): void {
    let count = 0;
    store.before = (request) => {
      const isWrite = request.type === "write";
      if (isWrite) store.do(register(other((count += 1))));
      return "answered";
    };
  }

  describe.each([
    ["without", undefined],
    ["with", ordered],
  ])("while another one overtakes each attempt, %s a sequence number,", (_, author) => {
    it("[S8] does not keep the result of the other", async () => {
      const store = new OneStore();
      store.do(register(at("10.0.0.1")));
      overtake(store, (count) => alive(`10.0.1.${count}`));
      expect(await registerAll(store.context, [at("10.0.0.1")], author)).toMatchObject([{ type: "done" }]);
      expect(statusIn(store)).toBe("critical");
    });

    it("[S8] gets no heartbeat that was meant for its predecessor", async () => {
      const store = new OneStore();
      store.do(register(at("10.0.0.1")));
      overtake(store, (count) => at(`10.0.1.${count}`));
      const sent = setCheck(store.context, { node: ref.node, check: ttl.check, of: ref }, passing, author);
      await expect(sent).rejects.toMatchObject({ code: "check-not-found" });
      expect(statusIn(store)).toBe("critical");
    });

    it("[S1] gets the heartbeat if only its tags differ", async () => {
      const store = new OneStore();
      const first = at("10.0.0.1");
      store.do(register(first));
      overtake(store, (count) => ({ ...first, record: { ...first.record, tags: [`v${count}`] } }));
      await setCheck(store.context, { node: ref.node, check: ttl.check, of: ref }, passing, author);
      expect(statusIn(store)).toBe("passing");
    });
  });

  it("[S8] does not keep the result of an earlier one in the same request", async () => {
    const store = new OneStore();
    store.do(register(at("10.0.0.1")));
    await registerAll(store.context, [alive("10.0.0.2"), at("10.0.0.1")]);
    expect(statusIn(store)).toBe("critical");
  });

  it("[S8] and adds one does not use the result of a former check with its name", async () => {
    const store = new OneStore();
    const plain = { ...checks[4], check: checkOf("c") };
    store.do(register({ ...web("web-1", [plain]), initial: { c: passing } }));
    store.do(register(web("web-1", [])));
    await registerAll(store.context, [web("web-1", [plain])]);
    expect(statusIn(store)).toBe("critical");
  });

  it("[S8] and lists none leaves no result behind", async () => {
    const store = new OneStore();
    const context = withCheckers(store, isUp);
    const plain = { ...checks[4], check: checkOf("c") };
    await registerAll(context, [{ ...web("web-1", [plain]), initial: { c: passing } }]);
    await registerAll(context, [web("web-1", [])]);
    await registerAll(context, [web("web-1", [plain])]);
    expect(statusIn(store)).toBe("critical");
  });
});

it("[S2] a heartbeat for an instance that is gone stores nothing", () => {
  const store = new OneStore();
  const { ref, record } = web("web-1", [ttl]);
  store.do(setState({ ...ref, ...record }, ttl, { status: "passing", output: "" }));
  expect(store.driver.store.get(stateKey(ref, ttl.check))).toBeNull();
});

describe("a heartbeat that another command overtakes", () => {
  const { ref } = web("web-1", []);
  const address = { node: ref.node, check: ttl.check };
  const passing = { status: "passing", output: "" } as const;
  const nodeCheck = (ttlMs: number): Operation =>
    registerNode({
      node: ref.node,
      checks: [{ definition: { ...ttl, ttlMs }, state: { status: "critical", output: "" } }],
    });

  /** Applies one of the operations before each write of the gateway. */
  function overtaken(store: OneStore, operations: Operation[]): RequestContext {
    store.before = (request) => {
      const operation = request.type === "write" ? operations.shift() : undefined;
      if (operation !== undefined) store.do(operation);
      return "answered";
    };
    return store.context;
  }

  it("[S8] is refused if its node's check was removed", async () => {
    const store = new OneStore();
    store.do(nodeCheck(60_000));
    const sent = setCheck(overtaken(store, [removeNodeCheck(ref.node, ttl.check)]), address, passing);
    await expect(sent).rejects.toMatchObject({ code: "check-not-found" });
  });

  it("[S8] lasts for the new ttl of its node's check", async () => {
    const store = new OneStore();
    store.do(nodeCheck(60_000));
    await setCheck(overtaken(store, [nodeCheck(5_000)]), address, passing);
    expect(findCheck(store.driver.store, ref.node, ttl.check).check?.view.status).toBe("passing");
    expect(store.driver.store.lease(nodeCheckLease(ref.node, ttl.check))?.ttlMs).toBe(5_000);
  });

  it("reports an instance that was removed before the last attempt", async () => {
    const store = new OneStore();
    store.do(register(web("web-1", [ttl])));
    const changes = [...[81, 82].map((port) => register(web("web-1", [ttl], port))), deregister(ref, [])];
    const sent = setCheck(overtaken(store, changes), { ...address, of: ref }, passing);
    await expect(sent).rejects.toMatchObject({ code: "instance-not-found" });
  });
});
