/** Which reads a registration or a removal needs, and that a replica which is behind changes no result. */
import { describe, expect, it } from "vitest";
import type { ClientReply, ClientRequest } from "../../../../../src/replica/messages.ts";
import { deregister } from "../../../../../src/services/deregister.ts";
import { checkLease, instanceKey } from "../../../../../src/services/keys.ts";
import { findInstance } from "../../../../../src/services/lookup.ts";
import type { InstanceRecord, Registration } from "../../../../../src/services/model.ts";
import { regionName, requestId } from "../../../../../src/support/brand.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { decodeClientReply, decodeClientRequest, encodeClientReply } from "../../../../../src/wire/client-codec.ts";
import type { RequestContext } from "../../../../../workers/context.ts";
import { onlyResult, type Author, type Done } from "../../../../../workers/features/services/changes.ts";
import { applyTasks } from "../../../../../workers/features/services/services.ts";
import { OneStore } from "../../../../support/gateway/one-store.ts";
import { checkOf, checks, recordOf, refOf, register } from "../../../../support/store/service-examples.ts";

const [ttl, http] = checks;
const ref = refOf("web", "web-1");
const passing = { status: "passing", output: "" } as const;
const enam = regionName("enam");
const crossingMs = 10;

const web = (fields: Partial<InstanceRecord> = {}, options: Partial<Registration> = {}): Registration => ({
  ref,
  record: { ...recordOf({ region: "weur" }), ...fields },
  initial: { [ttl.check]: passing },
  indexed: false,
  ...options,
});

function kindOf(request: ClientRequest): string {
  const [first = request] = request.type === "batch" ? request.requests : [];
  return first.type === "read" ? first.consistency.type : first.type;
}

/** A gateway whose calls all take the same time. The calls that leave together count as one crossing. */
class Gateway {
  readonly store = new OneStore();
  /** Answers the local reads. */
  nearest = this.store;
  hasCheckers = true;
  /** Replies to a write in place of the store, unless it returns null. */
  answerWrite = (): string | null => null;
  readonly #kindsAt = new Map<number, Set<string>>();
  readonly #context: RequestContext = {
    ...this.store.context,
    transport: { call: async (...call) => this.#call(...call) },
  };

