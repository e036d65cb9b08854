/** L10: gateways and replicas of different versions, while a deployment is upgraded. */
import * as v from "valibot";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type {
  ClientReply,
  ClientRequest,
  Query,
  ReadRequest,
  WriteRequest,
} from "../../../../../src/replica/messages.ts";
import type { Operation, Outcome } from "../../../../../src/store/shared/command.ts";
import { operationTable, semanticsOf } from "../../../../../src/store/commands/operation-table.ts";
import { jobResultCodec } from "../../../../../src/store/jobs/commands.ts";
import { defaultSettings } from "../../../../../src/store/jobs/storage/record.ts";
import { logTime, requestId, revision } from "../../../../../src/support/brand.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { decodeClientRequest, encodeClientBody, encodeClientReply } from "../../../../../src/wire/client-codec.ts";
import { queryTable } from "../../../../../src/wire/query-table.ts";
import { requestPartsOf } from "../../../../../workers/features/jobs/routes/requests.ts";
import { workflowIn, workflowSchema } from "../../../../../workers/features/jobs/routes/workflow-json.ts";
import { defineWorkflow } from "../../../../../workers/features/jobs/workflows.ts";
import { anyRead } from "../../../../../workers/replica-client/renewing.ts";
import { askOneReplica } from "../../../../../workers/replica-client/stages.ts";
import { Gateway } from "../../../../support/gateway/permissions.ts";
import { key, put, together } from "../../../../support/store/driver.ts";
import { contextWith, contextWithTimers } from "../../../../support/gateway/context.ts";

const request: WriteRequest = {
  type: "write",
  id: requestId("key/k"),
  fingerprint: "f",
  order: { session: "s", sequence: 1 },
  deadline: logTime(1_800_000_000_000),
  operation: together([put("a", "1"), put("b", "1")], [put("c", "1")]),
};
const told = (at: number): Outcome => ({
  type: "put",
  revision: revision(at),
  version: 1,
  createRevision: revision(at),
  renewedOnly: false,
});
const outcome = (one: Outcome, at = 1): ClientReply => ({ type: "outcome", outcome: one, revision: revision(at) });
const failed = (failure: "unknown-semantics" | "overloaded"): ClientReply => ({
  type: "failed",
  failure,
  outcome: "not-applied",
  detail: "",
});
const nothing: ClientReply = {
  type: "result",
  result: { type: "entry", entry: null },
  revision: revision(1),
  ageMs: 0,
};
/** Whether a message is the read with which the gateway finds out the replica's version. */
const asksVersion = (message: string): boolean => message.includes(encodeClientBody(anyRead));

/** A replica: each answer is that of one call. @param isOld it says nothing of what it can apply. */
function replica(isOld: boolean, answer: (asked: ClientRequest) => ClientReply) {
  const asked: (ClientRequest | { readonly type: "version" })[] = [];
  const context = contextWith(async (_port, _address, payload) => {
    const decoded = decodeClientRequest(payload);
    if (!decoded.ok) throw new Error(JSON.stringify(decoded.why));
    asked.push(asksVersion(payload) ? { type: "version" } : decoded.body);
    const reply = encodeClientReply(asksVersion(payload) ? nothing : answer(decoded.body));
    return Promise.resolve(isOld ? reply.replace(/"semantics":\d+,/, "") : reply);
  });
  return {
    asked,
    context,
    ask: async (one: ClientRequest) => askOneReplica(context, one, context.now() + 1_000, "wnam"),
  };
}

/** To each write what comes of it, in order. */
const each =
  (...replies: readonly ClientReply[]) =>
  (asked: ClientRequest): ClientReply =>
    asked.type === "batch" ? { type: "batch", replies: [...replies] } : (replies[0] ?? nothing);

it.each([
  [true, undefined],
  [false, "ann"],
])("[O6] a write reaches a replica that is old (%s) with the author %s", async (isOld, author) => {
  const { asked, ask } = replica(isOld, each(outcome(told(2), 2)));
  expect(await ask({ ...request, author: "ann", operation: put("a", "1") })).toEqual(outcome(told(2), 2));
  const sent = asked.flatMap((one): typeof asked => (one.type === "batch" ? [...one.requests] : [one]));
  expect(sent.filter((one) => one.type === "write").map((one) => one.author)).toEqual([author]);
});

