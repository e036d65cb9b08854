/** Proposals at a gateway that knows no set of acceptors yet. */
import { describe, expect, it } from "vitest";
import { decisionSubject } from "../../../../../src/paxos/messages.ts";
import { AcceptorStorage } from "../../../../../workers/objects/acceptor/storage/acceptor-storage.ts";
import {
  asksForVote,
  Deployment,
  elsewhere,
  first,
  Gateway,
  initialized,
  isOfType,
  tripMs,
  type Call,
} from "../regions/deployment.ts";
import { hanging, idsOf, votesIn, warmGateway } from "./observing.ts";

const hasPiggyback = ({ message }: Call): boolean => message.includes('"prepares":{');
const isPlainPrepare = (call: Call): boolean => isOfType(call, "prepare") && !isOfType(call, "identify");
const toAcceptors = (calls: readonly Call[]): readonly Call[] =>
  calls.filter(({ by, port }) => by === "gateway" && port === "acceptor");

const promisedIn = (deployment: Deployment, region: string): unknown =>
  new AcceptorStorage(deployment.acceptorSql(region)).subjectState(decisionSubject("d")).promised;

describe("[F14] a new gateway", () => {
  it.each(["wnam", "oc"])("in %s needs the time and the calls of a warm one", async (home) => {
    const { deployment } = await initialized();
    const measured = [];
    for (const gateway of [deployment.gateway(home), await warmGateway(deployment, home)]) {
      const from = deployment.calls.length;
      const { status, tookMs } = await gateway.send(`PUT /decisions/d${measured.length}`, "v");
      await deployment.pass(5_000);
      measured.push({ status, tookMs, calls: toAcceptors(deployment.calls.slice(from)).length });
    }
    const expected = { status: 201, tookMs: home === "wnam" ? tripMs : 2 * tripMs, calls: 6 };
    expect(measured).toEqual([expected, expected]);
  });

  it("learns a chosen value from the promises alone", async () => {
    const { deployment, gateway } = await initialized();
    await gateway.must("PUT /decisions/d", "first");
    await deployment.pass(1_000);
    const calls = await deployment.callsOf(async () => {
      const result = await deployment.gateway("oc").send("PUT /decisions/d", "second");
      expect(result).toMatchObject({ status: 200, json: { value: "first" }, tookMs: tripMs });
    });
    expect(toAcceptors(calls).map(hasPiggyback)).toEqual([true, true, true]);
  });

  it("[P7] counts a vote whose reply came too late for its ballot, and so starts no other", async () => {
    const { deployment, gateway } = await initialized();
    const missesVote = (call: Call): boolean => call.to.region === "enam" && asksForVote(call);
    deployment.fate = (call) => (missesVote(call) ? "lost" : 0);
    await gateway.must("PUT /decisions/d", "first");
    deployment.fate = (call) =>
      missesVote(call) || call.by !== "gateway" ? "lost" : call.to.region === "weur" ? 200 : 0;
    const calls = await deployment.callsOf(async () => {
      const result = await deployment.gateway("wnam").send("PUT /decisions/d", "second");
      expect(result).toMatchObject({ status: 200, json: { value: "first", acceptors: ["weur", "wnam"] } });
    });
    expect(toAcceptors(calls).filter(isPlainPrepare)).toEqual([]);
  });

  it("[P2] takes a new ballot when its piggybacked one has failed", async () => {
    const { deployment } = await initialized();
    // Only the votes of the first ballot are lost.
    let isFirstBallot = true;
    deployment.fate = (call) => {
      if (isPlainPrepare(call) && !asksForVote(call)) isFirstBallot = false;
      return isFirstBallot && asksForVote(call) ? "lost" : 0;
    };

    expect((await deployment.gateway("wnam").send("PUT /decisions/d", "v")).status).toBe(201);
    expect(promisedIn(deployment, "wnam")).toMatchObject({ round: 2 });
  });

  it("searches once for each group of concurrent proposals", async () => {
    const { deployment } = await initialized();
    const { context } = deployment.gateway("oc");
    const gateway = new Gateway(deployment, { ...context, coalesces: true });
    const calls = await deployment.callsOf(async () => {
      const proposals = idsOf(100).map(async (id) => gateway.start(`PUT /decisions/${id}`, id));
      const results = await deployment.until(Promise.all(proposals));
      expect(results.filter(({ status }) => status === 201)).toHaveLength(100);
    });
    expect(toAcceptors(calls).length).toBeLessThanOrEqual(18);
  });

  it("sends no prepare for a read", async () => {
    const { deployment } = await initialized();
    await deployment.gateway("oc").send("GET /decisions/d");
    expect(deployment.calls.filter(hasPiggyback)).toEqual([]);
  });

  it("founds a namespace, and then sends its prepare again", async () => {
    const deployment = new Deployment();
    expect((await deployment.gateway("wnam").send("PUT /decisions/d", "v")).status).toBe(201);
    expect(deployment.calls.filter(isPlainPrepare)).toHaveLength(3);
    await deployment.pass(1_000);
    for (const region of first) expect(await votesIn(deployment, region)).toEqual(["v"]);
  });

  it.each(first)("does not wait for %s if that hangs", async (region) => {
    const { deployment } = await initialized();
    deployment.fate = hanging(region);
    const { status, tookMs } = await deployment.gateway("oc").send("PUT /decisions/d", "v");
    expect({ status, tookMs }).toEqual({ status: 201, tookMs: 2 * tripMs });
  });

  it("decides beside an acceptor that has lost its storage, and writes nothing there", async () => {
    const { deployment } = await initialized();
    deployment.wipe("wnam");
    expect((await deployment.gateway("wnam").send("PUT /decisions/d", "v")).json).toMatchObject({
      yours: true,
      acceptors: ["enam", "weur"],
    });
    expect(promisedIn(deployment, "wnam")).toBeNull();
  });

  it("gets no promise from a set in other regions than its own", async () => {
    const { deployment } = await initialized();
    const { json } = await deployment.gateway("wnam", "wnam,enam,apac").send("PUT /decisions/d", "v");
    expect(json).toMatchObject({ code: "wrong-regions", outcome: "not-applied" });
    expect(first.map((region) => promisedIn(deployment, region))).toEqual([null, null, null]);
  });

  it("does not count the promise of an acceptor that has missed a change of the set", async () => {
    const { deployment, gateway } = await initialized();
    deployment.down.add("weur");
    await gateway.change(elsewhere);
    await gateway.must("PUT /decisions/d", "first");
    await deployment.pass(10_000);
    deployment.down.clear();
    // The stale acceptor's promise arrives after a pointer to the new set.
    deployment.fate = ({ to }) => (to.region === "weur" ? 10 : 0);
    expect((await deployment.gateway("oc").send("PUT /decisions/d", "second")).json).toMatchObject({ value: "first" });
    expect(promisedIn(deployment, "weur")).not.toBeNull();
  });

  it("fails a request of several proposals as a whole if it finds no set", async () => {
    const deployment = new Deployment();
    deployment.down.add("weur");
    const proposals = idsOf(2).map((id) => ({ id, value: id }));
    const { json } = await deployment.gateway("wnam").send("POST /decisions", { proposals });
    expect(json).toMatchObject({ status: 503, code: "founding-incomplete", outcome: "not-applied" });
  });
});

it("[P8] a later rival does not interrupt the first proposer", async () => {
  const { deployment } = await initialized();
  for (const id of idsOf(10)) {
    const proposals = [0, 1, 2, 3].map(async (at) => {
      await deployment.sleep(10 * at);
      return deployment.gateway("oc").start(`PUT /decisions/${id}`, `rival ${at}`);
    });
    const [earliest] = await deployment.until(Promise.all(proposals));
    expect(earliest).toMatchObject({ status: 201, tookMs: 2 * tripMs });
  }
});
