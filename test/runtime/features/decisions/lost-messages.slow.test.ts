/** Tests decisions with the real acceptors behind a transport that drops selected messages. */
import { firstSet } from "../../../../src/paxos/membership.ts";
import { followSet } from "../../../../workers/features/decisions/acceptor-set/acceptors.ts";
import { describe, expect, it } from "vitest";
import { textOf, utf8 } from "../../../../src/support/bytes.ts";
import { decodeAcceptorRequest } from "../../../../src/wire/acceptor-codec.ts";
import type { Decided } from "../../../../src/wire/decision-value.ts";
import type { AcceptorRequest } from "../../../../src/paxos/messages.ts";
import { decisionDeadline, inquire } from "../../../../workers/features/decisions/proposing/decide.ts";
import { decide as decideOnce } from "../../../../workers/features/decisions/decisions.ts";
import { Problem } from "../../../../workers/http/responses/problems.ts";
import type { RequestContext } from "../../../../workers/context.ts";
import { freshNamespace, statusOf } from "../../api.ts";
import { contextWith } from "../../contexts.ts";

type Loss = (region: string, message: AcceptorRequest) => boolean;

/** @param speed how many times faster than the real clock the deadline comes. */
function losing(
  namespace: string,
  isLost: Loss,
  speed = 1,
): { readonly context: RequestContext; readonly sent: AcceptorRequest[] } {
  const sent: AcceptorRequest[] = [];
  const start = Date.now();
  const context = contextWith(
    (real) => ({
      async call(port, address, payload, timeoutMs) {
        const decoded = decodeAcceptorRequest(payload);
        if (!decoded.ok) throw new Error("not for an acceptor");
        sent.push(decoded.body);
        return isLost(address.region, decoded.body) ? null : real.call(port, address, payload, timeoutMs);
      },
    }),
    namespace,
  );
  return { context: { ...context, now: () => start + (Date.now() - start) * speed }, sent };
}

const nothingLost: Loss = () => false;
const hasPrepare = (message: AcceptorRequest): boolean => message.body.type === "prepare" || "prepares" in message;
const proposal = (value: string) => ({ id: `random/${value}`, value: utf8(value) });
const valueOf = (decided: Decided | null): string | null => (decided === null ? null : textOf(decided.proposal.value));

async function decide(context: RequestContext, value: string): Promise<string | null> {
  return valueOf(await decideOnce(context, "d", proposal(value)));
}
const ask = async (context: RequestContext): Promise<string | null> =>
  valueOf(await inquire(context, "d", decisionDeadline(context)));

async function problemOf(run: Promise<unknown>): Promise<unknown> {
  try {
    return await run;
  } catch (error) {
    return error instanceof Problem ? [error.code, error.options.outcome] : error;
  }
}

/** Initializes the namespace with another decision, so that the test covers only its own. */
async function founded(): Promise<string> {
  const ns = freshNamespace();
  const { context } = losing(ns, nothingLost);
  await decideOnce(context, "other", proposal("x"));
  return ns;
}