it.each(["/locks", "/elections", "/kv?separator=/", "/kv?keysOnly=true", "/services?counts=true"])(
  "[L10] %s gets 503 while only older replicas answer, and they do not get its query",
  async (path) => {
    const [gateway, { asked, context }] = [new Gateway(), replica(true, each())];
    gateway.context = context;
    const response = await gateway.root.send(`GET ${path}`);
    expect([response.status, response.json["code"]]).toEqual([503, "unknown-semantics"]);
    expect(asked.filter(({ type }) => type !== "version")).toEqual([]);
  },
);

describe("several operations in one write", () => {
  it("[L10] go as one to a replica of this version, which is asked once what it knows", async () => {
    const whole = outcome({ ...told(2), others: revision(2) } as Outcome, 2);
    const { asked, ask } = replica(false, each(whole));
    expect(await ask(request)).toEqual(whole);
    await ask(request);
    expect(asked.map(({ type }) => type)).toEqual(["version", "write", "write"]);
  });

  it("[L10] go one by one to an older replica, and are answered as one", async () => {
    const { asked, ask } = replica(true, each(outcome(told(2), 2), outcome(told(3), 3), outcome(told(4), 4)));
    expect(await ask(request)).toEqual(outcome(told(2), 4));
    const [, sent] = asked;
    const writes = sent?.type === "batch" ? sent.requests.filter((one) => one.type === "write") : [];
    expect(writes.map(({ operation }) => operation.type)).toEqual(["put", "put", "put"]);
    expect(writes.map(({ id, order }) => [id, order?.sequence])).toEqual([
      ["key/k", 1],
      ["part/1/key/k", undefined],
      ["part/2/key/k", undefined],
    ]);
  });

  it("[L10] go in another form to an older replica, if they have one", async () => {
    const answers = each(outcome(told(2), 2), outcome(told(3), 3));
    const { asked, ask } = replica(true, answers);
    const older = { required: [put("a", "older")], optional: [put("d", "1")] };
    await ask({ ...request, operation: { ...together([put("a", "newer")]), older } as Operation });
    const sent = asked[1]?.type === "batch" ? asked[1].requests : [];
    const keys = sent.map((one) => (one.type === "write" && one.operation.type === "put" ? one.operation.key : null));
    expect(keys).toEqual(["a", "d"].map(key));
  });

  it("[L10] go one by one when another replica may be older", async () => {
    const answers = each(outcome(told(2), 2), outcome(told(3), 3), outcome(told(4), 4));
    const { asked, ask } = replica(false, (one) => (one.type === "batch" ? answers(one) : failed("unknown-semantics")));
    expect(await ask(request)).toMatchObject({ type: "outcome", revision: 4 });
    expect(asked.map(({ type }) => type)).toEqual(["version", "write", "batch"]);
  });

  it.each([
    ["are completed by a retry", 2, 9, ["version", "write", "read", "batch"]],
    ["leave a newer write alone", 7, 2, ["version", "write", "read"]],
  ])("[L10] that were sent in parts %s", async (_, mod, last, calls) => {
    const answers = each(outcome(told(2), 2), outcome(told(8), 8), outcome(told(9), 9));
    const entry = {
      key: key("a"),
      value: new Uint8Array(),
      modRevision: revision(mod),
      createRevision: revision(2),
      version: 1,
      lease: null,
    };
    const found: ClientReply = { type: "result", result: { type: "entry", entry }, revision: revision(7), ageMs: 0 };
    const { asked, ask } = replica(false, (one) => (one.type === "read" ? found : answers(one)));
    expect(await ask(request)).toEqual(outcome(told(2), last));
    expect(asked.map(({ type }) => type)).toEqual(calls);
  });

  it("[X1] delete nothing in a retry of a single put", async () => {
    const { asked, ask } = replica(false, each(outcome(told(2), 2)));
    const operation = together([put("a", "1"), { type: "delete", key: key("b"), condition: { type: "always" } }]);
    expect(await ask({ ...request, operation })).toEqual(outcome(told(2), 2));
    expect(asked.map(({ type }) => type)).toEqual(["version", "write"]);
  });

  it("[L10] keep the answers of those that came with them", async () => {
    const plain: WriteRequest = { ...request, id: requestId("p"), operation: put("p", "1") };
    const other = { ...told(9), version: 7 } as Outcome;
    const { asked, ask } = replica(false, (one) =>
      one.type === "batch" && one.requests.length === 2
        ? { type: "batch", replies: [outcome(other), failed("unknown-semantics")] }
        : each(outcome(told(2)), outcome(told(3)), outcome(told(4)))(one),
    );
    const reply = await ask({ type: "batch", requests: [plain, request] });
    expect(reply).toMatchObject({ type: "batch", replies: [{ outcome: { version: 7 } }, { outcome: told(2) }] });
    expect(asked.map((one) => (one.type === "batch" ? one.requests.length : 0))).toEqual([0, 2, 3]);
  });

  it("[U1] are not sent again in parts after a refusal whose outcome is unknown", async () => {
    const open = { type: "failed", failure: "unknown-semantics", outcome: "unknown", detail: "" } as const;
    const { asked, ask } = replica(false, each(open));
    expect([await ask(request), asked.map(({ type }) => type)]).toEqual([open, ["version", "write"]]);
  });

  it("[U1] are of unknown outcome when only some were carried out", async () => {
    const { ask } = replica(true, each(outcome(told(2)), failed("overloaded"), failed("overloaded")));
    expect(await ask(request)).toMatchObject({ type: "failed", failure: "overloaded", outcome: "unknown" });
    const none = replica(true, each(failed("overloaded"), failed("overloaded"), failed("overloaded")));
    expect(await none.ask(request)).toMatchObject({ type: "failed", outcome: "not-applied" });
  });
});

