/** The acceptor's rows and its executor: what is durable, what a vote costs, what survives a restart. */
import { describe, expect, it } from "vitest";
import { slot } from "../../../../src/support/brand.ts";
import { readableFormat } from "../../../../src/support/storage/formats.ts";
import { limits } from "../../../../src/support/limits.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { ballot } from "../../../../src/paxos/ballot.ts";
import { membersOf, setDigest } from "../../../../src/paxos/membership.ts";
import { decisionSubject, LOG, type AcceptorReply, type ProtocolRequest } from "../../../../src/paxos/messages.ts";
import { handleAcceptorMessage, acceptorStatusOf } from "../../../../workers/objects/acceptor/acceptor-handler.ts";
import { AcceptorStorage } from "../../../../workers/objects/acceptor/storage/acceptor-storage.ts";
import { AcceptorExecutor } from "../../../../workers/objects/acceptor/acceptor-executor.ts";
import { NodeSql } from "../../../support/node-sql.ts";

const incarnation = "i".repeat(26);
const members = membersOf([
  { region: "wnam", incarnation },
  { region: "enam", incarnation: "j".repeat(26) },
  { region: "weur", incarnation: "k".repeat(26) },
]);
const low = ballot(1, "wnam", "a");
const high = ballot(2, "enam", "b");
const now = 1_800_000_000_000;

class Node {
  readonly sql = new NodeSql();
  storage = new AcceptorStorage(this.sql);
  object = "object-1";

  found(): this {
    for (const body of [
      { type: "mint", cluster: "c", regions: ["wnam", "enam", "weur"] },
      { type: "enrol", members },
      { type: "open", members },
    ] as const) {
      this.#receive({ type: "founding", namespace: "n", region: "wnam", body });
    }
    return this;
  }
  #receive(request: Parameters<typeof handleAcceptorMessage>[1]): AcceptorReply {
    return handleAcceptorMessage({ storage: this.storage, object: this.object, now, fresh: incarnation }, request);
  }
  ask(body: ProtocolRequest, seen = 0): AcceptorReply {
    const address = { namespace: "n", region: "wnam", set: setDigest(members), incarnation, seen };
    return this.#receive({ type: "protocol", address, body });
  }
  restart(): void {
    this.storage = new AcceptorStorage(this.sql);
  }
}
const accept = (at: number, under = low, floor = 0, value = `v${at}`): ProtocolRequest => ({
  type: "accept",
  subject: LOG,
  ballot: under,
  slot: slot(at),
  value,
  stamp: now,
  floor: slot(floor),
});
const prepare = (under: typeof low, from = 1): ProtocolRequest => ({
  type: "prepare",
  subject: LOG,
  ballot: under,
  from: slot(from),
});
const counterOf = (reply: AcceptorReply): number => (reply.type === "protocol" ? reply.counter : -1);

