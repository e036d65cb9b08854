/**
 * One register through three sets of three acceptors. Every request stays in the network for ever, and every reply stays
 * with its acceptor. The real proposer and the real driver get those replies in every order and selection, so there are
 * any number of drivers, each of which may stop at any point. Both successors are chosen from the start, so an acceptor
 * may be sealed at any time, also before it has inherited.
 */
import { slot } from "../../../../src/support/brand.ts";
import { ballot } from "../../../../src/paxos/ballot.ts";
import {
  startDecisionHandover,
  startHandover,
  stepDriver,
  type DriverStep,
} from "../../../../src/paxos/change/driver.ts";
import { startAttempt, stepAttempt } from "../../../../src/paxos/decision.ts";
import { countVote, type Tallies } from "../../../../src/paxos/learner.ts";
import type { AcceptorSet } from "../../../../src/paxos/membership.ts";
import { LOG, type AcceptorReply, type AcceptorRequest, type Vote } from "../../../../src/paxos/messages.ts";
import { emptyStorage, namespace, type AcceptorStorage } from "../../../support/memory-acceptor.ts";
import type { Model, Successor } from "../explorer.ts";
import { cached, initialStorage, Numbered, protocolRequest, receive, regions, sets, theDecision } from "./acceptors.ts";

export interface Bounds {
  readonly register: "slot" | "decision";
  /** For each set, the rounds of its proposers. Each proposer has its own value. */
  readonly rounds: readonly (readonly number[])[];
  /** P13: a proposer may send its value early. */
  readonly early?: true;
}

interface Acceptor {
  readonly epoch: number;
  readonly storage: AcceptorStorage;
  /** By round: its promise to a proposer that has not sent a value yet, and the value that it has accepted. */
  readonly promises: Readonly<Record<number, AcceptorReply>>;
  readonly accepted: Readonly<Record<number, string>>;
  /** By round: the number of an early request that is on its way to this acceptor, or null if its promise caused it. */
  readonly early: Readonly<Record<number, number | null>>;
  /** The numbers of the pages that it has handed over. */
  readonly pages: readonly number[];
}

interface State {
  /** For each set, the numbers of its acceptors in ascending order. */
  readonly groups: readonly (readonly number[])[];
  /** By round: the number of the proposer's accept. */
  readonly accepts: Readonly<Record<number, number>>;
}

/** Every order of the three acceptors. Its prefixes are all selections. */
const orders = [
  [0, 1, 2],
  [0, 2, 1],
  [1, 0, 2],
  [1, 2, 0],
  [2, 0, 1],
  [2, 1, 0],
] as const;
const place = { cluster: "c", namespace, regions };