describe("three versions", () => {
  // The test declares `compact` and `leases` as a command and a query of semantics 3.
  beforeEach(() => {
    vi.spyOn(operationTable.compact, "since", "get").mockReturnValue(3);
    vi.spyOn(queryTable.leases, "since", "get").mockReturnValue(3);
  });
  afterEach(() => vi.restoreAllMocks());

  const newest = { type: "compact", revision: revision(1) } as const;
  const withOlder: WriteRequest = { ...request, operation: { ...newest, downgrade: request.operation } };
  const reading = (query: Query): ReadRequest => ({ type: "read", consistency: { type: "linearizable" }, query });
  const queries = [reading({ type: "claimable", queue: "q" }), reading({ type: "leases", after: "", limit: 1 })];
  const applied = outcome({ ...told(2), others: revision(2) } as Outcome, 2);
  const refusal = { type: "failed", failure: "unknown-semantics", outcome: "not-applied" };

  /** A replica with the semantics `own`, among replicas that all have `common`. */
  function deployment(own: number, common: number) {
    const state = { own, received: [] as string[], isDown: false };
    const answer = (one: ClientRequest): ClientReply => {
      if (one.type === "batch") return { type: "batch", replies: one.requests.map(answer) };
      if (one.type === "read") state.received.push(one.query.type);
      if (one.type !== "write") return nothing;
      state.received.push(one.operation.type);
      return semanticsOf(one) > common ? failed("unknown-semantics") : applied;
    };
    const context = contextWith(async (_port, _address, payload) => {
      const decoded = decodeClientRequest(payload);
      if (!decoded.ok || state.isDown) return Promise.resolve(null);
      return encodeClientReply(asksVersion(payload) ? nothing : answer(decoded.body)).replace(
        /"semantics":\d+/,
        `"semantics":${state.own}`,
      );
    });
    return { state, ask: async (one: ClientRequest) => askOneReplica(context, one, context.now() + 1_000, "wnam") };
  }

  it.each([
    [3, 3, ["compact"]],
    [3, 2, ["compact", "atomic"]],
    [3, 1, ["compact", "atomic", "put", "put", "put"]],
    [2, 2, ["atomic"]],
    [2, 1, ["atomic", "put", "put", "put"]],
    [1, 1, ["put", "put", "put"]],
  ])("[L10] a replica with %i among replicas with %i gets the newest form that all know", async (own, common, sent) => {
    const { state, ask } = deployment(own, common);
    expect(await ask(withOlder)).toMatchObject({ type: "outcome" });
    expect(state.received).toEqual(sent);
  });

  it.each([
    [1, []],
    [2, ["claimable"]],
    [3, ["claimable", "leases"]],
  ])("[L10] a replica with %i gets only the queries that it knows", async (own, sent) => {
    const { state, ask } = deployment(own, 1);
    const replies = [];
    for (const query of queries) replies.push(await ask(query));
    expect(state.received).toEqual(sent);
    expect(replies.slice(sent.length)).toMatchObject(queries.slice(sent.length).map(() => refusal));
  });

  it("[L10] a write without an older form is refused alone, and the others of its batch are applied", async () => {
    for (const own of [1, 2, 3]) {
      const { state, ask } = deployment(own, Math.min(own, 2));
      const requests = [newest, put("a", "1")].map((operation): WriteRequest => ({ ...request, operation }));
      expect(await ask({ type: "batch", requests })).toMatchObject({ replies: [refusal, { type: "outcome" }] });
      expect(state.received).toEqual(own === 3 ? ["compact", "put"] : ["put"]);
    }
  });

  it("[L10] a gateway notices that a replica was upgraded, and that it was rolled back", async () => {
    const { state, ask } = deployment(2, 3);
    const alone = { ...request, operation: newest };
    expect(await ask(alone)).toMatchObject({
      ...refusal,
      detail: expect.stringContaining("wnam reports 2") as unknown,
    });
    state.own = 3;
    expect(await ask(alone)).toEqual(applied);
    Object.assign(state, { own: 2, isDown: true });
    expect(await ask(withOlder)).toBeNull();
    state.isDown = false;
    await ask(withOlder);
    expect(state.received).toEqual(["compact", "atomic"]);
  });
});