describe("an acceptor's storage", () => {
  it("[F1] is empty until initialization: a query writes nothing", () => {
    const node = new Node();
    expect(node.ask(prepare(low))).toEqual({ type: "not-member", why: "unfounded" });
    expect(node.sql.tables).toEqual([]);
  });

  it("[D2] every protocol reply increments the stored counter, also a repeated one", () => {
    const node = new Node().found();
    const counters = [
      prepare(low),
      prepare(low),
      accept(1),
      accept(1),
      { type: "inquire", subject: LOG, above: slot(0) } as const,
      prepare(high),
      accept(2),
    ].map((m) => counterOf(node.ask(m)));
    expect(counters).toEqual([1, 2, 3, 4, 5, 6, 7]);
    node.restart();
    expect(node.storage.counter).toBe(7);
    node.ask({ type: "inquire", subject: LOG, above: slot(1) });
    node.restart();
    expect(node.storage.counter).toBe(8);
  });

  it("[D2] the counter of a decision's promise survives a restart", () => {
    const node = new Node().found();
    node.ask({ type: "prepare", subject: decisionSubject("d"), ballot: low, from: slot(1) });
    node.restart();
    expect(node.storage.counter).toBe(1);
  });

  it("a vote on a batch writes one row", () => {
    const node = new Node().found();
    node.ask(prepare(low));
    const before = node.sql.changes;
    for (let at = 1; at <= 10; at += 1) node.ask(accept(at));
    expect(node.sql.changes - before).toBe(10);
  });

  it("[D1] promise, votes and counter survive a restart", () => {
    const node = new Node().found();
    node.ask(prepare(low));
    node.ask(accept(1));
    node.ask(prepare(high, 2));
    node.restart();
    expect(node.ask(accept(2))).toMatchObject({ body: { type: "outranked", promised: high } });
    expect(node.ask(prepare(ballot(3, "x", "c")))).toMatchObject({
      body: { votes: [{ slot: 1, value: "v1", ballot: low }] },
    });
  });

  it("[A3] an accept above the promise raises it durably", () => {
    const node = new Node().found();
    node.ask(accept(1, high));
    node.restart();
    expect(node.ask(prepare(low))).toMatchObject({ body: { type: "outranked", promised: high } });
  });

  it("decisions keep their own promise and vote, and never touch the log", () => {
    const node = new Node().found();
    const subject = decisionSubject("colour");
    node.ask({ type: "prepare", subject, ballot: high, from: slot(1) });
    node.ask({ type: "accept", subject, ballot: high, slot: slot(1), value: "red", stamp: 0, floor: slot(5) });
    node.restart();
    expect(node.ask({ type: "inquire", subject, above: slot(0) })).toMatchObject({
      body: { votes: [{ value: "red" }], highest: 1, floor: 0 },
    });
    expect(node.ask({ type: "prepare", subject, ballot: low, from: slot(1) })).toMatchObject({
      body: { type: "outranked" },
    });
    expect(node.ask(prepare(low))).toMatchObject({ body: { type: "promise", votes: [], floor: 0 } });
  });

  it("[L5] [L6] trimming deletes votes a bounded number at a time, and the floor refuses what lies below at once", () => {
    const node = new Node().found();
    const many = limits.log.trimmedVotesPerEvent + limits.log.spareVotes + 50;
    for (let at = 1; at <= many; at += 1) node.ask(accept(at));
    node.ask(accept(many + 1, low, many));
    expect(node.sql.all("SELECT count(*) AS n FROM votes WHERE slot <= ?", many)[0]?.["n"]).toBe(
      limits.log.spareVotes + 50,
    );
    expect(node.ask(accept(many))).toMatchObject({ body: { type: "trimmed", floor: many, highest: many + 1 } });
    expect(node.sql.all("SELECT count(*) AS n FROM votes WHERE slot <= ?", many)[0]?.["n"]).toBe(limits.log.spareVotes);
    node.ask(accept(many + 2));
    node.restart();
    expect(node.ask(prepare(high, many))).toMatchObject({ body: { type: "trimmed" } });
    expect(node.ask(prepare(high, many + 1))).toMatchObject({
      body: { votes: [{ slot: many + 1 }, { slot: many + 2 }] },
    });
  });

  it("[L5] a new vote overwrites only rows at or below the floor, also after a restart", () => {
    const node = new Node().found();
    const stored = (): unknown[] => node.sql.all("SELECT slot FROM votes ORDER BY slot").map((row) => row["slot"]);
    for (const at of [1, 2, 3]) node.ask(accept(at));
    node.ask(accept(4, low, 2));
    node.ask(accept(4, high, 2, "again"));
    expect(stored()).toEqual([1, 2, 3, 4]);
    node.ask(accept(6, high, 2, "six"));
    expect(stored()).toEqual([2, 3, 4, 6]);
    const { counter } = node.storage;
    node.restart();
    expect(node.storage.counter).toBe(counter);
    for (const at of [5, 7, 8]) node.ask(accept(at, high, 2));
    expect(stored()).toEqual([3, 4, 5, 6, 7, 8]);
    expect(node.ask(prepare(high, 3))).toMatchObject({
      body: { votes: [{ ballot: low }, { value: "again" }, { slot: 5 }, { value: "six", ballot: high }, {}, {}] },
    });
  });

  it("[L17] a vote that exceeds a row survives a restart, and its pieces are trimmed after it", () => {
    const node = new Node().found();
    const [first, second] = ["1".repeat(limits.log.largeBatchBytes), "é".repeat(limits.log.pieceBytes)];
    const isPromised = (value: string, at: number): boolean => {
      node.restart();
      const reply = node.ask(prepare(high, at));
      return reply.type === "protocol" && reply.body.type === "promise" && reply.body.votes[0]?.value === value;
    };
    const pieces = (): number => node.sql.all("SELECT id FROM vote_pieces").length;
    node.ask(accept(1, low, 0, first));
    expect(isPromised(first, 1)).toBe(true);
    node.ask(accept(1, high, 0, second));
    expect(isPromised(second, 1)).toBe(true);
    node.ask(accept(2, high, 1));
    // This vote overwrites the row of slot 1.
    node.ask(accept(3, high, 1, first));
    node.ask(accept(4, high, 2));
    expect([isPromised(first, 3), pieces()]).toEqual([true, 3]);
    node.ask(accept(limits.log.spareVotes + 4, high, limits.log.spareVotes + 3));
    expect(pieces()).toBe(0);
  });

  it("[L17] trimming leaves the pieces of the first vote above the floor", () => {
    const node = new Node().found();
    const value = "x".repeat(limits.log.pieceBytes + 1);
    node.ask(accept(2, low, 1, value));
    expect(node.storage.votes(LOG, slot(2), 1, 1).votes[0]?.value === value).toBe(true);
  });

  it("[L15] no release before 0.16.0 opens a new acceptor, or one of format 1 that was opened", () => {
    const node = new Node().found();
    const { storedIdentity } = node.storage;
    const expectRefusal = (): void => {
      expect(() => readableFormat(node.sql, { name: "acceptor", format: 9 })).toThrow("storage format 10");
      // 0.1.0 checks no format, and reads only this field.
      const enrolment = String(node.sql.all("SELECT enrolment FROM acceptor")[0]?.["enrolment"]);
      expect(JSON.parse(enrolment)).toMatchObject({ retired: "it has the storage format 10 of a newer Synod" });
    };
    expectRefusal();

    // A further vote under the same ballot changes nothing else in the identity's row.
    node.ask(accept(1, low));
    node.sql.all("DROP TABLE formats");
    node.sql.all("UPDATE acceptor SET enrolment = ?, checksum = NULL", JSON.stringify(storedIdentity));
    node.restart();
    expect(node.storage.storedIdentity).toEqual(storedIdentity);
    expect(node.ask(accept(2, low))).toMatchObject({ body: { type: "accepted" } });
    expectRefusal();
  });

  it("[A4] votes come in pages, each vote once", () => {
    const node = new Node().found();
    const large = "x".repeat(limits.log.messagePageBytes / 4);
    for (let at = 1; at <= 10; at += 1) node.ask(accept(at, low, 0, large));
    const slots: number[] = [];
    for (let from: number | null = 1, pages = 0; from !== null && pages < 10; pages += 1) {
      const reply = node.ask(prepare(high, from));
      if (reply.type !== "protocol" || reply.body.type !== "promise") throw new Error("no promise");
      slots.push(...reply.body.votes.map((v) => v.slot));
      from = reply.body.next;
    }
    expect(slots).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  });

  it("[F5] an acceptor retires durably if a caller has seen a higher counter", () => {
    const node = new Node().found();
    node.ask(prepare(low));
    expect(node.ask(accept(1), 999)).toEqual({ type: "not-member", why: "retired" });
    node.restart();
    expect(node.ask(accept(1))).toEqual({ type: "not-member", why: "retired" });
    expect(acceptorStatusOf(node.storage, "wnam", "local").identity).toMatchObject({ type: "retired" });
  });

  it("[F5] rows copied into another object do not vote there", () => {
    const node = new Node().found();
    node.object = "object-2";
    node.restart();
    expect(node.ask(prepare(low))).toEqual({ type: "not-member", why: "retired" });
  });

  it("[T2] a stamp far ahead of its clock gets no vote", () => {
    const node = new Node().found();
    const wild = { ...accept(1), stamp: now + limits.store.stampAheadMs + 1 } as ProtocolRequest;
    expect(node.ask(wild)).toMatchObject({ body: { type: "stamp-ahead", clock: now } });
    expect(node.ask(prepare(low))).toMatchObject({ body: { votes: [] } });
  });
});

