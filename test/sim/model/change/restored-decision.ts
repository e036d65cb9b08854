/**
 * One decision of three acceptors, with the real acceptors and the real merging of pages. Proposers run phase 1 with any
 * majority, and their accepts arrive late or never. One backup is taken at any point. From each state, the invariants try
 * each survivor of a lost majority, and each ordinary change of the set.
 */
import { ballot, outranks } from "../../../../src/paxos/ballot.ts";
import type { ChangeRequest, DecisionRow, LoadedDecision, Page } from "../../../../src/paxos/change/messages.ts";
import { BEFORE_DECISIONS, mergePages, settledVote } from "../../../../src/paxos/change/pages.ts";
import { setDigest, type AcceptorSet } from "../../../../src/paxos/membership.ts";
import type { ProtocolRequest, Vote } from "../../../../src/paxos/messages.ts";
import { slot } from "../../../../src/support/brand.ts";
import { namespace, type AcceptorStorage } from "../../../support/memory-acceptor.ts";
import type { Model, Successor } from "../explorer.ts";
import { initialStorage, protocolRequest, receive, sets, theDecision as subject } from "./acceptors.ts";

interface State {
  readonly acceptors: readonly AcceptorStorage[];
  /** For each proposer, the value of its phase 2. */
  readonly sent: readonly (string | null)[];
  /** For each proposer, the acceptors that have ever accepted its value. */
  readonly accepted: readonly (readonly number[])[];
  readonly saved: string | null;
}

const majorities = [
  [0, 1],
  [0, 2],
  [1, 2],
] as const;
const [old, next] = sets;
const restarted: AcceptorSet = { ...next, restart: "first" };

const ballotOf = (proposer: number) => ballot(proposer + 1, "p", "p");
const change = (storage: AcceptorStorage, body: ChangeRequest): AcceptorStorage =>
  receive(storage, { type: "change", namespace, region: "a", body })[0];

function rowsOf({ subjectStates, votes }: AcceptorStorage): readonly DecisionRow[] {
  const promised = subjectStates[subject]?.promised ?? null;
  return promised === null ? [] : [{ subject, promised, vote: votes[subject]?.[0] ?? null }];
}

const some = (all: readonly AcceptorStorage[], chosen: readonly number[]): readonly AcceptorStorage[] =>
  all.filter((_, at) => chosen.includes(at));
const settledIn = (read: readonly AcceptorStorage[]): string | null =>
  settledVote(read.flatMap(rowsOf), 2)?.value ?? null;

/** P3. If the highest ballot has two values, a proposer may adopt either. */
function adoptable(promising: readonly AcceptorStorage[]): readonly string[] {
  const votes = promising.flatMap(rowsOf).flatMap(({ vote }): readonly Vote[] => (vote === null ? [] : [vote]));
  return votes.filter((vote) => !votes.some((other) => outranks(other.ballot, vote.ballot))).map(({ value }) => value);
}

const adoptsOnly = (acceptors: readonly AcceptorStorage[], value: string): boolean =>
  majorities.every((majority) => [...new Set(adoptable(some(acceptors, majority)))].join() === value);

function inheriting(set: AcceptorSet, from: readonly AcceptorStorage[]): AcceptorStorage {
  const pages = from.map((one): Page => ({
    kind: "decisions",
    after: BEFORE_DECISIONS,
    upTo: null,
    rows: rowsOf(one),
  }));
  return change(initialStorage(set), { type: "inherit", set: setDigest(set.members), page: mergePages(set, pages) });
}

const loading = (storage: AcceptorStorage, decisions: readonly LoadedDecision[]): AcceptorStorage =>
  decisions.reduce((to, one) => change(to, { type: "load", set: setDigest(next.members), decisions: [one] }), storage);

/** The new acceptors after a restore. One of them has missed the backup, and two have got the sources in different orders. */
function restored(survivor: AcceptorStorage, saved: string): readonly AcceptorStorage[] {
  const copy = rowsOf(survivor).flatMap(({ vote }) =>
    vote === null ? [] : [{ subject, value: vote.value, ballot: vote.ballot }],
  );
  const [heir, backup] = [inheriting(restarted, [survivor]), { subject, value: saved }];
  return [loading(heir, [...copy, backup]), loading(heir, [backup, ...copy]), loading(heir, copy)];
}

