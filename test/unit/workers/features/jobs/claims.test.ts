/** The gateway's side of claims, against one store behind replicas whose replies a test changes. Time is virtual. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { ClaimRequest, ClientReply, ClientRequest, WriteRequest } from "../../../../../src/replica/messages.ts";
import { answer } from "../../../../../src/replica/reads/query.ts";
import { failed } from "../../../../../src/replica/replies.ts";
import { Step } from "../../../../../src/replica/step.ts";
import { withClaimedJobs } from "../../../../../src/replica/jobs/claimed-jobs.ts";
import { instant, requestId } from "../../../../../src/support/brand.ts";
import { decodeClientRequest, encodeClientReply } from "../../../../../src/wire/client-codec.ts";
import { claimResponse } from "../../../../../workers/features/jobs/routes/claim-response.ts";
import { claim, reportAndClaim, type Claim } from "../../../../../workers/features/jobs/claims.ts";
import { done, Jobs } from "../../../../support/store/job-driver.ts";
import { contextWithTimers } from "../../../../support/gateway/context.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const sleep = async (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));

class Replicas {
  readonly jobs = new Jobs();
  readonly context = contextWithTimers(async (_port, { region }, message, timeoutMs, onAlive) => {
    // One sign of life covers the whole call.
    onAlive?.(timeoutMs);
    return this.#call(region, message);
  });
  /** The kinds of the requests, and their regions. */
  readonly requests: string[] = [];
  readonly regions: string[] = [];
  readonly consistencies: string[] = [];
  readonly client = new AbortController();
  leader: string | null = null;
  /** Replaces a reply. Null loses it. */
  disturb: (kind: string, reply: ClientReply) => ClientReply | null = (_, reply) => reply;
  refusesHolds = false;
  readonly #withdrawn = new Set<string>();

  wanted(parts: Partial<Claim> = {}): Claim {
    const { signal } = this.client;
    return { queue: "encode", max: 1, waitMs: 0, worker: null, client: "", identity: null, signal, ...parts };
  }

  /** Reports a job that was claimed before, and claims the next one. */
  async exchange(parts: Partial<Claim> = {}) {
    const { jobs, token } = this.jobs.claim();
    const report = {
      type: "report",
      reports: [{ queue: "encode", job: jobs[0] ?? "", token, update: done() }],
    } as const;
    const request = { method: "POST", path: "/attempts", condition: "always", body: new Uint8Array(0) };
    return reportAndClaim(this.context, new Headers(), request, report, this.wanted(parts));
  }

  async #call(region: string, message: string): Promise<string | null> {
    const decoded = decodeClientRequest(message);
    if (!decoded.ok) throw new Error(JSON.stringify(decoded.why));
    const kind = kindOf(decoded.body);
    if (kind !== "get") this.requests.push(kind);
    this.regions.push(region);
    if (decoded.body.type === "read") this.consistencies.push(decoded.body.consistency.type);
    const reply = this.disturb(kind, await this.#reply(decoded.body));
    if (reply === null) return null;
    return encodeClientReply(reply, this.leader);
  }

  async #reply(request: ClientRequest): Promise<ClientReply> {
    if (request.type === "write") return this.#write(request);
    if (request.type === "claim") return this.#hold(request);
    const query = request.type === "read" ? request.query : ({ type: "claimable", queue: "encode" } as const);
    const { store, now } = this.jobs;
    return { type: "result", result: answer(store, query, instant(now)), revision: store.revision, ageMs: 0 };
  }

  async #hold({ write, waitMs }: ClaimRequest): Promise<ClientReply> {
    if (this.refusesHolds) return failed("overloaded", "not-applied", "");
    if (waitMs === 0) this.#withdrawn.add(write.id);
    for (const until = Date.now() + waitMs; Date.now() < until && !this.#withdrawn.has(write.id); await sleep(10)) {
      if (this.jobs.store.claimable("encode", this.jobs.now).inMs === 0) return this.#write(write);
    }
    return this.#reply({ type: "status", digest: false });
  }

  #write({ id, operation }: WriteRequest): ClientReply {
    const { store } = this.jobs;
    const isRepeated = store.remembered(id) !== null;
    const stored = this.jobs.one(operation, { id });
    const outcome = isRepeated ? stored : withClaimedJobs(new Step(instant(0)), store, operation, stored);
    return { type: "outcome", outcome, revision: store.revision };
  }
}

function kindOf(request: ClientRequest): string {
  if (request.type === "claim") return request.waitMs === 0 ? "withdraw" : "hold";
  if (request.type === "read") return request.query.type;
  return request.type === "write" && request.operation.type === "jobs" ? request.operation.command.type : request.type;
}

