/**
 * Saves one billed row for each decision (SPEC D5). An acceptor first promises, and then votes, so it would write the
 * decision's row twice. Instead the promise stays "open": it is kept in a column of the row that has the acceptor's own
 * state, which each phase of a decision writes anyway. The decision's row is then written once, with its vote.
 *
 * This class is that column in memory. A decision is either here or in the table `decisions`, and `decision-rows.ts`
 * moves it in one transaction.
 */
import { sameBallot, type Ballot } from "../../../../src/paxos/ballot.ts";
import type { Subject } from "../../../../src/paxos/messages.ts";
import { limits } from "../../../../src/support/limits.ts";
import { runsOf } from "../../../../src/support/runs.ts";
import { packBallot, unpackBallot } from "./stored-votes.ts";

interface OpenPromise {
  readonly subject: Subject;
  readonly promised: Ballot;
  /** The acceptor's count of its steps when it made the promise. This gives the promise's age without a clock. */
  readonly counter: number;
}

/** The promises of one step under one ballot. */
type StoredGroup = readonly [ballot: string, counter: number, subjects: readonly Subject[]];

export class OpenPromises {
  /** The oldest come first. */
  readonly #all = new Map<Subject, OpenPromise>();
  #packed: string;
  #hasChanged = false;

  /** @param packed the stored column, as the getter `packed` has returned it. */
  constructor(packed: string) {
    this.#packed = packed;
    for (const [text, counter, subjects] of JSON.parse(packed) as readonly StoredGroup[]) {
      const promised = unpackBallot(text).ballot;
      for (const subject of subjects) this.#all.set(subject, { subject, promised, counter });
    }
  }

  /** The text of the column: a JSON array of `StoredGroup`. */
  get packed(): string {
    if (!this.#hasChanged) return this.#packed;
    const groups = runsOf(this.all(), (a, b) => a.counter === b.counter && sameBallot(a.promised, b.promised)).map(
      (run): StoredGroup => [packBallot(run[0].promised), run[0].counter, run.map(({ subject }) => subject)],
    );
    this.#hasChanged = false;
    return (this.#packed = JSON.stringify(groups));
  }

  /** Without room, new promises get rows. The caller asks once for each step, so one step may exceed the limit. */
  get hasRoom(): boolean {
    return this.packed.length < limits.decisions.openPromiseCharacters;
  }

  all(): readonly OpenPromise[] {
    return [...this.#all.values()];
  }

  get(subject: Subject): Ballot | null {
    return this.#all.get(subject)?.promised ?? null;
  }

  set(subject: Subject, promised: Ballot, counter: number): void {
    // Deleting first moves a repeated promise to the end, which keeps the map sorted by age.
    this.#all.delete(subject);
    this.#all.set(subject, { subject, promised, counter });
    this.#hasChanged = true;
  }

  delete(subject: Subject): void {
    if (this.#all.delete(subject)) this.#hasChanged = true;
  }

  /** The promises that no vote has followed for many steps. The caller gives them rows, or they would stay for ever. */
  abandoned(counter: number): readonly OpenPromise[] {
    const found: OpenPromise[] = [];
    for (const promise of this.#all.values()) {
      if (counter - promise.counter < limits.decisions.openPromiseSteps) break;
      found.push(promise);
    }
    return found;
  }
}