export function changingSets({ register, rounds, early }: Bounds): Model<State> {
  const subject = register === "slot" ? LOG : theDecision;
  const acceptors = new Numbered<Acceptor>();
  const requests = new Numbered<AcceptorRequest>();
  const replies = new Numbered<AcceptorReply>();
  const setAt = (epoch: number): AcceptorSet => sets[epoch] ?? sets[0];
  const attemptOf = (epoch: number, round: number, isEarly = false) =>
    startAttempt(subject, setAt(epoch).members, ballot(round, "p", "p"), `v${round}`, isEarly);
  const driverOf = (epoch: number): DriverStep =>
    register === "slot" ? startHandover(place, setAt(epoch)) : startDecisionHandover(place, setAt(epoch), subject);

  /** What any caller may send to a set at any time: the prepares, and the seal. */
  const standing = rounds.map((own, epoch) =>
    [
      ...own.flatMap((round) =>
        attemptOf(epoch, round)
          .send.slice(0, 1)
          .map(({ body }) => protocolRequest(setAt(epoch), body)),
      ),
      ...(epoch + 1 < rounds.length
        ? driverOf(epoch + 1)
            .send.slice(0, 1)
            .map(({ request }) => request)
        : []),
    ].map((request) => requests.numberOf(request)),
  );

  const steps = new Map<string, number>();
  const deliver = (to: number, sent: number, hasValue: boolean): number =>
    cached(steps, `${to} ${sent} ${hasValue}`, () => {
      const [before, request] = [acceptors.at(to), requests.at(sent)];
      const [storage, reply] = receive(before.storage, request);
      const { body } = request;
      let { promises, accepted, pages } = before;
      if (reply.type === "protocol" && reply.body.type === "promise" && !hasValue)
        promises = { [reply.body.ballot.round]: reply, ...promises };
      if (reply.type === "protocol" && reply.body.type === "accepted" && "value" in body)
        accepted = { ...accepted, [body.ballot.round]: body.value };
      if (reply.type === "change" && reply.body.type === "page")
        pages = [...new Set([...pages, replies.numberOf(reply)])].toSorted((a, b) => a - b);
      return acceptors.numberOf({ ...before, storage, promises, accepted, pages });
    });
  const withoutPromise = (number: number, round: number): number =>
    cached(steps, `${number} forgets ${round}`, () => {
      const { [round]: _, ...promises } = acceptors.at(number).promises;
      return acceptors.numberOf({ ...acceptors.at(number), promises });
    });

  const sendable = new Map<string, readonly number[]>();
  /** The accepts that the proposer can send after some of the promises. */
  const acceptsAfter = (epoch: number, round: number, group: readonly number[]): readonly number[] =>
    cached(sendable, `${round} ${group.join()}`, () => {
      const first = group.findIndex((number) => acceptors.at(number).early[round] === null);
      const found = orders.flatMap((order) => {
        if (first >= 0 && order[0] !== first) return [];
        let step = attemptOf(epoch, round, first >= 0);
        for (const at of order) {
          const reply = acceptors.at(group[at] ?? 0).promises[round];
          if (reply?.type !== "protocol") break;
          step = stepAttempt(step.state, regions[at], reply.body);
          const [sent] = step.send;
          if (sent?.body.type === "accept") return [requests.numberOf(protocolRequest(setAt(epoch), sent.body))];
        }
        return [];
      });
      return [...new Set(found)];
    });

  const earlyGroups = new Map<string, readonly (readonly number[])[]>();
  /** The acceptors after the proposer has sent its value early, for each promise that can make it do so. */
  const afterEarly = (epoch: number, round: number, group: readonly number[]): readonly (readonly number[])[] =>
    cached(earlyGroups, `${round} ${group.join()}`, () =>
      regions.flatMap((region, from) => {
        const { promises, early: known } = acceptors.at(group[from] ?? 0);
        const reply = promises[round];
        if (reply?.type !== "protocol" || round in known) return [];
        const { send } = stepAttempt(attemptOf(epoch, round, true).state, region, reply.body);
        const marked = group.map((number, at) => {
          const body = send.find(({ to }) => to === regions[at])?.body;
          const sent = body === undefined ? null : requests.numberOf(protocolRequest(setAt(epoch), body));
          const before = acceptors.at(number);
          return acceptors.numberOf({ ...before, early: { ...before.early, [round]: sent } });
        });
        return send.length === 0 ? [] : [marked];
      }),
    );

  /** The inheritances that a driver can send to set `epoch` after some of the pages of the set before. */
  function inheritances(epoch: number, old: readonly number[]): readonly number[] {
    const pages = old.map((number) => acceptors.at(number).pages);
    return cached(sendable, `to ${epoch} ${pages.join("|")}`, () => {
      const { send, state } = driverOf(epoch);
      const pointed = send
        .filter(({ request }) => request.body.type === "point")
        .reduce((driver, call) => stepDriver(driver, call, receive(emptyStorage, call.request)[1]).state, state);
      const after = (driver: DriverStep["state"], [at, ...rest]: readonly number[]): readonly number[] => {
        const call = send.find(({ region, request }) => request.body.type === "seal" && region === regions[at ?? -1]);
        if (at === undefined || call === undefined) return [];
        return (pages[at] ?? []).flatMap((page) => {
          const step = stepDriver(driver, call, replies.at(page));
          const [next] = step.send;
          return next === undefined ? after(step.state, rest) : [requests.numberOf(next.request)];
        });
      };
      return [...new Set(orders.flatMap((order) => after(pointed, order)))];
    });
  }

  function* successors(state: State): Iterable<Successor<State>> {
    const { groups, accepts } = state;
    for (const [epoch, group] of groups.entries()) {
      const replaced = (next: readonly number[]) =>
        groups.with(
          epoch,
          next.toSorted((a, b) => a - b),
        );
      const own = rounds[epoch] ?? [];
      for (const round of own.filter((one) => accepts[one] === undefined)) {
        for (const next of early === true ? afterEarly(epoch, round, group) : [])
          yield { event: `round ${round} sends its value early`, state: { groups: replaced(next), accepts } };
        for (const accept of acceptsAfter(epoch, round, group)) {
          const next = replaced(group.map((number) => withoutPromise(number, round)));
          yield {
            event: `round ${round} sends a value`,
            state: { groups: next, accepts: { ...accepts, [round]: accept } },
          };
        }
      }
      for (const [at, number] of group.entries()) {
        for (const [round, sent] of Object.entries(acceptors.at(number).early)) {
          const next = sent === null ? number : deliver(number, sent, true);
          if (next !== number)
            yield { event: `set ${epoch}: early ${round}`, state: { groups: replaced(group.with(at, next)), accepts } };
        }
      }
      const inherits = epoch === 0 ? [] : inheritances(epoch, groups[epoch - 1] ?? []);
      for (const sent of [...(standing[epoch] ?? []), ...own.flatMap((round) => accepts[round] ?? []), ...inherits]) {
        const { body } = requests.at(sent);
        const round = "ballot" in body ? body.ballot.round : 0;
        for (const [at, number] of group.entries()) {
          const next = number === group[at - 1] ? number : deliver(number, sent, accepts[round] !== undefined);
          if (next === number) continue;
          const event = `set ${epoch}: ${body.type}${round === 0 ? "" : ` ${round}`}`;
          yield { event, state: { groups: replaced(group.with(at, next)), accepts } };
        }
      }
    }
  }

  const facts = new Map<string, Facts>();
  const factsOf = ({ groups }: State): readonly Facts[] =>
    groups.map((group, epoch) =>
      cached(facts, group.join(), () =>
        factsAbout(
          setAt(epoch),
          group.map((number) => acceptors.at(number)),
          subject,
        ),
      ),
    );
  const chosenIn = (state: State): readonly string[] => factsOf(state).flatMap(({ chosen }) => chosen);
  const last = rounds.length - 1;
  return {
    initial: {
      groups: rounds.map((_, epoch) => {
        const storage = initialStorage(setAt(epoch));
        return regions.map(() =>
          acceptors.numberOf({ epoch, storage, promises: {}, accepted: {}, early: {}, pages: [] }),
        );
      }),
      accepts: {},
    },
    successors,
    canonical: ({ groups, accepts }) => `${groups.join()} ${Object.entries(accepts).join()}`,
    invariants: {
      "C2 one value over all sets": (state) => new Set(chosenIn(state)).size <= 1,
      "C1 only a chosen value is learned": (state) =>
        factsOf(state).every(({ learned }) => learned.every((value) => chosenIn(state).includes(value))),
      "R1 no majority denies a chosen value": (state) =>
        factsOf(state).every(({ denies }) => !denies) || chosenIn(state).length === 0,
    },
    landmarks: {
      "the last set chooses the value of the first again": (state) =>
        [0, last].every((epoch) => factsOf(state)[epoch]?.chosen.length === 1),
      "the last set chooses its own value": (state) =>
        (rounds[last] ?? []).some((round) => chosenIn(state).includes(`v${round}`)),
      "a majority inherits a vote that is not chosen": (state) =>
        chosenIn(state).length === 0 && factsOf(state).some(({ inherited }) => inherited >= 2),
    },
  };
}