async function after<Result>(ms: number, work: Promise<Result>): Promise<Result | "pending"> {
  work.catch(() => undefined);
  await vi.advanceTimersByTimeAsync(ms);
  return Promise.race([work, Promise.resolve("pending" as const)]);
}

it("[J4] only a linearizable read shows a claim that no job is ready", async () => {
  const replicas = new Replicas();
  await after(0, claim(replicas.context, replicas.wanted()));
  expect([replicas.requests, replicas.consistencies]).toEqual([["claimable"], ["linearizable"]]);
});

describe("[J16] a report with a claim", () => {
  it("is one request to a replica", async () => {
    const replicas = new Replicas();
    replicas.jobs.add({}, { data: 2 });
    expect(await after(0, replicas.exchange())).toMatchObject({
      reported: { reports: ["ok"] },
      claimed: { jobs: [{ data: "2", attempt: 1 }], waited: "no" },
    });
    expect(replicas.requests).toEqual(["exchange"]);
  });

  it("gets the same job after a lost reply", async () => {
    const replicas = new Replicas();
    replicas.jobs.add({}, { data: 2, key: "k" }, {});
    replicas.disturb = (_, reply) => (replicas.requests.length === 1 ? null : reply);
    expect(await after(0, replicas.exchange())).toMatchObject({ claimed: { jobs: [{ data: "2", key: "k" }] } });
    expect([replicas.requests, replicas.jobs.state.running]).toEqual([["exchange", "exchange", "named-jobs"], 1]);
  });

  it("does not get a job that another worker has claimed before the repetition", async () => {
    const replicas = new Replicas();
    const [, job = ""] = replicas.jobs.add({}, {});
    replicas.disturb = (_, reply) => {
      if (replicas.requests.length > 1) return reply;
      replicas.jobs.report(job, replicas.jobs.job(job).token, { type: "released" });
      replicas.jobs.claim();
      return null;
    };
    expect(await after(0, replicas.exchange())).toMatchObject({ claimed: { jobs: [] } });
    expect(replicas.jobs.job(job).state).toBe("running");
  });

  it("[U1] succeeds without jobs if they cannot be read, and releases them", async () => {
    const replicas = new Replicas();
    replicas.jobs.add({}, {});
    replicas.disturb = (kind, reply) => (replicas.requests.length === 1 || kind === "named-jobs" ? null : reply);
    expect(await after(100, replicas.exchange())).toMatchObject({
      reported: { reports: ["ok"] },
      claimed: { jobs: [] },
    });
    expect(replicas.jobs.state).toMatchObject({ done: 1, waiting: 1, running: 0 });
  });
});