  /** The kinds of calls in each crossing. */
  get crossings(): readonly string[] {
    return [...this.#kindsAt.values()].map((kinds) => [...kinds].toSorted().join(" + "));
  }

  get instance(): ReturnType<typeof findInstance>["instance"] {
    return findInstance(this.store.driver.store, ref.node, ref.instance).instance;
  }

  /** The nearest replica knows the registrations in `applied`, and has missed those in `missed`. */
  static behind(applied: readonly Registration[], missed: readonly Registration[]): Gateway {
    const gateway = new Gateway();
    gateway.nearest = new OneStore();
    for (const one of applied) gateway.nearest.do(register(one));
    for (const one of [...applied, ...missed]) gateway.store.do(register(one));
    return gateway;
  }

  async register(registration: Registration, author?: Author): Promise<Done> {
    return onlyResult(await applyTasks(this.#context, [{ type: "register", registration }], author));
  }

  async release(id: string): Promise<Done> {
    const owner = { id, listensAt: undefined };
    return onlyResult(await applyTasks(this.#context, [{ type: "deregister", ref, owner }]));
  }

  async #call(...call: Parameters<RequestContext["transport"]["call"]>): Promise<string | null> {
    const [port, , payload] = call;
    const decoded = decodeClientRequest(payload);
    const kind = decoded.ok ? kindOf(decoded.body) : port;
    this.#kindsAt.set(this.store.now, new Set(this.#kindsAt.get(this.store.now)).add(kind));
    await this.store.pass(crossingMs);

    if (kind === "checker") return this.hasCheckers ? "" : null;
    const reply = kind === "write" ? this.answerWrite() : null;
    return reply ?? (kind === "local" ? this.nearest : this.store).context.transport.call(...call);
  }
}

describe("the crossings of a registration", () => {
  const [withTtl, withHttp] = [{ checks: [ttl] }, { checks: [http] }];
  const short = ["local", "write"];
  const long = ["local", "linearizable", "write"];
  const withNewCheck = ["local", "checker + linearizable", "write"];

  it.each<[string, Registration | null, Registration, readonly string[]]>([
    ["a new instance", null, web(), short],
    ["a new instance with a ttl check", null, web(withTtl), short],
    ["a new instance that would keep its checks", null, web({}, { keepsChecks: true }), short],
    ["a renewal", web(withTtl), web(withTtl), short],
    ["a renewal that keeps its checks", web(withTtl), web({}, { keepsChecks: true }), short],
    ["a restart with a ttl check", web({ ...withTtl, owner: "a" }), web({ ...withTtl, owner: "b" }), short],
    ["a restart with an HTTP check", web(withHttp), web({ ...withHttp, owner: "b" }), ["local", "checker", "write"]],
    ["a new instance with an HTTP check", null, web(withHttp), withNewCheck],
    ["an HTTP check in another region", web(withHttp), web({ ...withHttp, region: enam }), withNewCheck],
    ["a ttl check with another ttl", web(withTtl), web({ checks: [{ ...ttl, ttlMs: 77_000 }] }), long],
    ["a ttl check in another region", web(withTtl), web({ ...withTtl, region: enam }), long],
    ["a change that keeps its checks", web(withTtl), web({ port: 81 }, { keepsChecks: true }), long],
    [
      "a new HTTP check beside kept ones",
      web(withTtl),
      web(withHttp, { keepsChecks: true }),
      ["local", "linearizable", "checker", "write"],
    ],
  ])("[S30] of %s", async (_, before, registration, crossings) => {
    const gateway = new Gateway();
    if (before !== null) gateway.store.do(register(before));
    await gateway.register(registration);
    expect(gateway.crossings).toEqual(crossings);
  });

  it("[S30] [X3] with a sequence number, which a refusal would use up", async () => {
    const gateway = new Gateway();
    const identity = { id: requestId("ordered"), order: { session: "s", sequence: 1 } };
    await gateway.register(web(), { guard: null, identify: () => identity });
    expect(gateway.crossings).toEqual(["linearizable", "write"]);
  });
});

describe("while the nearest replica is behind", () => {
  it("[S30] a stored instance is not created again, and keeps its region and its owner", async () => {
    const gateway = Gateway.behind([], [web({ owner: "a" })]);
    const done = await gateway.register(web({ region: enam }, { keepsRegion: true }));
    expect(done).toMatchObject({ outcome: { renewedOnly: true }, record: { region: "weur", owner: "a" } });
  });

  it("[S30] a removed instance is created again, and keeps nothing", async () => {
    const gateway = Gateway.behind([web({ owner: "a" })], []);
    gateway.store.do(deregister(ref, []));
    const done = await gateway.register(web({ region: enam, tags: ["new"] }, { keepsRegion: true }));
    expect(done.outcome).toMatchObject({ version: 1, renewedOnly: false });
    expect(done.record).toEqual(web({ region: enam, tags: ["new"] }).record);
  });

  it("[S30] a registration keeps the checks that the replica has missed", async () => {
    const gateway = Gateway.behind([], [web({ checks: [ttl] })]);
    await gateway.register(web({ port: 81 }, { keepsChecks: true }));
    expect(gateway.instance).toMatchObject({ port: 81, status: "passing", checks: [{ check: ttl.check }] });
  });

  it("[S30] removed checks do not count against the limit", async () => {
    const most = Array.from({ length: limits.services.checksPerInstance }, (_, at) => ({
      ...ttl,
      check: checkOf(`old-${at}`),
    }));
    const gateway = Gateway.behind([web({ checks: most })], [web()]);
    await gateway.register(web({ checks: [ttl] }, { keepsChecks: true }));
    expect(gateway.instance?.checks).toHaveLength(1);
  });

  it("[S30] a check can be added to an instance that the replica has missed", async () => {
    const gateway = Gateway.behind([], [web({ port: 81 })]);
    await gateway.register(web({ checks: [ttl] }, { keepsChecks: true, keepsSettings: true }));
    expect(gateway.instance).toMatchObject({ port: 81, checks: [{ check: ttl.check }] });
  });

  it("[S30] [S8] a ttl check gets back the ttl that the replica still has", async () => {
    const gateway = Gateway.behind([web({ checks: [ttl] })], [web({ checks: [{ ...ttl, ttlMs: 77_000 }] })]);
    await gateway.register(web({ checks: [ttl], port: 81 }));
    expect(gateway.store.driver.store.lease(checkLease(ref, ttl.check))).toMatchObject({ ttlMs: ttl.ttlMs });
  });

  it("[S30] an instance with an HTTP check keeps its region in its first write", async () => {
    const gateway = Gateway.behind([], [web({ checks: [http] })]);
    const done = await gateway.register(web({ checks: [http], region: enam }, { keepsRegion: true }));
    expect(done).toMatchObject({ outcome: { renewedOnly: true }, record: { region: "weur" } });
    expect(gateway.crossings.filter((kind) => kind === "write")).toHaveLength(1);
  });

  it("[S30] [S9] a stored check needs no Checker", async () => {
    const gateway = Gateway.behind([], [web({ checks: [http] })]);
    gateway.hasCheckers = false;
    expect((await gateway.register(web({ checks: [http] }))).outcome).toMatchObject({ renewedOnly: true });
  });
});

describe("without a majority", () => {
  function cutOff(): Gateway {
    const gateway = Gateway.behind([], []);
    gateway.store.before = (request) => (kindOf(request) === "write" ? "answer lost" : "unreachable");
    return gateway;
  }

  it("[S30] [U1] a new instance has the outcome unknown", async () => {
    await expect(cutOff().register(web())).rejects.toMatchObject({
      code: "no-quorum",
      options: { outcome: "unknown" },
    });
  });

  it("[S30] a check that is new to its Checker is not written", async () => {
    const gateway = cutOff();
    await expect(gateway.register(web({ checks: [http] }))).rejects.toMatchObject({ code: "no-quorum" });
    expect(gateway.instance).toBeNull();
  });
});

describe("after a refusal for the quota", () => {
  /** The first writes are refused, each with one of these outcomes. */
  function refusing(...outcomes: ("not-applied" | "unknown")[]): Gateway {
    const gateway = new Gateway();
    gateway.answerWrite = () => {
      const outcome = outcomes.shift();
      if (outcome === undefined) return null;
      const refusal = { type: "failed", failure: "quota-exceeded", outcome, detail: "full" } as const;
      return encodeClientReply({ type: "batch", replies: [refusal] });
    };
    return gateway;
  }

  it("[S30] [X1] the second attempt has the same id, so a retry of the client is not applied again", async () => {
    const gateway = refusing("not-applied");
    const author = { guard: null, identify: () => ({ id: requestId("key"), fingerprint: "f" }) };
    await gateway.register(web(), author);
    gateway.store.do(deregister(ref, []));
    await gateway.register(web(), author);
    expect(gateway.instance).toBeNull();
  });

  it.each(["not-applied", "unknown"] as const)(
    "[S30] [U1] a second refusal is final, and stays %s",
    async (outcome) => {
      const gateway = refusing(outcome, "not-applied");
      await expect(gateway.register(web())).rejects.toMatchObject({ code: "quota-exceeded", options: { outcome } });
      expect(gateway.crossings).toEqual(["local", "write", "linearizable", "write"]);
    },
  );
});

describe("the removal of an owner's instance", () => {
  it("[S31] takes two crossings, and does not ask the nearest replica", async () => {
    const gateway = Gateway.behind([], [web({ owner: "a" })]);
    expect((await gateway.release("a")).outcome).toMatchObject({ succeeded: true });
    expect(gateway.crossings).toEqual(["linearizable", "write"]);
  });

  it("[S31] [S15] is refused for the right instance if only some removals name an owner", async () => {
    const gateway = new Gateway();
    const { store } = gateway;
    const other = refOf("web", "web-2");
    store.do(register(web({ owner: "a" }, { ref: other })));
    store.do(register(web({ owner: "b" })));

    const results = await applyTasks(store.context, [
      { type: "deregister", ref: other },
      { type: "deregister", ref, owner: { id: "a", listensAt: undefined } },
    ]);
    expect(results).toMatchObject([{ outcome: { succeeded: true } }, { problem: { code: "instance-elsewhere" } }]);
    expect(gateway.instance).not.toBeNull();
  });

  it("[S31] is refused if the owner was read at an older revision than the lease", async () => {
    const gateway = new Gateway();
    const { store } = gateway;
    store.do(register(web({ owner: "a" })));
    const { transport } = store.context;
    const answerInOrder = transport.call.bind(transport);

    // The parts of a message can be answered by different replicas, and so in any order.
    const call: typeof transport.call = async (port, to, payload, timeoutMs) => {
      Object.assign(transport, { call: answerInOrder });
      const early = await repliesTo(answerInOrder(port, to, payload, timeoutMs));
      store.do(register(web({ owner: "b" })));
      const late = await repliesTo(answerInOrder(port, to, payload, timeoutMs));
      return encodeClientReply({ type: "batch", replies: [...late.slice(0, 1), ...early.slice(1)] });
    };
    Object.assign(transport, { call });

    await expect(gateway.release("a")).rejects.toMatchObject({ code: "instance-elsewhere" });
    expect(store.driver.store.get(instanceKey(ref))).not.toBeNull();
  });
});

async function repliesTo(call: Promise<string | null>): Promise<Extract<ClientReply, { type: "batch" }>["replies"]> {
  const decoded = decodeClientReply((await call) ?? "");
  if (!decoded.ok || decoded.body.type !== "batch") throw new Error("the reply is no batch");
  return decoded.body.replies;
}
