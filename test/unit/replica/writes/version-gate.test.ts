/** L10: which commands a replica admits, by the versions of its peers. */
import { describe, expect, it } from "vitest";
import { requestId, slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { encodeCommand } from "../../../../src/store/commands/command-codec.ts";
import { oldestPeerSemantics, SEMANTICS } from "../../../../src/store/shared/semantics.ts";
import { Driver, put, together } from "../../../support/store/driver.ts";
import { newestOperation } from "../../../support/store/newest-operation.ts";
import { ReplicaHarness, members, write } from "../harness.ts";

const several = { ...write, id: requestId("t"), operation: together([put("a", "1"), put("b", "1")]) };
const ofOldestPeer: unknown = expect.stringMatching(new RegExp(`^\\[${oldestPeerSemantics},`));
const refusal = { type: "failed", failure: "unknown-semantics", outcome: "not-applied" };

/** The messages that ask peers for their semantics. */
const asked = (harness: ReplicaHarness) => harness.sent.filter(({ message }) => message.type === "digest");

function say(harness: ReplicaHarness, region: string, knows: number | null): void {
  const call = asked(harness).find(({ to }) => to.region === region)?.call ?? 0;
  const reply = knows === null ? null : ({ type: "progress", applied: slot(0), knows } as const);
  harness.step({ type: "replica-answer", call, reply });
}

/** Makes the replica the leader. @returns the batches that it proposes. */
function proposed(harness: ReplicaHarness): readonly string[] {
  harness.acceptorsHaveNothing();
  harness.acceptorsPromise();
  return accepts(harness);
}

/** A replica whose peers have reported these semantics. */
function among(enam: number, weur: number): ReplicaHarness {
  const harness = new ReplicaHarness(undefined, members);
  for (const [from, knows] of Object.entries({ enam, weur })) {
    harness.step({ type: "peer", handle: 0, from, request: { type: "digest", applied: slot(0), knows } });
  }
  return harness;
}

const accepts = (harness: ReplicaHarness): readonly string[] => [
  ...new Set(
    harness.sent.flatMap(({ message }) =>
      message.type === "protocol" && message.body.type === "accept" ? [message.body.value] : [],
    ),
  ),
];

describe("the record of the semantics", () => {
  it("[L4] is in the first batch of a new namespace, and later batches need not repeat it", () => {
    const harness = new ReplicaHarness();
    harness.ask(1, write);
    expect(asked(harness).map(({ to }) => to.region)).toEqual(["enam", "weur"]);

    const leader = among(SEMANTICS, SEMANTICS);
    leader.ask(1, write);
    expect(proposed(leader)).toEqual([expect.stringMatching(new RegExp(`^\\[${SEMANTICS},\\d+,\\[\\["w"`))]);
    leader.acceptorsVote();
    leader.now += 100;
    leader.ask(2, { ...write, id: requestId("second") });
    expect(accepts(leader)).toEqual([ofOldestPeer]);
  });

  it("[L4] follows the last report in one empty batch, which uses no revision", () => {
    const harness = among(SEMANTICS, oldestPeerSemantics);
    harness.ask(1, write);
    expect(proposed(harness)).toEqual([ofOldestPeer]);
    harness.acceptorsVote();
    expect(accepts(harness)).toEqual([]);
    const before = harness.store.revision;
    const knows = SEMANTICS;
    harness.step({ type: "peer", handle: 0, from: "weur", request: { type: "digest", applied: slot(1), knows } });
    harness.step({ type: "wake" });
    expect(accepts(harness)).toEqual([`[${knows},${harness.now},[]]`]);
    harness.acceptorsVote();
    expect([harness.store.provenSemantics, accepts(harness)]).toEqual([knows, []]);
    expect(harness.store.revision).toBe(before);
  });
});

describe("a command that the last release knows", () => {
  it("[L10] is proposed at once while the peers are silent, with the semantics of that version", () => {
    const harness = new ReplicaHarness(undefined, members);
    harness.ask(1, several);
    expect(proposed(harness)).toEqual([ofOldestPeer]);
  });

  it.each([1, 5, oldestPeerSemantics, SEMANTICS])(
    "[L10] has the semantics of the last release in a stored log of semantics %i, whatever the peers report",
    (stored) => {
      const harness = among(stored, stored);
      harness.learn(`[${stored},${harness.now},[]]`);
      harness.takeOver(100);
      expect(harness.store.provenSemantics).toBe(Math.max(stored, oldestPeerSemantics));

      harness.now += 1000;
      harness.sent.length = 0;
      harness.ask(1, several);
      expect(accepts(harness)).toEqual([ofOldestPeer]);
    },
  );

  it("[L10] is also admitted while the peers are silent if the log has data, and only the oldest semantics", () => {
    const [harness, original] = [new ReplicaHarness(undefined, members), new Driver()];
    harness.learn(original.batch([original.command(put("old", "1"))]));
    harness.ask(1, several);
    harness.acceptorsHaveNothing();
    expect([harness.store.provenSemantics, harness.answer(1)]).toEqual([1, null]);
    expect(harness.sent.map(({ message }) => message.type)).toContain("forward");
  });
});

describe("a command of the newest semantics", () => {
  const newest = { ...write, operation: newestOperation };
  const isProposed = [expect.stringMatching(new RegExp(`^\\[${SEMANTICS},`))];

  it("[L10] waits for the reports of the peers, and is then proposed", () => {
    const harness = new ReplicaHarness(undefined, members);
    harness.ask(1, newest);
    say(harness, "enam", SEMANTICS);
    expect(harness.answered).toEqual([]);
    say(harness, "weur", SEMANTICS);
    expect(proposed(harness)).toEqual(isProposed);
  });

  it("[L10] is refused if a peer stays silent, and the next one does not wait again", () => {
    const harness = new ReplicaHarness(undefined, members);
    harness.ask(1, newest);
    say(harness, "enam", SEMANTICS);
    harness.now += limits.log.semanticsMs;
    harness.step({ type: "wake" });
    expect(harness.answer(1)).toMatchObject(refusal);
    harness.ask(2, newest);
    expect(harness.answer(2)).toMatchObject(refusal);
  });

  it("[L10] is refused with the names of the older replica, and of the one that has not answered", () => {
    const harness = new ReplicaHarness(undefined, members);
    harness.ask(1, newest);
    say(harness, "enam", oldestPeerSemantics);
    expect(harness.answer(1)).toEqual({
      ...refusal,
      detail:
        `this request needs log semantics ${SEMANTICS} at every replica of the namespace: ` +
        `the replica in enam last reported semantics ${oldestPeerSemantics}, which is an older version; ` +
        "the replica in weur has not answered, so its version is unknown",
    });
  });

  it("[L10] is admitted once the older replica, which its refusal has asked again, is upgraded", () => {
    const harness = among(SEMANTICS, oldestPeerSemantics);
    harness.ask(1, newest);
    expect(harness.answer(1)).toMatchObject(refusal);
    say(harness, "weur", SEMANTICS);
    harness.ask(2, newest);
    expect(proposed(harness)).toEqual(isProposed);
  });

  it("[L4] is admitted without a report of a peer, if the log has recorded these semantics", () => {
    const harness = new ReplicaHarness(undefined, members);
    harness.learn(`[${SEMANTICS},${harness.now},[]]`);
    harness.ask(1, newest);
    harness.acceptorsHaveNothing();
    expect([harness.answer(1), harness.sent.map(({ message }) => message.type)]).toEqual([null, ["forward"]]);
  });

  it("[L10] gives its batch these semantics, also once the log has recorded them", () => {
    const harness = among(SEMANTICS, SEMANTICS);
    harness.learn(`[${SEMANTICS},${harness.now},[]]`);
    harness.takeOver(100);

    harness.now += 1000;
    harness.sent.length = 0;
    harness.ask(1, { ...newest, id: requestId("newest") });
    expect(accepts(harness)).toEqual(isProposed);
  });

  it("[L10] is admitted without a report of a peer, if a peer has forwarded such a command", () => {
    const harness = new ReplicaHarness(undefined, members);
    const commands = [encodeCommand(new Driver().command(newest.operation))];
    harness.step({ type: "peer", handle: 1, from: "enam", request: { type: "forward", commands, relay: true } });
    harness.ask(2, newest);
    expect([harness.answer(2), proposed(harness)]).toEqual([null, isProposed]);
  });
});

describe("a leader", () => {
  it("[L10] closes a hole that it finds as every version reads it", () => {
    const harness = new ReplicaHarness(undefined, members);
    harness.ask(1, write);
    harness.acceptorsHaveNothing();
    const values: string[] = [];
    for (const { call, message } of harness.sent.splice(0)) {
      if (message.type !== "protocol" || message.body.type !== "prepare") continue;
      // Slot 2 has a vote, and slot 1 has none.
      const { ballot } = message.body;
      const vote = { slot: slot(2), ballot: { ...ballot, round: 0.5 }, value: "[1,5,[]]" };
      const extent = { floor: slot(0), highest: slot(2), next: null };
      const body = { type: "promise", ballot, votes: [vote], clock: harness.now, ...extent } as const;
      harness.step({ type: "acceptor-answer", call, reply: { type: "protocol", counter: 2, body } });
    }
    for (const { message } of harness.sent) {
      if (message.type === "protocol" && message.body.type === "accept" && message.body.slot === 1) {
        values.push(message.body.value);
      }
    }
    expect(new Set(values)).toEqual(new Set(["[1,0,[]]"]));
  });
});