describe("[J17] a waiting claim", () => {
  it("reads once, waits at the leader, and writes nothing", async () => {
    const replicas = new Replicas();
    replicas.leader = "weur";
    const waiting = claim(replicas.context, replicas.wanted({ waitMs: 12_000 }));
    expect([await after(11_990, waiting), await after(10, waiting)]).toMatchObject(["pending", { jobs: [] }]);
    expect(replicas.requests).toEqual(["claimable", "hold", "hold", "hold"]);
    expect([replicas.regions, replicas.jobs.store.appliedSlot]).toEqual([["wnam", "weur", "weur", "weur"], 0]);
  });

  it.each([
    { name: "holds the claim", isRefused: false, ms: 10, mostRequests: 5, waited: "at-replica" },
    { name: "refuses to hold it", isRefused: true, ms: 250, mostRequests: 60, waited: "at-gateway" },
  ])("gets a new job within $ms ms if the replica $name", async ({ isRefused, ms, mostRequests, waited }) => {
    const replicas = new Replicas();
    replicas.refusesHolds = isRefused;
    const waiting = claim(replicas.context, replicas.wanted({ waitMs: 20_000 }));
    await after(6001, waiting);
    expect(replicas.requests.length).toBeLessThan(mostRequests);
    replicas.jobs.add({ data: 1 });
    expect(await after(ms, waiting)).toMatchObject({ jobs: [{ data: "1" }], waited });
  });

  it.each([null, failed("no-quorum", "unknown", "")])("gets its job although the reply is %j", async (instead) => {
    const replicas = new Replicas();
    replicas.disturb = (kind, reply) => (kind === "hold" ? instead : reply);
    const waiting = claim(replicas.context, replicas.wanted({ waitMs: 20_000 }));
    await after(5, waiting);
    replicas.jobs.add({ data: 1 }, { data: 2 });
    expect(await after(10, waiting)).toMatchObject({ jobs: [{ data: "1" }] });
    expect([replicas.jobs.state.running, replicas.regions.at(-1)]).toEqual([1, instead === null ? "enam" : "wnam"]);
  });

  it("is withdrawn when its client leaves", async () => {
    const replicas = new Replicas();
    const waiting = claim(replicas.context, replicas.wanted({ waitMs: 20_000 }));
    await after(5, waiting);
    replicas.client.abort();
    expect(await after(10, waiting)).toMatchObject({ jobs: [] });
    expect(replicas.requests).toEqual(["claimable", "hold", "withdraw"]);
  });

  it("releases a job that it gets while its client leaves", async () => {
    const replicas = new Replicas();
    replicas.disturb = (kind, reply) => (kind === "hold" && replicas.client.abort(), reply);
    const waiting = claim(replicas.context, replicas.wanted({ waitMs: 20_000 }));
    await after(5, waiting);
    const [job = ""] = replicas.jobs.add({});
    await after(100, waiting);
    expect([replicas.requests.at(-1), replicas.jobs.job(job)]).toMatchObject([
      "report",
      { state: "waiting", attempts: 0 },
    ]);
  });

  it.each([false, true])(
    "starts a last attempt with a second command, unless its client has left (%s)",
    async (left) => {
      const replicas = new Replicas();
      replicas.disturb = (kind, reply) => (left && kind === "hold" && replicas.client.abort(), reply);
      const waiting = claim(replicas.context, replicas.wanted({ waitMs: 20_000 }));
      await after(5, waiting);
      replicas.jobs.add({ attemptsMax: 1 });
      expect(await after(10, waiting)).toMatchObject(left ? { jobs: [] } : { jobs: [{}], waited: "at-gateway" });
      expect(replicas.requests).toEqual(["claimable", "hold", left ? "withdraw" : "exchange"]);
    },
  );

  it.each([
    [1, "synod.example", "waiting"],
    [2, "synod.example", "running"],
    [1, "127.0.0.1", "running"],
  ])("for a job with %i attempts at %s, whose client's reset takes 50 ms, leaves it %s", async (most, host, state) => {
    const replicas = new Replicas();
    const request = new Request(`http://${host}/`, { signal: replicas.client.signal });
    const responding = claim(replicas.context, replicas.wanted({ waitMs: 20_000 })).then(async (claimed) =>
      claimResponse(replicas.context, request, claimed, {}).text(),
    );
    await after(5, responding);
    const [job = ""] = replicas.jobs.add({ attemptsMax: most });
    await after(55, responding);
    replicas.client.abort();
    await after(100, responding);
    expect(replicas.jobs.job(job).state).toBe(state);
  });

  it("pauses between commands that get no job", async () => {
    const replicas = new Replicas();
    replicas.jobs.add({ delayMs: 60_000 });
    vi.spyOn(replicas.jobs.store, "claimable").mockReturnValue({ inMs: 0, leaseMs: 5000 });
    await after(1000, claim(replicas.context, replicas.wanted({ waitMs: 1000 })));
    expect(replicas.requests.filter((kind) => kind === "hold")).toHaveLength(10);
  });
});

describe("[J41] a claim with a key", () => {
  const identity = { id: requestId("key/k") };

  it("ends after a command that got no job", async () => {
    const replicas = new Replicas();
    const waiting = claim(replicas.context, replicas.wanted({ waitMs: 20_000, identity }));
    expect(await after(6000, waiting)).toBe("pending");
    vi.spyOn(replicas.jobs.store, "claimable").mockReturnValue({ inMs: 0, leaseMs: 5000 });
    expect(await after(10, waiting)).toMatchObject({ jobs: [] });
    expect(replicas.requests).toEqual(["claimable", "hold", "hold"]);
  });

  it("starts a last attempt", async () => {
    const replicas = new Replicas();
    const waiting = claim(replicas.context, replicas.wanted({ waitMs: 20_000, identity }));
    await after(5, waiting);
    replicas.jobs.add({ attemptsMax: 1 });
    expect(await after(10, waiting)).toMatchObject({ jobs: [{ attempt: 1 }] });
  });
});

it("[J18] claims have the same lease group only if their worker, or else their client, is the same", async () => {
  const replicas = new Replicas();
  const workers = [{ worker: "a" }, { worker: "a", client: "x" }, { worker: "b" }, { client: "x" }, { client: "y" }];
  replicas.jobs.add(...workers.map(() => ({})));
  for (const parts of workers) await after(0, claim(replicas.context, replicas.wanted(parts)));
  const groups = replicas.jobs.store.leases("", 9).map(({ group }) => group ?? "");
  expect(groups.map((group) => groups.indexOf(group))).toEqual([0, 0, 2, 3, 4]);
  expect(groups[0]).toMatch(/^wnam\/workers#/);
  // After a claim that got all its jobs, the next ones skip the read.
  expect(replicas.requests).toEqual(["claimable", ...workers.map(() => "exchange")]);
});