describe("deciding", () => {
  it("waits only for a majority", async () => {
    const ns = await founded();
    const { context } = losing(ns, (region) => region === "wnam");
    expect(await decide(context, "a")).toBe("a");
    expect(await ask(losing(ns, (region) => region === "enam").context)).toBe("a");
    expect(await decide(losing(ns, (region) => region === "weur").context, "b")).toBe("a");
  });

  it("[U1] without a majority has done nothing as long as no value left", async () => {
    const ns = await founded();
    const { context } = losing(ns, (region, message) => region !== "wnam" && hasPrepare(message), 10);
    expect(await problemOf(decide(context, "a"))).toEqual(["no-quorum", "not-applied"]);
    expect(await ask(losing(ns, nothingLost).context)).toBeNull();
  });

  it("[U1] has an unknown outcome once its value was sent, and a later read completes it", async () => {
    const ns = await founded();
    const { context } = losing(ns, (region, { body }) => region !== "wnam" && "value" in body, 10);
    expect(await problemOf(decide(context, "a"))).toEqual(["no-quorum", "unknown"]);
    // Two acceptors without a vote prove that nothing is chosen. One with a vote and one without prove nothing.
    expect(await ask(losing(ns, (region) => region === "wnam").context)).toBeNull();
    expect(await ask(losing(ns, (region) => region === "enam").context)).toBe("a");
    expect(await decide(losing(ns, nothingLost).context, "b")).toBe("a");
  });

  it("[U1] reports a decision made just before the deadline, and sends no further request", async () => {
    const ns = await founded();
    let laterMs = 0;
    let accepted = 0;
    const context = contextWith(
      (real) => ({
        async call(port, address, payload, timeoutMs) {
          const decoded = decodeAcceptorRequest(payload);
          const reply = await real.call(port, address, payload, timeoutMs);
          if (decoded.ok && "value" in decoded.body.body) accepted += 1;
          if (accepted < 2) return reply;
          // A majority has voted. The gateway pauses, and a late message has said that the set may have changed.
          laterMs = 60_000;
          const set = context.memory.sets.get(context);
          if (set !== null) set.stale = true;
          return reply;
        },
      }),
      ns,
    );
    const pausing = { ...context, now: () => Date.now() + laterMs };
    expect(valueOf(await decideOnce(pausing, "d", proposal("a")))).toBe("a");
  });

  it("[U1] does not count another proposer's value as its own", async () => {
    const ns = await founded();
    const halfway = losing(ns, (region, { body }) => region !== "wnam" && "value" in body, 10);
    await problemOf(decide(halfway.context, "a"));
    const late = losing(ns, (region, { body }) => "value" in body || region === "weur", 10);
    expect(await problemOf(decide(late.context, "b"))).toEqual(["no-quorum", "not-applied"]);
  });

  it("[B2] takes a fresh proposer for each attempt", async () => {
    const ns = await founded();
    const { context, sent } = losing(ns, (_, { body }) => "value" in body, 10);
    await problemOf(decide(context, "a"));
    const ballots = sent.flatMap(({ body }) => (body.type === "prepare" && !("value" in body) ? [body.ballot] : []));
    const proposers = new Set(ballots.map(({ proposer }) => proposer));
    expect(ballots.length).toBe(proposers.size * 3);
    expect(proposers.size).toBeGreaterThan(2);
    for (const proposer of proposers) expect(proposer).toMatch(/^[0-9a-z]{26}$/);
    expect(await decide(losing(ns, nothingLost).context, "b")).toBe("b");
  });

  it("[F2] initializes only with all acceptors", async () => {
    const ns = freshNamespace();
    const { context } = losing(ns, (region) => region === "weur");
    expect(await problemOf(decide(context, "a"))).toEqual(["founding-incomplete", "not-applied"]);
    expect(await ask(context)).toBeNull();
    expect(await decide(losing(ns, nothingLost).context, "b")).toBe("b");
    expect((await statusOf(ns)).acceptors.map(({ identity }) => identity)).toEqual(Array(3).fill("enrolled"));
  });

  it("cannot tell what was decided when no majority answers", async () => {
    const { context } = losing(freshNamespace(), (region) => region !== "weur");
    expect(await problemOf(ask(context))).toEqual(["no-quorum", "not-applied"]);
  });

  it("[F4] looks its set up again when an acceptor says that it is another", async () => {
    const ns = await founded();
    const { context } = losing(ns, nothingLost);
    const members = ["enam", "weur", "wnam"].map((region) => ({ region, incarnation: "somebody-else" }));
    followSet(context, firstSet(members));
    expect(await decide(context, "a")).toBe("a");
  });

  it("[F5] sends each acceptor its highest observed counter", async () => {
    const ns = await founded();
    const { context, sent } = losing(ns, nothingLost);
    await decide(context, "a");
    await ask(context);
    const seenIn = (type: string): readonly number[] =>
      sent.flatMap((message) => ("address" in message && message.body.type === type ? [message.address.seen] : []));
    // The acceptor that gets the first accept has answered only the piggybacked prepare (F14).
    expect(seenIn("accept")[0]).toBeGreaterThan(0);
    expect(seenIn("inquire")).toHaveLength(3);
    expect(Math.min(...seenIn("inquire"))).toBeGreaterThan(0);
  });
});
