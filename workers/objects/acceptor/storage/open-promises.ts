/**
 * The promises of decisions that have no row yet. They are a column of the acceptor's shared row, which each phase of a
 * decision writes anyway. So a decision's own row is written once, with its vote. A decision is either here or in the
 * table, and `decision-rows.ts` moves it in one transaction (SPEC D5).
 */
import { sameBallot, type Ballot } from "../../../../src/paxos/ballot.ts";
import type { Subject } from "../../../../src/paxos/messages.ts";
import { limits } from "../../../../src/support/limits.ts";
import { runsOf } from "../../../../src/support/runs.ts";
import { packBallot, unpackBallot } from "./stored-votes.ts";

interface OpenPromise {
  readonly subject: Subject;
  readonly promised: Ballot;
  /** The acceptor's counter when it made the promise. */
  readonly counter: number;
}

/** The promises of one step under one ballot. */
type StoredGroup = readonly [ballot: string, counter: number, subjects: readonly Subject[]];

export class OpenPromises {
  /** The oldest come first. */
  readonly #all = new Map<Subject, OpenPromise>();
  #packed: string;
  #hasChanged = false;

  /** @param packed the last value of `packed`. */
  constructor(packed: string) {
    this.#packed = packed;
    for (const [text, counter, subjects] of JSON.parse(packed) as readonly StoredGroup[]) {
      const promised = unpackBallot(text).ballot;
      for (const subject of subjects) this.#all.set(subject, { subject, promised, counter });
    }
  }

  /** The stored form. */
  get packed(): string {
    if (!this.#hasChanged) return this.#packed;
    const groups = runsOf(this.all(), (a, b) => a.counter === b.counter && sameBallot(a.promised, b.promised)).map(
      (run): StoredGroup => [packBallot(run[0].promised), run[0].counter, run.map(({ subject }) => subject)],
    );
    this.#hasChanged = false;
    return (this.#packed = JSON.stringify(groups));
  }

  /** If there is none, new promises get rows. So one more group may exceed the limit. */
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
    this.#all.delete(subject);
    this.#all.set(subject, { subject, promised, counter });
    this.#hasChanged = true;
  }

  delete(subject: Subject): void {
    if (this.#all.delete(subject)) this.#hasChanged = true;
  }

  /** The promises whose proposer seems gone. They would otherwise fill the shared row for ever. */
  abandoned(counter: number): readonly OpenPromise[] {
    const found: OpenPromise[] = [];
    for (const promise of this.#all.values()) {
      if (counter - promise.counter < limits.decisions.openPromiseSteps) break;
      found.push(promise);
    }
    return found;
  }
}
