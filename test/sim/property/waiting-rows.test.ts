/** The size of an acceptor's table `waiting` under steady groups of decisions, with rivals and restarts. */
import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import type { AcceptorChange } from "../../../src/paxos/acceptor.ts";
import { ballot } from "../../../src/paxos/ballot.ts";
import { decisionSubject, type Subject } from "../../../src/paxos/messages.ts";
import { slot } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { numberIn } from "../../../src/support/storage/sql.ts";
import { AcceptorStorage } from "../../../workers/objects/acceptor/storage/acceptor-storage.ts";
import { lower } from "../../support/lower-limits.ts";
import { enrolledStorage, testMembers } from "../../support/memory-acceptor.ts";
import { NodeSql } from "../../support/node-sql.ts";
import { withErrorInReport } from "../../support/properties.ts";

const waitingRows = 32;
const groupSize = 8;

class Acceptor {
  readonly sql = new NodeSql();
  readonly voted: Subject[] = [];
  storage = new AcceptorStorage(this.sql);

  constructor() {
    const { storedIdentity } = enrolledStorage(testMembers("wnam", "enam", "weur"), "wnam");
    this.storage.enrol(storedIdentity ?? expect.fail(), "object");
  }

  restart(): void {
    this.storage = new AcceptorStorage(this.sql);
  }

  /** Votes for a group of new decisions. @param padding lengthens each id. */
  vote(padding = ""): readonly Subject[] {
    const by = ballot(1, "p", "p");
    const group = Array.from({ length: groupSize }, (_, at) => decisionSubject(`${this.voted.length + at}${padding}`));
    this.storage.readDecisions(group);
    this.storage.save(
      group.flatMap((subject): AcceptorChange[] => [
        { type: "promised", subject, ballot: by },
        { type: "voted", subject, vote: { slot: slot(1), ballot: by, value: subject } },
      ]),
    );
    this.voted.push(...group);
    return group;
  }

  number(query: string): number {
    return numberIn(this.sql.all(query)[0] ?? {}, "number");
  }

  /** The size of the table `waiting`, as a multiple of the size at which a sweep begins. */
  get fullness(): number {
    const { waitingRowBytes } = limits.decisions;
    const bytes = `max(length(CAST(places AS BLOB)), ${groupSize * waitingRowBytes})`;
    return this.number(`SELECT coalesce(sum(${bytes}), 0) AS number FROM waiting`) / (waitingRows * waitingRowBytes);
  }

  expectAllVotes(): void {
    const values = this.voted.map((subject) => this.storage.votes(subject, slot(1), 1, 1).votes[0]?.value);
    expect(values, "D6 each decision keeps its value").toEqual(this.voted);
  }
}

test("[D6] steady groups keep the table of waiting rows bounded in bytes", async () => {
  onTestFinished(lower({ waitingRows }));
  const load = fc.record({
    padding: fc.constantFrom("", "x".repeat(100), "€".repeat(80)),
    hasRivals: fc.boolean(),
    restartEvery: fc.constantFrom(1, 3, Infinity),
  });
  const property = fc.property(load, ({ padding, hasRivals, restartEvery }) => {
    const acceptor = new Acceptor();
    for (let count = 1; count <= 30; count += 1) {
      const group = acceptor.vote(padding);
      if (hasRivals) acceptor.storage.readDecisions(group);
      expect(acceptor.fullness, "D6 the table is bounded").toBeLessThan(restartEvery === Infinity ? 2 : 3);
      if (count % restartEvery === 0) acceptor.restart();
    }
    acceptor.expectAllVotes();
  });
  const examples = [
    [{ padding: "", hasRivals: true, restartEvery: Infinity }],
    [{ padding: "", hasRivals: false, restartEvery: 1 }],
  ] as const;
  await fc.assert(property, { numRuns: 16, examples: examples.map(([one]) => [one]), ...withErrorInReport });
});

test("[D6] rows still wait after many sweeps", () => {
  onTestFinished(lower({ waitingRows }));
  const acceptor = new Acceptor();
  for (let count = 0; count < 20; count += 1) acceptor.vote();
  const fullness = Array.from({ length: 8 }, () => (acceptor.vote(), acceptor.fullness));
  expect(Math.max(...fullness)).toBeGreaterThanOrEqual(1);
});

/** With the usual limits, no sweep begins for so few decisions. That leaves the table that 0.16.0 has left with many. */
function withLargeTable(): Acceptor {
  const acceptor = new Acceptor();
  for (let count = 0; count < 200; count += 1) acceptor.vote();
  expect(acceptor.number("SELECT count(*) AS number FROM waiting")).toBe(200);
  onTestFinished(lower({ waitingRows }));
  return acceptor;
}

test("[D6] an acceptor whose table is far above the bound opens whole, without holding the table in memory", () => {
  const acceptor = withLargeTable();
  acceptor.restart();
  expect(acceptor.fullness, "D6 a start keeps few rows").toBeLessThan(3);
  acceptor.restart();
  acceptor.expectAllVotes();
});

test("[D4] an acceptor that misses a row of its table does not vote as if it were whole", () => {
  const acceptor = withLargeTable();
  const identity = acceptor.storage.storedIdentity;
  acceptor.sql.all("DELETE FROM waiting WHERE id = 65");
  acceptor.restart();
  expect(acceptor.storage.storedIdentity).not.toEqual(identity);
});