it("[D3] an acceptor forgets a promise whose transaction was rolled back", () => {
  const { sql, object } = new Node().found();
  let fails = true;
  const transaction = <Result>(work: () => Result): Result => {
    sql.all("BEGIN");
    const result = work();
    sql.all(fails ? "ROLLBACK" : "COMMIT");
    if (fails) throw new Error("disk full");
    return result;
  };
  const platform = { sql, object, random: seededRandom(1), now: () => now, usedBytes: () => 0, transaction };
  const executor = new AcceptorExecutor({ ...platform, after: () => undefined });
  const address = { namespace: "n", region: "wnam", set: setDigest(members), incarnation, seen: 0 };
  expect(() => executor.receive({ type: "protocol", address, body: prepare(high) })).toThrow("disk full");
  fails = false;
  expect(executor.receive({ type: "protocol", address, body: prepare(low) })).toEqual(
    new Node().found().ask(prepare(low)),
  );
});

it("[M15] votes that share a ballot keep their own mark of inheritance", () => {
  const node = new Node().found();
  const own = { slot: slot(1), ballot: low, value: "v" };
  const votes = [own, { ...own, inherited: true } as const, own];
  const subjectAt = (at: number) => decisionSubject(`d${at}`);
  node.storage.save(
    votes.flatMap((vote, at) => [
      { type: "promised", subject: subjectAt(at), ballot: low },
      { type: "voted", subject: subjectAt(at), vote },
    ]),
  );
  node.restart();
  expect(votes.flatMap((_, at) => node.storage.votes(subjectAt(at), slot(1), 1, 100).votes)).toEqual(votes);
});

it("[M10] an acceptor keeps no copy of a promise that it has discarded", () => {
  const { storage } = new Node().found();
  const subject = decisionSubject("d");
  storage.save([{ type: "promised", subject, ballot: low }]);
  storage.save([{ type: "discarded" }]);
  expect(storage.subjectState(subject).promised).toBeNull();
});
