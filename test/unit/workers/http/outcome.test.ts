/** The outcome that clients receive when a write fails midway, with scripted replicas and acceptors (U1). */
import { afterEach, describe, expect, it, vi } from "vitest";
import { logTime, requestId, revision } from "../../../../src/support/brand.ts";
import { utf8 } from "../../../../src/support/bytes.ts";
import type { ClientReply, ClientRequest, Failure, WriteRequest } from "../../../../src/replica/messages.ts";
import { userKey } from "../../../../src/store/shared/key-space.ts";
import { decodeClientRequest, encodeClientReply } from "../../../../src/wire/client-codec.ts";
import { Call } from "../../../../workers/compat/consul/call.ts";
import { register } from "../../../../workers/compat/consul/services/catalog-register.ts";
import { consulErrorOf } from "../../../../workers/compat/consul/errors.ts";
import { etcdErrorOf } from "../../../../workers/compat/etcd/errors.ts";
import type { RequestContext } from "../../../../workers/context.ts";
import { Problem } from "../../../../workers/http/responses/problems.ts";
import { askBatch } from "../../../../workers/replica-client/batches.ts";
import { write, writeAs } from "../../../../workers/replica-client/writes.ts";
import { Pipeline } from "../../../../workers/features/keys/routes/pipeline.ts";
import { contextWith } from "../../../support/gateway/context.ts";
import { OneStore } from "../../../support/gateway/one-store.ts";
import { leadersOf } from "../../../../workers/replica-client/memory/leaders.ts";

const key = userKey(utf8("a"));
const done: ClientReply = {
  type: "outcome",
  outcome: { type: "put", revision: revision(2), version: 1, createRevision: revision(2), renewedOnly: false },
  revision: revision(2),
};
const failed = (failure: Failure, outcome: "not-applied" | "unknown" = "not-applied"): ClientReply => ({
  type: "failed",
  failure,
  outcome,
  detail: failure,
});

/** The replies of the replicas, in the order in which they are asked. Null means a lost reply. */
type Answers = readonly ((request: ClientRequest) => ClientReply | null)[];

function replicas(answers: Answers) {
  const asked: ClientRequest[] = [];
  const context = contextWith(async (_port, _to, message) => {
    const decoded = decodeClientRequest(message);
    if (!decoded.ok) throw new Error(JSON.stringify(decoded.why));
    const reply = answers[asked.length]?.(decoded.body) ?? null;
    asked.push(decoded.body);
    return Promise.resolve(reply === null ? null : encodeClientReply(reply));
  });
  return { context, asked };
}

/** Gives the same reply to each part of a batch. */
const toAll =
  (reply: ClientReply) =>
  (request: ClientRequest): ClientReply =>
    request.type === "batch" ? { type: "batch", replies: request.requests.map(() => reply) } : reply;
const lost = (): null => null;

const writing = (id: string): WriteRequest => ({
  type: "write",
  id: requestId(id),
  deadline: logTime(1),
  operation: { type: "delete", key, condition: { type: "always" } },
});

const told = (error: unknown): unknown => (error instanceof Problem ? [error.code, error.options.outcome] : error);

afterEach(() => void vi.restoreAllMocks());

/** The first replica rejects the write, and the replies of the others are lost. */
const halfway: Answers = [toAll(failed("no-quorum")), lost, lost];

describe("a write that the first replica refused and the next may have applied", () => {
  it("[U1] is unknown in a batch", async () => {
    const { context } = replicas(halfway);
    const parts = await askBatch(context, [writing("random/a"), writing("random/b")]);
    expect(parts.map((part) => part.type === "problem" && told(part.problem))).toEqual([
      ["no-quorum", "unknown"],
      ["no-quorum", "unknown"],
    ]);
  });

  it("[U1] is unknown in a pipeline", async () => {
    const { context } = replicas(halfway);
    const frame = await new Promise<string>((resolve) => {
      const pipeline = new Pipeline(context, {
        unread: 0,
        lacksRoom: false,
        send: resolve,
        close: (_, reason) => resolve(reason),
      });
      pipeline.take(JSON.stringify({ requests: [{ id: 1, put: { key: "a", value: "1" } }] }));
    });
    expect(JSON.parse(frame)).toMatchObject({ results: [{ problem: { code: "no-quorum", outcome: "unknown" } }] });
  });

  it("[U1] is unknown alone", async () => {
    const { context } = replicas(halfway);
    const asked = { method: "DELETE", path: "/kv/a", condition: "always", body: new Uint8Array(0) };
    const writes = write(context, new Headers(), asked, writing("random/a").operation, "deleted");
    expect(await writes.catch(told)).toEqual(["no-quorum", "unknown"]);
  });
});

/** The ways in which a replica can fail to acknowledge a write. */
const handlings = {
  lost,
  "no-quorum": toAll(failed("no-quorum")),
  "passed on in vain": toAll(failed("no-quorum", "unknown")),
  overloaded: toAll(failed("overloaded")),
} as const;
type Handling = keyof typeof handlings;
const allHandlings = Object.keys(handlings) as Handling[];
const orders = allHandlings.flatMap((a) => allHandlings.flatMap((b) => allHandlings.map((c) => [a, b, c] as const)));