/** The acceptors of the next set, for each choice of the majorities from which they inherit. */
function heirsOf({ acceptors }: State): readonly (readonly AcceptorStorage[])[] {
  const heirs = majorities.map((majority) => inheriting(next, some(acceptors, majority)));
  return heirs.flatMap((twice) => heirs.map((once) => [twice, twice, once]));
}

const chosenIn = ({ sent, accepted }: State): string | null =>
  sent.find((_, proposer) => (accepted[proposer]?.length ?? 0) >= 2) ?? null;

function* successors(state: State): Iterable<Successor<State>> {
  const { acceptors, sent, accepted } = state;
  const ask = (to: AcceptorStorage, body: ProtocolRequest) => {
    const [storage, reply] = receive(to, protocolRequest(old, body));
    return { storage, isGranted: reply.type === "protocol" && reply.body.type !== "outranked" };
  };
  for (const [proposer, value] of sent.entries()) {
    const under = { subject, ballot: ballotOf(proposer) };
    for (const majority of value === null ? majorities : []) {
      const asked = acceptors.map((one) => ask(one, { type: "prepare", ...under, from: slot(1) }));
      if (!majority.every((at) => asked[at]?.isGranted)) continue;
      const promised = acceptors.map((one, at) =>
        majority.some((own) => own === at) ? (asked[at]?.storage ?? one) : one,
      );
      const [own = `v${proposer}`] = adoptable(some(acceptors, majority));
      const event = `${majority.join(" and ")} promise ${proposer}`;
      yield { event, state: { ...state, acceptors: promised, sent: sent.with(proposer, own) } };
    }
    for (const [at, one] of acceptors.entries()) {
      if (value === null) break;
      const { storage, isGranted } = ask(one, {
        type: "accept",
        ...under,
        slot: slot(1),
        value,
        stamp: 0,
        floor: slot(0),
      });
      if (!isGranted) continue;
      const voters = accepted.with(
        proposer,
        [...new Set([...(accepted[proposer] ?? []), at])].toSorted((a, b) => a - b),
      );
      yield {
        event: `${at} accepts ${proposer}`,
        state: { ...state, acceptors: acceptors.with(at, storage), accepted: voters },
      };
    }
  }
  for (const majority of state.saved === null ? majorities : [])
    yield {
      event: `a backup reads ${majority.join(" and ")}`,
      state: { ...state, saved: settledIn(some(acceptors, majority)) },
    };
}

export function restoringDecision(proposers: number): Model<State> {
  return {
    initial: {
      acceptors: majorities.map(() => initialStorage(old)),
      sent: Array.from({ length: proposers }, () => null),
      accepted: Array.from({ length: proposers }, () => []),
      saved: null,
    },
    successors,
    canonical: ({ acceptors, ...rest }) => JSON.stringify([acceptors.map(rowsOf), rest]),
    invariants: {
      "Y8 a backup has only the chosen value": (state) => state.saved === null || state.saved === chosenIn(state),
      "Y8 a backup after a change has only a value that every proposer adopts": (state) =>
        heirsOf(state).every((heirs) => {
          const value = settledIn(some(heirs, [0, 1]));
          return value === null || adoptsOnly(heirs, value);
        }),
      "M18 the backup's value beats each survivor": ({ acceptors, saved }) =>
        saved === null || acceptors.every((survivor) => adoptsOnly(restored(survivor, saved), saved)),
    },
    landmarks: {
      "a survivor contradicts the backup": ({ acceptors, saved }) =>
        saved !== null && acceptors.some((one) => adoptable([one]).some((value) => value !== saved)),
      "two heirs hold a vote that a third outranks": (state) =>
        heirsOf(state).some((heirs) => new Set(majorities.flatMap((one) => adoptable(some(heirs, one)))).size > 1),
    },
  };
}
