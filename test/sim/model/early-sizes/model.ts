/**
 * P13 in sets of any size: two proposers with one ballot each. Requests arrive late, repeatedly or never, and a reply
 * arrives at once or never. The single-decree model has more cases, but always three acceptors.
 */
import { expect, test } from "vitest";
import { stepAcceptor } from "../../../../src/paxos/acceptor.ts";
import { ballot } from "../../../../src/paxos/ballot.ts";
import { startAttempt, stepAttempt, type Attempt, type AttemptStep } from "../../../../src/paxos/decision.ts";
import type { ProtocolRequest } from "../../../../src/paxos/messages.ts";
import { emptyStorage, persist, testMembers, viewOf, type AcceptorStorage } from "../../../support/memory-acceptor.ts";
import { cached, Numbered, theDecision } from "../change/acceptors.ts";
import { explore, type Model } from "../explorer.ts";

interface Acceptor {
  readonly storage: AcceptorStorage;
  /** Every vote that it has ever stored, as `round=value`. */
  readonly cast: readonly string[];
  readonly requests: readonly number[];
}

interface State {
  readonly acceptors: readonly number[];
  /** A proposer ends with its accept, because only votes decide what is chosen. */
  readonly attempts: readonly (Attempt | null)[];
}

export function modelOf(size: number, step = stepAttempt): Model<State> {
  const regions = "abcdefg".slice(0, size).split("");
  const [acceptors, requests] = [new Numbered<Acceptor>(), new Numbered<ProtocolRequest>()];
  const posts = new Map<string, number>();
  const posted = (numbers: readonly number[], send: AttemptStep["send"]): readonly number[] =>
    numbers.map((number, at) => {
      const body = send.find(({ to }) => to === regions[at])?.body;
      if (body === undefined) return number;
      return cached(posts, `${number} ${JSON.stringify(body)}`, () => {
        const before = acceptors.at(number);
        const all = new Set([...before.requests, requests.numberOf(body)]);
        return acceptors.numberOf({ ...before, requests: [...all].toSorted((a, b) => a - b) });
      });
    });
  const deliveries = new Map<string, readonly [number, ReturnType<typeof stepAcceptor>["reply"]]>();
  const deliver = (number: number, sent: number) =>
    cached(deliveries, `${number} ${sent}`, () => {
      const before = acceptors.at(number);
      const outcome = stepAcceptor(viewOf(before.storage), requests.at(sent), 0);
      const storage = { ...persist(before.storage, null, outcome.persist), counter: 0 };
      const votes = (storage.votes[theDecision] ?? []).map((vote) => `${vote.ballot.round}=${vote.value}`);
      const cast = [...new Set([...before.cast, ...votes])].toSorted();
      return [acceptors.numberOf({ ...before, storage, cast }), outcome.reply] as const;
    });
  /** Stronger than agreement: a third ballot could adopt a single vote. */
  const keepsChoice = (state: State): boolean => {
    const cast = state.acceptors.flatMap((number) => acceptors.at(number).cast);
    return 2 * cast.filter((vote) => vote === "1=v1").length <= size || !cast.includes("2=v2");
  };
  const hasOneValueEach = (state: State): boolean => {
    const cast = state.acceptors.flatMap((number) => acceptors.at(number).cast);
    return !cast.includes("1=v2") && !(cast.includes("2=v1") && cast.includes("2=v2"));
  };
  const first = [1, 2].map((round) =>
    startAttempt(theDecision, testMembers(...regions), ballot(round, "p", "p"), `v${round}`, true),
  );
  const empty: readonly number[] = regions.map(() =>
    acceptors.numberOf({ storage: emptyStorage, cast: [], requests: [] }),
  );
  const viewAt = (attempt: Attempt | null, region: string): string =>
    attempt?.proposer.phase === "preparing"
      ? `${attempt.lost.has(region)}${attempt.proposer.answers
          .get(region)
          ?.votes.map(({ value }) => value)
          .join()}`
      : "";
  return {
    initial: {
      acceptors: first.reduce((all, { send }) => posted(all, send), empty),
      attempts: first.map(({ state }) => state),
    },
    *successors(state) {
      for (const [at, number] of state.acceptors.entries()) {
        for (const sent of acceptors.at(number).requests) {
          const [[after, reply], request] = [deliver(number, sent), requests.at(sent)];
          const [event, all] = [`${regions[at]} gets request ${sent}`, state.acceptors.with(at, after)];
          if (after !== number) yield { event, state: { ...state, acceptors: all } };
          const who = request.type === "prepare" ? request.ballot.round - 1 : 2;
          const attempt = state.attempts[who] ?? null;
          if (attempt === null || reply.type !== "promise") continue;
          const next = step(attempt, regions[at] ?? "", reply);
          const attempts = state.attempts.with(who, next.state.proposer.phase === "preparing" ? next.state : null);
          yield { event: `${event} and replies`, state: { acceptors: posted(all, next.send), attempts } };
        }
      }
    },
    canonical: ({ acceptors: all, attempts }) =>
      attempts.map((one) => one?.proposed).join() +
      all
        .map((number, at) => `${number} ${attempts.map((one) => viewAt(one, regions[at] ?? "")).join("/")}`)
        .toSorted()
        .join(),
    invariants: {
      "P3 no higher vote contradicts a choice": keepsChoice,
      "P4 one value for each ballot": hasOneValueEach,
    },
    landmarks: { "early votes are stored": (state) => state.attempts.some((one) => one?.proposed) },
  };
}

export function checkSizes(sizes: readonly number[]): void {
  test.each(sizes)("[P13] %i acceptors choose one value", (size) => {
    const { violation, reached } = explore(modelOf(size));
    expect(violation).toBeNull();
    expect(reached).toHaveLength(size === 1 ? 0 : 1);
  });
}
