/** When a replica that pauses between snapshots refuses its callers, and when it serves them again. */
import { expect, it } from "vitest";
import type { ClientRequest } from "../../../../src/replica/messages.ts";
import { startOf } from "../../../../src/store/engine/history/events.ts";
import { logTime, slot } from "../../../../src/support/brand.ts";
import { batchText } from "../../../support/batch-text.ts";
import { rangeFrom } from "../../../support/store/transactions.ts";
import { ReplicaHarness, read, write } from "../harness.ts";

const localRead: ClientRequest = { ...read, consistency: { type: "local", maxAgeMs: null } };
const watch: ClientRequest = {
  type: "watch",
  query: { range: rangeFrom("a", "b"), puts: true, deletes: true, previous: false, from: startOf(9) },
  waitMs: 20_000,
  maxBytes: 1_000,
};
const refused = { type: "failed", failure: "catching-up", outcome: "not-applied" };

/** Makes the replica need a snapshot of slot 1, after so many failed loads that its pause takes hours. */
function pause(harness = new ReplicaHarness()): ReplicaHarness {
  for (let times = 0; times < 20; times += 1) harness.store.loadAttempts.begin(slot(0), slot(1));
  harness.step({ type: "peer", handle: 0, from: "enam", request: { type: "digest", applied: slot(1), knows: 1 } });
  harness.peerAnswers({ type: "gone", applied: slot(1) });
  return harness;
}

it.each([watch, read, write])("[L35] a pause ends a waiting $type", (request) => {
  const harness = new ReplicaHarness();
  harness.ask(1, request);
  expect(harness.answer(1)).toBeNull();
  pause(harness);
  expect(harness.answer(1)).toMatchObject(refused);
});

it.each([watch, localRead, write])("[L35] a paused replica refuses a new $type", (request) => {
  const harness = pause();
  harness.ask(1, request);
  expect(harness.answer(1)).toMatchObject(refused);
});

it("[L35] a paused replica serves again when it gets the batches after all", () => {
  const harness = pause();
  harness.learn(batchText({ stamp: logTime(harness.now), commands: [] }));
  harness.ask(1, localRead);
  expect(harness.answer(1)).toMatchObject({ type: "result" });
});

it("[L35] a paused replica serves again when its peers fall silent", () => {
  const harness = pause();
  harness.now += 10_000;
  harness.ask(1, localRead);
  expect(harness.answer(1)).toMatchObject({ type: "result" });
});