describe("a workflow", () => {
  const only = { queue: "q" };

  /** Sends it to replicas of an older version. @returns the result or problem, and their writes. */
  async function defined(sent: object) {
    const { asked, context } = replica(true, each(outcome(told(2), 2)));
    const [parts, definition] = [requestPartsOf("PUT", "/workflows/w"), workflowIn(v.parse(workflowSchema, sent))];
    const result = await defineWorkflow(context, new Headers(), parts, "w", definition).catch(
      (error: unknown) => error,
    );
    return [result, asked.flatMap((one) => (one.type === "write" ? one.operation.type : []))];
  }

  it("[L10] without new fields goes to an older replica", async () => {
    expect(await defined({ steps: { only } })).toMatchObject([{ version: 1 }, ["put"]]);
  });

  it.each([
    { steps: { only }, deadline: 60 },
    { steps: { only: { event: "e", within: 1, otherwise: null } } },
    { steps: { only: { ...only, unless: "input" } } },
    { steps: { only, clean: { ...only, onFailure: true } } },
  ])("[L10] such as %j does not go to an older replica, which would ignore a field", async (sent) => {
    expect(await defined(sent)).toMatchObject([{ code: "unknown-semantics" }, []]);
  });
});

it.each([{}, { claim: { queue: "q" } }])("[L10] a failure goes to 0.3.0 without its stack: %j", async (more) => {
  const [gateway, writes] = [new Gateway(), [] as string[]];
  const reported = { type: "reported", reports: ["ok"] } as const;
  const claimed = { type: "claimed", jobs: [], token: revision(0), leaseMs: 5000, next: null } as const;
  const answer = "claim" in more ? ({ type: "exchanged", reported, claimed } as const) : reported;
  gateway.context = contextWith(async (_port, _address, payload) => {
    const isVersion = asksVersion(payload);
    if (!isVersion) writes.push(payload);
    const reply = isVersion ? nothing : outcome({ type: "jobs", answer, revision: revision(2) }, 2);
    return Promise.resolve(encodeClientReply(reply).replace(/"semantics":\d+/, '"semantics":6'));
  });
  const attempts = [{ id: "q:2-0", token: 3, failed: { message: "no mailbox", stack: "at send" } }];
  expect((await gateway.root.send("POST /attempts", { attempts, ...more })).status).toBe(200);
  expect(writes).toEqual([expect.stringContaining("no mailbox")]);
  expect([writes.join().includes("at send"), writes.join().includes("/workers")]).toEqual([false, "claim" in more]);
});