interface Facts {
  /** The values that a majority has accepted under one ballot, and those that a learner would report now. */
  readonly chosen: readonly string[];
  readonly learned: readonly string[];
  /** A majority answers a barrier without a vote. */
  readonly denies: boolean;
  readonly inherited: number;
}

function factsAbout(set: AcceptorSet, group: readonly Acceptor[], subject: typeof LOG): Facts {
  const accepted = group.flatMap((acceptor) => Object.entries(acceptor.accepted));
  const chosen = accepted.filter(([round], at) => accepted.findIndex(([other]) => other === round) < at);
  const inquiry = protocolRequest(set, { type: "inquire", subject, above: slot(0) });
  const answers = group.map(({ storage }): readonly Vote[] | null => {
    const [, reply] = receive(storage, inquiry);
    return reply.type === "protocol" && reply.body.type === "standing" ? reply.body.votes : null;
  });
  const learned = orders.flatMap((order) => {
    let tallies: Tallies = new Map();
    return order.flatMap((at) =>
      (answers[at] ?? []).flatMap((vote) => {
        const counted = countVote(tallies, set.members, regions[at], vote);
        ({ tallies } = counted);
        return counted.chosen?.value ?? [];
      }),
    );
  });
  return {
    chosen: [...new Set(chosen.map(([, value]) => value))],
    learned: [...new Set(learned)],
    denies: answers.filter((votes) => votes?.length === 0).length >= 2,
    inherited: answers.filter((votes) => votes?.[0]?.inherited === true).length,
  };
}
