/** A leader's notices of new jobs, and a peer that gets them over the wire. */
import { expect, test } from "vitest";
import { requestId, slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { decodePeerRequest, encodePeerRequest } from "../../../../src/wire/peer-codec.ts";
import { ReplicaHarness, members } from "../harness.ts";
import { Jobs } from "../../../support/store/job-driver.ts";

const job = { data: "1", key: null, group: "", priority: 5, delayMs: 0, attemptsMax: 0 };
const operation = { type: "jobs", command: { type: "add", queue: "q", jobs: [job] } } as const;

function teach(pupil: ReplicaHarness, { store }: Pick<Jobs, "store">): void {
  const batches = store.batchesFrom(slot(pupil.store.appliedSlot + 1), 100_000, 100);
  pupil.learn(...(batches === "gone" ? [] : batches.map(({ value }) => value)));
}

test.each([
  { adds: 1, learned: 0, notices: 1, asks: true },
  { adds: 1, learned: 1, notices: 1, asks: false },
  { adds: 9, learned: 8, notices: 2, asks: true },
])(
  "[J81] a peer that has learned $learned of $adds jobs asks the acceptors: $asks",
  ({ adds, learned, ...expected }) => {
    const [leader, peer] = [new ReplicaHarness(seededRandom(1), members), new ReplicaHarness(seededRandom(2), members)];
    const earlier = Object.assign(new Jobs(), { now: leader.now });
    earlier.add({});
    teach(leader, earlier);
    leader.takeOver(100);
    teach(peer, leader);
    let notices = 0;
    for (let at = 1; at <= adds; at += 1) {
      leader.now += 50;
      for (const { message } of leader.ask(at, { type: "write", id: requestId(`add-${at}`), operation }).send) {
        const decoded = message.type === "ping" ? decodePeerRequest(encodePeerRequest("enam", message)) : null;
        if (decoded?.ok !== true) continue;
        notices += 1;
        peer.step({ type: "peer", handle: at, ...decoded.body });
      }
      leader.acceptorsVote();
      expect(leader.answer(at)?.type).toBe("outcome");
      if (at <= learned) teach(peer, leader);
    }
    peer.now += limits.store.expiryFallbackMs;
    const asks = peer.step({ type: "wake" }).send.some(({ to }) => to.kind === "acceptor");
    expect({ notices, asks }).toEqual(expected);
  },
);
