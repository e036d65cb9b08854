/**
 * State equality for the single-decree model. Acceptors are symmetric, so their parts of the state are sorted without
 * their names. A part consists of the storage, the messages and each proposer's view of that acceptor. The text omits
 * the counters, because this model has no restores, and `chosen`, which is derived.
 */
import type { Attempt } from "../../../../src/paxos/decision.ts";
import type { AcceptorStorage } from "../../../support/memory-acceptor.ts";
import { PairCache, remember } from "../memo.ts";
import { regions, type AcceptorState, type Flight, type ProposerState, type State } from "./state.ts";

interface AttemptParts {
  readonly key: string;
  readonly whole: number;
  /** The attempt's view of each acceptor. */
  readonly of: readonly number[];
}

export class Canonical {
  readonly #numbers = new Map<string, number>();
  readonly #acceptors = new WeakMap<AcceptorState, number>();
  readonly #flights = new WeakMap<Flight, number>();
  readonly #attempts = new WeakMap<Attempt, AttemptParts>();
  readonly #proposers = new WeakMap<ProposerState, number>();
  readonly #sent = new WeakMap<readonly string[], number>();
  /** Interns equal states, so that they share cached results. */
  readonly #firstAcceptors = new Map<string, AcceptorState>();
  readonly #firstAttempts = new Map<string, Attempt>();
  readonly #firstFlights = new Map<number, Flight>();
  readonly #firstProposers = new Map<string, ProposerState>();
  readonly #withAttempts = new PairCache<ProposerState, Attempt, ProposerState>();

  textOf(state: State): string {
    const { left, acceptors, proposers } = state;
    let text = `${this.#sentNumber(state.sent)},${left.duplications},${left.proposerCrashes},${left.emptiedAcceptors}`;
    const attempts = proposers.map((p) => (p.attempt === null ? null : this.#attemptParts(p.attempt)));
    for (const proposer of proposers) text += `,${this.#proposerNumber(proposer)}`;
    const parts = acceptors.map((acceptor, index) => {
      let part = `|${this.#acceptorNumber(acceptor)}/${this.#flightNumber(state.flights[index] ?? [])}`;
      for (const attempt of attempts) part += `/${attempt?.of[index] ?? ""}`;
      return part;
    });
    return text + parts.sort().join("");
  }

  firstAcceptor(region: string, acceptor: AcceptorState): AcceptorState {
    return first(this.#firstAcceptors, `${region}/${this.#acceptorNumber(acceptor)}`, acceptor);
  }

  firstAttempt(attempt: Attempt): Attempt {
    return first(this.#firstAttempts, this.#attemptParts(attempt).key, attempt);
  }

  firstFlight(flight: Flight): Flight {
    return first(this.#firstFlights, this.#flightNumber(flight), flight);
  }

  firstProposer(proposer: ProposerState): ProposerState {
    const { attempt } = proposer;
    const key = JSON.stringify({ ...proposer, attempt: attempt === null ? null : this.#attemptParts(attempt).key });
    return first(this.#firstProposers, key, proposer);
  }

  withAttempt(proposer: ProposerState, attempt: Attempt): ProposerState {
    return this.#withAttempts.remember(proposer, attempt, () => this.firstProposer({ ...proposer, attempt }));
  }

  /** The same number for the same text. */
  number(text: string): number {
    return first(this.#numbers, text, this.#numbers.size);
  }

  #acceptorNumber(acceptor: AcceptorState): number {
    return remember(this.#acceptors, acceptor, () => {
      const { durable, memory, cast, told } = acceptor;
      return this.number(
        JSON.stringify([storageParts(durable), memory === durable ? "durable" : storageParts(memory), cast, told]),
      );
    });
  }

  #flightNumber(flight: Flight): number {
    return remember(this.#flights, flight, () => this.number(flight.map((text) => this.number(text)).join(",")));
  }

  #sentNumber(sent: readonly string[]): number {
    return remember(this.#sent, sent, () => this.number(sent.join(" ")));
  }

  #proposerNumber(proposer: ProposerState): number {
    return remember(this.#proposers, proposer, () => {
      const { attempt, ...rest } = proposer;
      return this.number(JSON.stringify([attempt === null ? null : this.#attemptParts(attempt).whole, rest]));
    });
  }

  #attemptParts(attempt: Attempt): AttemptParts {
    return remember(this.#attempts, attempt, () => {
      const { proposer, tallies, lost, ballot, own, above, proposed, mayBeEarly } = attempt;
      const role =
        proposer.phase === "preparing"
          ? [proposer.ballot, proposer.from]
          : proposer.phase === "leading"
            ? [proposer.ballot, proposer.next, ...proposer.open]
            : [];
      const tally = [...tallies].map(([slot, t]) => [slot, t.ballot, t.value]);
      const whole = this.number(
        JSON.stringify([ballot, own, above, proposed, mayBeEarly, proposer.phase, role, tally]),
      );
      const of = regions.map((region) => {
        const answer = proposer.phase === "preparing" ? (proposer.answers.get(region) ?? null) : null;
        const counted = [...tallies.values()].map((t) => t.acceptors.has(region));
        return this.number(JSON.stringify([answer, counted, lost.has(region)]));
      });
      return { key: `${whole}/${of.join("/")}`, whole, of };
    });
  }
}

const storageParts = ({ storedIdentity, subjectStates, votes }: AcceptorStorage): unknown =>
  storedIdentity === null ? null : [storedIdentity.open, storedIdentity.retired, subjectStates, votes];

function first<Key, Value>(known: Map<Key, Value>, key: Key, value: Value): Value {
  const before = known.get(key);
  if (before !== undefined) return before;
  known.set(key, value);
  return value;
}
