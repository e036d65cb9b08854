/** Which batches a replica lets its store free after a compaction. */
import { expect, it } from "vitest";
import { logTime, slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { batchText } from "../../../support/batch-text.ts";
import { ReplicaHarness } from "../harness.ts";

it("[O5] a replica keeps all batches for new regions while a change of regions is planned", () => {
  const harness = new ReplicaHarness();
  harness.learn(batchText({ stamp: logTime(harness.now), commands: [] }));
  harness.step({ type: "peer", handle: 0, from: "weur", request: { type: "digest", applied: slot(1), knows: 1 } });
  expect(harness.store.peersSlot).toBe(1);

  harness.ask(1, { type: "status", digest: false, loadUpTo: slot(0) });
  expect(harness.store.peersSlot).toBe(0);

  harness.now += limits.regions.plannedChangeMs;
  harness.step({ type: "wake" });
  expect(harness.store.peersSlot).toBe(1);
});
