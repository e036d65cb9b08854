/**
 * The orders in `advance.ts` that matter. Under load, a later event makes up for work that an event has left undone, so
 * the simulator notices few wrong orders. These tests look at the effects of a single event.
 */
import { expect, it } from "vitest";
import { ballot } from "../../../src/paxos/ballot.ts";
import { firstSet } from "../../../src/paxos/membership.ts";
import type { ClientRequest } from "../../../src/replica/messages.ts";
import type { Send, StepEffects } from "../../../src/replica/step.ts";
import { SEMANTICS } from "../../../src/store/shared/semantics.ts";
import type { Store } from "../../../src/store/store.ts";
import { logTime, requestId, slot } from "../../../src/support/brand.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import { version } from "../../../src/support/version.ts";
import { Driver, grant, put } from "../../support/store/driver.ts";
import { newestOperation } from "../../support/store/newest-operation.ts";
import { Jobs, newJob } from "../../support/store/job-driver.ts";
import { Schedules } from "../store/jobs/schedules/driver.ts";
import { members, read, ReplicaHarness, write } from "./harness.ts";

const kindOf = ({ message }: Send): string => (message.type === "protocol" ? message.body.type : message.type);
const kindsIn = ({ send }: StepEffects): readonly string[] => [...new Set(send.map(kindOf))];

const follower = (): ReplicaHarness => new ReplicaHarness(undefined, members);

/** A leader without open calls. @param earlier a store whose batches the log begins with. */
function leader(earlier?: Store): ReplicaHarness {
  const harness = follower();
  const batches = earlier?.batchesFrom(slot(1), 100_000, 100) ?? "gone";
  if (batches !== "gone") harness.learn(...batches.map(({ value }) => value));

  harness.takeOver(100);
  expect(harness.answer(100)?.type).toBe("outcome");

  harness.now += 1000;
  harness.sent.length = 0;
  return harness;
}

/** Answers two acceptors' calls, so that the last event completes a majority. @returns the effects of that event. */
function majorityAnswers(harness: ReplicaHarness, beforeLast = (): unknown => null): StepEffects {
  const answer = ({ call, message }: Send): StepEffects => {
    if (message.type !== "protocol") throw new Error("the call is no message of Paxos");
    const applied = harness.store.appliedSlot;
    const extent = { floor: slot(0), highest: applied, next: null, votes: [] };
    const asked = message.body;
    const body =
      asked.type === "accept"
        ? ({ type: "accepted", ballot: asked.ballot, slot: asked.slot } as const)
        : asked.type === "prepare"
          ? ({ type: "promise", ballot: asked.ballot, clock: harness.now, ...extent } as const)
          : ({ type: "standing", promised: null, ...extent } as const);
    const reply = { type: "protocol", counter: 9, body } as const;
    return harness.step({ type: "acceptor-answer", call, reply, clock: harness.now });
  };

  const [first, second] = harness.sent.splice(0).filter(({ to }) => to.kind === "acceptor");
  if (first === undefined || second === undefined) throw new Error("no majority of the acceptors was asked");
  answer(first);
  beforeLast();
  return answer(second);
}

it("[L1] a write that is chosen in the event in which its time ends gets its outcome", () => {
  const harness = leader();
  harness.ask(1, { ...write, id: requestId("late") });
  majorityAnswers(harness, () => (harness.now += limits.log.writeMs));
  expect(harness.answer(1)?.type).toBe("outcome");
});

it("[T8] a replica whose own clock alone is behind blames the missing majority, and no clock", () => {
  const harness = leader();
  harness.now -= 3_600_000;
  harness.ask(1, { ...write, id: requestId("unanswered") });
  harness.now += limits.log.writeMs;
  harness.step({ type: "wake" });
  expect(harness.answer(1)).toMatchObject({
    failure: "no-quorum",
    detail: "no majority of acceptors answered in time",
  });
});

it("[R1] the event whose votes complete a barrier's target serves the read", () => {
  const [harness, writer] = [follower(), new Driver()];
  const value = writer.batch([writer.command(put("a", "1"))]);
  const votes = [{ slot: slot(1), ballot: ballot(1, "enam", "i"), value }];
  const body = { type: "standing", promised: null, votes, floor: slot(0), highest: slot(1), next: null } as const;
  for (const { call } of harness.ask(1, read).send.slice(0, 2))
    harness.step({ type: "acceptor-answer", call, reply: { type: "protocol", counter: 1, body } });

  expect(harness.answer(1)).toMatchObject({ type: "result", result: { entry: { value: utf8("1") } } });
});

it("[R1] a read whose barrier is met in the event in which its time ends gets its result", () => {
  const harness = follower();
  harness.ask(1, read);
  majorityAnswers(harness, () => (harness.now += limits.log.readMs));
  expect(harness.answer(1)?.type).toBe("result");
});

it("[L34] the event that brings a page of the batches after a snapshot asks for the next page", () => {
  const [harness, peer] = [follower(), new Driver()];
  peer.one(put("a", "1"));
  const page = peer.store.openSnapshot().page(null);
  if (page.type !== "page") throw new Error("the snapshot has no page");
  const entries = [{ slot: slot(2), value: peer.batch([peer.command(put("a", "2"))]) }];

  harness.step({ type: "peer", handle: 0, from: "enam", request: { type: "digest", applied: slot(3), knows: 1 } });
  harness.peerAnswers({ type: "gone", applied: slot(3) });
  harness.peerAnswers({ type: "snapshot-page", id: "s", slot: slot(1), rows: page.rows, next: null });
  harness.peerAnswers({ type: "entries", entries, applied: slot(3) });

  expect(harness.sent.at(-1)?.message).toEqual({ type: "catch-up", from: 3 });
});

