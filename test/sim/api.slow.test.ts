/**
 * Clients of the public API in simulated clusters: requests fail between their steps, and must report true outcomes.
 */
import { expect, it } from "vitest";
import { exercise } from "./exercise.ts";

/** What must have happened at least once in all runs together. */
const happened = [
  "call-refused",
  "call-unanswered",
  "api-retry",
  "api-change-done",
  "api-change-none",
  "api-change-unknown",
  "api-branch-checked",
  "api-read-checked-synod",
  "api-read-checked-etcd",
  "api-read-checked-consul",
  "api-page-checked",
  "api-value-checked",
  "api-condition-checked",
  "api-lookup-checked-synod",
  "api-lookup-checked-consul",
  "api-lookup-checked-agent",
  "api-lookup-of-many",
  "api-held-taken",
  "api-held-guarded",
  "api-held-shown",
  "api-held-etcd",
  "api-held-consul",
  "api-queue-full",
  "api-overloaded",
  "api-lease-checked",
  "api-life-checked",
  "api-decision-done",
  "api-decision-asked",
  "api-upload-broken",
  "api-stream-checked",
  "api-stream-silent",
  "api-compaction-done",
  "api-hash-checked",
  "api-late-checked",
];

it("[X1] [X5] [X6] [U1] [V2] [V3] [R1] [R6] [K1] [K2] [E1] [E2] [S4] [C2] [N1] [N3] hold for whole requests of the public API", async () => {
  const { missing } = await exercise([10, 2, 4], happened, () => ({ api: true }));
  expect(missing).toEqual([]);
});