describe("the settings of a queue", () => {
  /** Sends a request to a replica of version 0.3.0. @returns the status, and the writes that reached the replica. */
  async function sent(line: string, body: object): Promise<readonly [number, readonly string[]]> {
    const [gateway, writes] = [new Gateway(), [] as string[]];
    const answer = { type: "configured", settings: defaultSettings } as const;
    gateway.context = contextWith(async (_port, _address, payload) => {
      const isVersion = asksVersion(payload);
      if (!isVersion) writes.push(payload);
      const reply = isVersion ? nothing : outcome({ type: "jobs", answer, revision: revision(2) }, 2);
      return Promise.resolve(encodeClientReply(reply).replace(/"semantics":\d+/, '"semantics":6'));
    });
    return [(await gateway.root.send(line, body)).status, writes];
  }

  it.each([
    ["PUT", { perGroup: 1, timeout: 9 }],
    ["PUT", { perGroup: 1, ordered: true, paused: false }],
    ["PATCH", { perGroup: 1, ordered: true }],
  ])("[L10] go to a replica of 0.3.0 without a setting that it cannot decode: %s %j", async (method, body) => {
    const [code, writes] = await sent(`${method} /queues/q`, body);
    expect([code, writes]).toEqual([200, [expect.stringContaining("perGroup")]]);
    expect(writes.join()).not.toContain("ordered");
  });

  it.each(["PUT", "PATCH"])("[L10] are refused if such a setting is not the default: %s", async (method) => {
    expect(await sent(`${method} /queues/q`, { ordered: false })).toEqual([503, []]);
  });

  it("[L10] are in an outcome as version 0.3.0 stores them", () => {
    const packed = (ordered: boolean): string =>
      JSON.stringify(jobResultCodec.pack({ type: "configured", settings: { ...defaultSettings, ordered } }));
    expect(packed(true)).toBe(
      '["q",{"leaseMs":30000,"attempts":10,"concurrency":null,"perGroup":null,"startWithinMs":1209600000,"push":null,' +
        '"paused":false,"rate":null,"ratePerGroup":null,"backoff":{"delayMs":5000,"factor":2,"maxMs":3600000,"jitter":0.5},' +
        '"timeoutMs":null}]',
    );
    expect(jobResultCodec.read(JSON.parse(packed(false)))).toMatchObject({ settings: { ordered: false } });
  });
});

describe("large requests", () => {
  it("[L16] are not sent to a replica with semantics 5, which could not decode them", async () => {
    const sent: string[] = [];
    const context = contextWith(async (_port, _address, payload) => {
      sent.push(asksVersion(payload) ? "version" : "write");
      return Promise.resolve(encodeClientReply(nothing).replace(/"semantics":\d+/, '"semantics":5'));
    });
    const large = { ...request, operation: put("a", "x".repeat(limits.requests.earlierValueBytes + 1)) };
    const reply = await askOneReplica(context, large, context.now() + 1_000, "wnam");
    expect([reply, sent]).toMatchObject([{ failure: "unknown-semantics", outcome: "not-applied" }, ["version"]]);
  });

  it("are refused at once if escapes make them longer than a message", async () => {
    const { ask, asked } = replica(false, each());
    const one = { ...request, operation: put("\u0001".repeat(1000), "x".repeat(1500)) };
    const reply = await ask({ type: "batch", requests: Array.from({ length: 1000 }, () => one) });
    const refusal = { failure: "too-large", outcome: "not-applied" };
    expect([reply, asked]).toMatchObject([{ replies: Array.from({ length: 1000 }, () => refusal) }, []]);
  });
});

describe("[L10] the version of a replica", () => {
  /** A replica that answers after 10 ms. It leaves the writes unanswered while `isSilent`. */
  function slowReplica() {
    const state = { isSilent: false, versionCalls: 0 };
    const context = contextWithTimers(async (_port, _address, payload, timeoutMs) => {
      const decoded = decodeClientRequest(payload);
      if (!decoded.ok) throw new Error(JSON.stringify(decoded.why));
      const isVersion = asksVersion(payload);
      state.versionCalls += Number(isVersion);
      const isLost = state.isSilent && !isVersion;
      await new Promise((resolve) => setTimeout(resolve, isLost ? timeoutMs : 10));
      const [one, { body }] = [isVersion ? nothing : outcome(told(1)), decoded];
      const reply = body.type === "batch" ? ({ type: "batch", replies: body.requests.map(() => one) } as const) : one;
      return isLost ? null : encodeClientReply(reply);
    });
    const write = async (count: number): Promise<unknown> => {
      const writes = Array.from({ length: count }, async () =>
        askOneReplica(context, request, Date.now() + 1_000, "wnam"),
      );
      return Promise.all([...writes, vi.advanceTimersByTimeAsync(2_000)]);
    };
    return { state, write };
  }
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it("is asked for in shared calls", async () => {
    const { state, write } = slowReplica();
    await write(100);
    expect(state.versionCalls).toBe(2);
  });

  it("is not forgotten after a timeout", async () => {
    const { state, write } = slowReplica();
    state.isSilent = true;
    await write(1);
    await write(1);
    expect(state.versionCalls).toBe(1);
  });
});