it("[L13] the event that finds wrong rows asks for a snapshot", () => {
  const [harness, writer] = [follower(), new Driver()];
  const ranges = Array.from({ length: 6 }, () => ({ after: null, upTo: null }));
  const tell = (digests: Record<string, string>): StepEffects => {
    const round = { version, slot: slot(1), ranges, digests };
    const request = { type: "digest", applied: slot(0), knows: SEMANTICS, round } as const;
    return harness.step({ type: "peer", handle: 0, from: "enam", request });
  };
  tell({});
  harness.learn(writer.batch([writer.command(put("a", "1"))]));

  expect(kindsIn(tell({ enam: "another", weur: "another" }))).toContain("snapshot");
});

it("[L4] a write that waits for the peers' versions is answered although the replica has halted", () => {
  const harness = follower();
  harness.ask(1, { ...write, operation: newestOperation });
  harness.learn("no batch");
  expect(harness.answer(1)).toBeNull();

  harness.now += limits.log.semanticsMs;
  harness.step({ type: "wake" });
  expect(harness.answer(1)).toMatchObject({ type: "failed", failure: "unknown-semantics" });
});

it("[L4] a replica that has halted refuses a write without proposing it", () => {
  const harness = leader();
  harness.learn("no batch");

  expect(kindsIn(harness.ask(1, { ...write, id: requestId("refused") }))).toEqual([]);
  expect(harness.answer(1)).toMatchObject({ failure: "unknown-semantics", outcome: "not-applied" });
});

it("[M21] a read sends no barrier to a new acceptor set that is still opening", () => {
  const harness = follower();
  const first = firstSet(members);
  const set = { ...first, epoch: 1, plan: "next", previous: first };
  harness.step({ type: "peer", handle: 0, from: "enam", request: { type: "ping" }, set });

  expect(kindsIn(harness.ask(1, read))).not.toContain("inquire");
  expect(harness.answer(1)).toBeNull();
});

it("[L10] the event that brings the last peer's version proposes the write that has waited for it", () => {
  const harness = leader();
  harness.ask(1, { ...write, id: requestId("newest"), operation: newestOperation });
  for (const from of ["enam", "weur"])
    harness.step({ type: "peer", handle: 0, from, request: { type: "digest", applied: slot(1), knows: SEMANTICS } });

  harness.acceptorsVote();
  expect(harness.answer(1)?.type).toBe("outcome");
});

it("[J81] a notice names the slot of the batch that adds the job", () => {
  const harness = leader(new Jobs().upgrade().store);
  const operation = { type: "jobs", command: { type: "add", queue: "q", jobs: [newJob({})] } } as const;
  const { send } = harness.ask(1, { type: "write", id: requestId("add"), operation });

  const next = harness.store.appliedSlot + 1;
  expect(send.filter((one) => kindOf(one) === "ping")).toMatchObject([{ message: { atLeast: next } }]);
});

it("[J81] the command of a timer is proposed in the event that fires it, and causes no notice", () => {
  const harness = leader(new Schedules().at(follower().now).put().store);
  harness.now = harness.store.firstTimer("scheduleTimers");
  harness.step({ type: "alarm" });

  const kinds = kindsIn(majorityAnswers(harness));
  expect([kinds.includes("accept"), kinds.includes("ping")]).toEqual([true, false]);
});

it("[E2] the end of a lease is proposed in the event that confirms it", () => {
  const harness = leader();
  harness.ask(1, { type: "write", id: requestId("grant"), operation: grant("l") });
  harness.acceptorsVote();
  harness.now += 60_000;
  harness.sent.length = 0;
  harness.step({ type: "alarm" });

  expect(kindsIn(majorityAnswers(harness))).toContain("accept");
});

it("[R1] a barrier is sent before the proposal of the same event, so that it does not wait for that batch", () => {
  const both: ClientRequest = { type: "batch", requests: [{ ...write, id: requestId("beside") }, read] };
  const kinds = kindsIn(leader().ask(1, both));
  expect(kinds.filter((kind) => kind === "inquire" || kind === "accept")).toEqual(["inquire", "accept"]);
});

it("[L33] the event that brings the first write asks the acceptors for the leader", () => {
  expect(kindsIn(follower().ask(1, write))).toContain("inquire");
});

it("[X4] a new leader refuses a deadline that is too far ahead, before it would propose the command", () => {
  const harness = follower();
  const deadline = logTime(harness.now + 2 * limits.store.deadlineAheadMs);
  harness.ask(1, { ...write, deadline });
  harness.acceptorsHaveNothing();

  majorityAnswers(harness);
  expect(harness.answer(1)).toMatchObject({ type: "outcome", outcome: { type: "deadline-too-far" } });
});

it("[L7] a leader that has begun to load a snapshot proposes no waiting write", () => {
  const harness = follower();
  harness.ask(1, write);
  harness.acceptorsHaveNothing();

  expect(kindsIn(majorityAnswers(harness, () => harness.store.beginLoad()))).not.toContain("accept");
});
