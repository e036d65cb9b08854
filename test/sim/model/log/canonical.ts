/**
 * State equality for the log's model. Acceptors are symmetric: their parts of the state are sorted without their names,
 * and the replicas' states are renamed to match. The text omits what cannot affect the future: requests that an
 * acceptor has handled or must reject, votes that can no longer reach a majority, and (without restores) the counters.
 * Omitting rejected requests relies on A1 and A2. The model still keeps and delivers them.
 */
import { outranks, sameBallot } from "../../../../src/paxos/ballot.ts";
import type { Observer } from "./observer.ts";
import { renamings } from "./replay.ts";
import type { AcceptorState, Answer, Request, SetOf, State } from "./state.ts";
import type { Budgets } from "./bounds.ts";

export class Canonical {
  readonly #budgets: Budgets;
  readonly #observer: Observer;
  readonly #requests = new WeakMap<SetOf<Request>, Map<number, string>>();
  readonly #answers = new Map<number, string>();

  constructor(budgets: Budgets, observer: Observer) {
    this.#budgets = budgets;
    this.#observer = observer;
  }

  textOf(state: State): string {
    const { acceptors, machines, left, chosen } = state;
    const undecided = this.#observer.undecided(acceptors, chosen);
    const parts = acceptors.map((acceptor, i) => {
      const requests = this.#requestsText(acceptor, state.requests[i]);
      return `|${acceptor.number}/${acceptor.cast & undecided}/${requests}/${this.#answersText(state.answers[i])}`;
    });
    let text = `${state.sent.number},${chosen},${state.acknowledged},${state.used.join(",")}`;
    text += `,${left.proposerCrashes},${left.emptiedAcceptors},${left.restoredAcceptors},${left.asksAgain}`;
    const sorted = parts.toSorted();
    text += sorted.join("");
    let best = "";
    for (const [r, order] of renamings.entries()) {
      if (!order.every((old, self) => parts[old] === sorted[self])) continue;
      let named = "";
      for (const machine of machines) named += `,${machine.numbers[r] ?? 0}`;
      if (best === "" || named < best) best = named;
    }
    return text + best;
  }

  #requestsText(acceptor: AcceptorState, requests: SetOf<Request> | undefined): string {
    if (requests === undefined) return "";
    if (this.#budgets.requestsOnce) return String(requests.number);
    let texts = this.#requests.get(requests);
    if (texts === undefined) {
      texts = new Map();
      this.#requests.set(requests, texts);
    }
    let text = texts.get(acceptor.number);
    if (text === undefined) {
      text = requests.list
        .filter((request) => canChange(acceptor, request))
        .map(({ number }) => number)
        .join(",");
      texts.set(acceptor.number, text);
    }
    return text;
  }

  #answersText(answers: SetOf<Answer> | undefined): string {
    if (answers === undefined) return "";
    let text = this.#answers.get(answers.number);
    if (text === undefined) {
      text = answers.list
        .map(({ nameless }) => nameless)

        .toSorted((x, y) => x - y)
        .join(",");
      this.#answers.set(answers.number, text);
    }
    return text;
  }
}

/** Whether the request can still change what the acceptor stores. */
function canChange({ storage }: AcceptorState, { body }: Request): boolean {
  if (storage.storedIdentity === null || storage.storedIdentity.retired !== null || body.type === "inquire")
    return false;
  const subjectState = storage.subjectStates[body.subject];
  const promised = subjectState?.promised ?? null;
  if (promised === null || outranks(body.ballot, promised)) return true;
  if (outranks(promised, body.ballot) || body.type === "prepare") return false;
  const vote = storage.votes[body.subject]?.find(({ slot }) => slot === body.slot);
  const floored = body.slot <= (subjectState?.floor ?? 0);
  return (
    !floored &&
    !(vote !== undefined && sameBallot(vote.ballot, body.ballot) && body.floor <= (subjectState?.floor ?? 0))
  );
}