/** After `overloaded`, the gateway asks no further replica. */
function plainOutcome(order: readonly Handling[]): string {
  const asked = order.includes("overloaded") ? order.slice(0, order.indexOf("overloaded")) : order;
  return asked.some((handling) => handling === "lost" || handling === "passed on in vain") ? "unknown" : "not-applied";
}

describe("a write that no replica acknowledges, for any combination of failures", () => {
  const askers = {
    alone: async (context: RequestContext) =>
      writeAs(context, { identity: { id: requestId("a") }, guard: null, operation: writing("a").operation }, "deleted"),
    "in a batch": async (context: RequestContext) => {
      const [part] = await askBatch(context, [writing("random/a"), writing("random/b")]);
      throw part?.type === "problem" ? part.problem : new Error("it has an answer");
    },
  };

  it.each(Object.entries(askers))("[U1] is not applied only if no replica can still apply it (%s)", async (_, ask) => {
    for (const order of orders) {
      const { context } = replicas(order.map((handling) => handlings[handling]));
      const error: unknown = await ask(context).catch((thrown: unknown) => thrown);
      const outcome = error instanceof Problem ? error.options.outcome : error;
      expect([order, outcome]).toEqual([order, plainOutcome(order)]);
    }
  });
});

it("[U1] a batch that every replica refused was not applied", async () => {
  const { context } = replicas([toAll(failed("no-quorum")), toAll(failed("catching-up")), toAll(failed("no-quorum"))]);
  const [part] = await askBatch(context, [writing("random/a")]);
  expect(part?.type === "problem" && told(part.problem)).toEqual(["no-quorum", "not-applied"]);
});

it("[U1] parts of a batch keep their answers when the question about the others fails", async () => {
  vi.spyOn(console, "error").mockImplementation(() => undefined);
  const { context } = replicas([() => ({ type: "batch", replies: [done, failed("catching-up")] })]);
  let calls = 0;
  const breaking = {
    ...context,
    address(region: string) {
      calls += 1;
      if (calls > 1) throw new Error("a mistake in the gateway");
      return context.address(region);
    },
  };
  const parts = await askBatch(breaking, [writing("random/a"), writing("random/b")]);
  expect(parts.map((part) => (part.type === "answer" ? part.reply.type : told(part.problem)))).toEqual([
    "outcome",
    ["catching-up", "unknown"],
  ]);
});

describe("a write with an unknown outcome", () => {
  const unknown = new Problem("overloaded", "too much is waiting", { outcome: "unknown" });
  const refused = new Problem("overloaded", "too much is waiting", { outcome: "not-applied" });

  it("[U1] is the only write that etcd's clients see as a timeout", () => {
    expect([unknown, refused].map((problem) => etcdErrorOf(problem).message)).toEqual([
      "etcdserver: request timed out",
      "etcdserver: too many requests",
    ]);
  });

  it("[U1] is the only write that Consul's clients see as a server error", () => {
    const [inDoubt, certain] = [unknown, refused].map((problem) => consulErrorOf(problem, "PUT"));
    expect([inDoubt?.status, certain?.status]).toEqual([500, 429]);
    expect(inDoubt?.message).toContain("may have been carried out");
  });
});

describe("a registration at Consul's catalogue", () => {
  it("[U2] is one write, so that nothing was done when it is refused", async () => {
    const store = new OneStore();
    store.before = ({ type }) => (type === "write" ? "refused" : "answered");
    const body = { Node: "n", Address: "10.0.0.1", Service: { ID: "w", Service: "web" }, Check: { Name: "c" } };
    const request = new Request("http://synod.test/v1/catalog/register", {
      method: "PUT",
      body: JSON.stringify(body),
    });
    const error: unknown = await register(new Call(store.context, request, "")).catch((thrown: unknown) => thrown);
    const requests = store.asked.flatMap((one): readonly ClientRequest[] =>
      one.type === "batch" ? one.requests : [one],
    );
    const writes = requests.filter(({ type }) => type === "write");
    expect([writes.length, consulErrorOf(error, "PUT").status]).toEqual([1, 429]);
  });
});

describe("a write that was applied", () => {
  const asked = { method: "PUT", path: "/kv/a", condition: "always", body: utf8("1") };
  const operation = { type: "put", key, value: utf8("1"), condition: { type: "always" } } as const;

  it("[U1] succeeds even if updating the gateway's cache fails", async () => {
    vi.spyOn(console, "error").mockImplementation(() => undefined);
    const { context } = replicas([toAll(done), lost, lost]);
    vi.spyOn(leadersOf(context), "carried").mockImplementation(() => {
      throw new Error("a mistake in the gateway's memory");
    });
    expect((await write(context, new Headers(), asked, operation, "put")).outcome).toMatchObject({ revision: 2 });
  });

  it.each([{}, { "idempotency-key": "k" }])(
    "[X1] was sent to every replica under one id and one deadline: %j",
    async (headers) => {
      const { context, asked: requests } = replicas([lost, toAll(failed("catching-up")), toAll(done)]);
      let now = 1_800_000_000_000;
      const later = { ...context, now: () => (now += 1) };
      await write(later, new Headers(headers), asked, operation, "put");
      const identities = requests.map((request) =>
        request.type === "write" ? [request.id, request.deadline, request.fingerprint] : null,
      );
      expect(identities).toHaveLength(3);
      expect(identities[0]?.[1]).toBeGreaterThan(now);
      expect(new Set(identities.map((identity) => JSON.stringify(identity))).size).toBe(1);
    },
  );
});
