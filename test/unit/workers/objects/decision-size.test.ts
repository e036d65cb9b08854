/** The size of an acceptor's decisions, through restarts, upgrades and rollbacks. */
import { expect, it, onTestFinished } from "vitest";
import { ballot } from "../../../../src/paxos/ballot.ts";
import { decisionSubject } from "../../../../src/paxos/messages.ts";
import { AcceptorStorage } from "../../../../workers/objects/acceptor/storage/acceptor-storage.ts";
import { AcceptorObjects } from "../../../support/acceptor-objects.ts";
import { lower } from "../../../support/lower-limits.ts";

class Acceptor {
  readonly objects = new AcceptorObjects();
  readonly sql = this.objects.sql("enam", null);
  readonly #values = new Map<string, string>();
  #round = 0;

  vote(id: string, value: string): void {
    this.objects.vote(
      this.objects.first,
      ["enam"],
      decisionSubject(id),
      1,
      ballot((this.#round += 1), "p", "p"),
      value,
    );
    this.#values.set(decisionSubject(id), value);
  }

  get expected(): number {
    return [...this.#values].reduce((sum, [id, value]) => sum + Buffer.byteLength(id + value) + 128, 0);
  }

  get reported(): number | null {
    return new AcceptorStorage(this.sql).decisionBytes();
  }
}

it("[O10] an acceptor counts the last vote on each decision, and nothing of the log", () => {
  const acceptor = new Acceptor();
  for (const value of ["a long first value", "é😀", "é😀"]) for (const id of ["a", "ü"]) acceptor.vote(id, value);
  acceptor.objects.vote(acceptor.objects.first, ["enam"], "log", 1, ballot(1, "p", "p"), "x".repeat(10_000));
  expect(acceptor.reported).toBe(acceptor.expected);
});

it.each([
  ["an upgrade", "ALTER TABLE acceptor DROP COLUMN decision_size"],
  [
    "a rollback",
    "REPLACE INTO acceptor (id, object, enrolment, counter, floor, highest) SELECT id, object, enrolment, counter, floor, highest FROM acceptor",
  ],
])("[O10] after %s, an acceptor counts its decisions in steps while it votes", (_, statement) => {
  const acceptor = new Acceptor();
  for (const id of "bcdefghi") acceptor.vote(id, "old");
  acceptor.sql.all(statement);
  onTestFinished(lower({ countedDecisionsPerStep: 2 }));
  expect(acceptor.reported).toBeNull();
  for (const id of "zahbyc") acceptor.vote(id, "a new value");
  expect(acceptor.reported).toBe(acceptor.expected);
});
