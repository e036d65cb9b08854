/**
 * Sends random groups through the codec to an acceptor on SQLite, which restarts and whose transactions fail. Its replies
 * and rows must be those of an acceptor in memory, which gets each step alone.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { shouldDecline, stepAcceptor, withVote } from "../../../src/paxos/acceptor.ts";
import { ballot } from "../../../src/paxos/ballot.ts";
import { BEFORE_DECISIONS } from "../../../src/paxos/change/pages.ts";
import { decisionAccept, decisionPrepare, decisionSubject } from "../../../src/paxos/messages.ts";
import type { AcceptorReply, ProtocolRequest, Subject } from "../../../src/paxos/messages.ts";
import { slot } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { seededRandom } from "../../../src/support/random.ts";
import { decodeAcceptorReply, decodeAcceptorRequest } from "../../../src/wire/acceptor-codec.ts";
import { encodeAcceptorReply, encodeAcceptorRequest } from "../../../src/wire/acceptor-codec.ts";
import { AcceptorExecutor } from "../../../workers/objects/acceptor/acceptor-executor.ts";
import { AcceptorObjects, bodyOf } from "../../support/acceptor-objects.ts";
import { lower } from "../../support/lower-limits.ts";
import { addressOf, emptyStorage, persist, viewOf } from "../../support/memory-acceptor.ts";
import { withErrorInReport } from "../../support/properties.ts";

const ballots = [1, 2, 3].map((round) => ballot(round, "p", "p"));
/** More than one statement can bind. The ids sort in this order. */
const subjects = Array.from({ length: 110 }, (_, at) => decisionSubject(`é${100 + at}`));

const kinds = fc.record({
  type: fc.constantFrom("prepare", "prepare", "early", "accept", "inquire"),
  by: fc.constantFrom(...ballots),
});
type Kind = typeof kinds extends fc.Arbitrary<infer One> ? One : never;

function stepOf({ type, by }: Kind, subject: Subject): ProtocolRequest {
  const value = `${subject} ${"😀".repeat(by.round)}`;
  if (type === "inquire") return { type, subject, above: slot(0) };
  if (type === "accept") return decisionAccept(subject, by, value);
  return { ...decisionPrepare(subject, by), ...(type === "early" && { value }) };
}

/** A gateway's steps are all of one kind. Here some are of a second kind. */
const groups = fc
  .tuple(
    fc.oneof(
      { weight: 15, arbitrary: fc.shuffledSubarray(subjects.slice(0, 5), { minLength: 1 }) },
      fc.constant(subjects),
    ),
    kinds,
    kinds,
    fc.array(fc.nat(5), { maxLength: 3 }),
  )
  .map(([own, usual, other, others]) => own.map((subject, at) => stepOf(others.includes(at) ? other : usual, subject)));

const events = fc.record({
  steps: groups,
  fault: fc.constantFrom("none", "none", "none", "none", "none", "none", "restart", "rollback"),
});

class Stored {
  readonly #objects = new AcceptorObjects();
  readonly #sql = this.#objects.sql("enam", null);
  executor = this.#start();
  isFailing = false;

  #start(): AcceptorExecutor {
    const transaction = <Result>(work: () => Result): Result => {
      this.#sql.all("BEGIN");
      const result = work();
      this.#sql.all(this.isFailing ? "ROLLBACK" : "COMMIT");
      if (this.isFailing) throw new Error("disk full");
      return result;
    };
    return new AcceptorExecutor({
      sql: this.#sql,
      object: "object",
      random: seededRandom(1),
      now: () => 0,
      usedBytes: () => 0,
      after: () => undefined,
      transaction,
    });
  }

  restart(): void {
    this.executor = this.#start();
  }

  ask(steps: readonly ProtocolRequest[]): AcceptorReply {
    const address = { ...addressOf(this.#objects.first.members, "enam"), namespace: this.#objects.place.namespace };
    const sent = { type: "group", address, body: { type: "steps", steps } } as const;
    const request = bodyOf(decodeAcceptorRequest(encodeAcceptorRequest(sent)));
    expect(request, "W4 the steps arrive unchanged").toEqual(sent);

    const reply = this.executor.receive(request);
    const received = bodyOf(decodeAcceptorReply(encodeAcceptorReply(reply, 0)));
    expect(received, "W4 the replies arrive unchanged").toEqual(reply);
    return received;
  }
}

function check(all: readonly { steps: readonly ProtocolRequest[]; fault: string }[]): void {
  const stored = new Stored();
  let model = emptyStorage;

  for (const { steps, fault } of all) {
    if (fault === "restart") stored.restart();
    stored.isFailing = fault === "rollback";
    if (stored.isFailing) {
      expect(() => stored.ask(steps)).toThrow("disk full");
      continue;
    }

    const view = viewOf(model);
    const outcomes = steps.map((step) => ({ subject: step.subject, ...stepAcceptor(view, step, 0) }));
    const changes = outcomes.flatMap((outcome) => outcome.persist);
    const isDeclined = shouldDecline(steps, changes);
    const reply = stored.ask(steps);
    expect(reply.type === "group" ? reply.replies : reply.type, "P6 each step is handled as if it came alone").toEqual(
      isDeclined ? "declined" : outcomes.map((outcome) => withVote(view, outcome.subject, outcome.reply)),
    );
    if (!isDeclined) model = persist(model, null, changes);
  }

  stored.restart();
  const rows = subjects.flatMap((subject) => {
    const promised = model.subjectStates[subject]?.promised;
    return promised ? [{ subject, promised, vote: model.votes[subject]?.[0] ?? null }] : [];
  });
  expect(stored.executor.storage.decisions(BEFORE_DECISIONS).rows, "D1 the rows have each change").toEqual(rows);

  const sizes = rows.map(({ subject, vote }) =>
    vote === null ? 0 : Buffer.byteLength(subject + vote.value) + limits.decisions.ballotBytes,
  );
  expect(stored.executor.storage.decisionBytes(), "O10 each vote counts once").toBe(sizes.reduce((a, b) => a + b, 0));
}

test.each([3, limits.decisions.cachedHeads])(
  "[P6] [D1] [W4] an acceptor that caches %i rows stores a group as it would each step alone",
  async (cachedHeads) => {
    const restore = lower({ cachedHeads });
    try {
      await fc.assert(fc.property(fc.array(events, { minLength: 4, maxLength: 10 }), check), {
        numRuns: 150,
        ...withErrorInReport,
      });
    } finally {
      restore();
    }
  },
);
