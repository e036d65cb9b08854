/** Mutants of the snapshots by which a replica that is far behind catches up. */
import type { Mutant } from "../../mutant.ts";

const area = "snapshot";
const store = "src/store/store.ts";
const catchUp = "src/replica/sync/catch-up.ts";

export const snapshot: readonly Mutant[] = [
  {
    name: "gives-a-snapshot-up-after-one-lost-call",
    area,
    rule: "L34",
    wrong: "A long snapshot never ends on a link that loses a call now and then.",
    file: catchUp,
    find: "Math.min(this.#store.loadAttempts.pages, limits.store.snapshotRetries)",
    replace: "0",
    check: "test/sim/platform/snapshots.slow.test.ts",
    expected: /\[L34\]/,
  },
  {
    name: "clears-history-under-a-snapshot",
    area,
    rule: "L34",
    wrong: "A snapshot that takes longer than the history lasts begins again for ever.",
    file: store,
    find: "expired: forAll",
    replace: "expired: Infinity",
    check: "test/sim/platform/snapshots.slow.test.ts",
    expected: /\[L34\]/,
  },
  {
    name: "asks-any-peer-after-a-snapshot",
    area,
    rule: "L34",
    wrong: "The leader has deleted the batches after the snapshot of a follower, so another snapshot begins.",
    file: catchUp,
    find: "this.#followSnapshot(step, region); return true;",
    replace: "return true;",
    check: "test/sim/platform/snapshots.slow.test.ts",
    expected: /\[L34\]/,
  },
  {
    name: "forgets-failed-loads-in-a-restart",
    area,
    rule: "L35",
    wrong: "A load that crashes its replica is repeated and billed without a pause.",
    file: "src/store/snapshot/load-attempts.ts",
    find: "this.#known ??= this.#read();",
    replace: "this.#known ??= none;",
    check: "test/sim/platform/snapshots.slow.test.ts",
    expected: /\[L35\]/,
  },
  {
    name: "keeps-its-callers-during-a-pause",
    area,
    rule: "L35",
    wrong: "A replica that waits to load a snapshot lets its callers wait too.",
    file: "src/replica/sync/catch-up.ts",
    find: "until: step.now + refusalMs",
    replace: "until: step.now",
    check: "test/sim/platform/snapshots.slow.test.ts",
    expected: /\[L35\] the call does not wait/,
  },
  {
    name: "frees-batches-that-a-peer-lacks",
    area,
    rule: "O5",
    wrong: "A region that misses a compaction must copy the whole store.",
    file: "src/store/tables/compacted-rows.ts",
    find: " && batch.slot <= peersSlot",
    replace: "",
    check: "test/sim/platform/compaction.slow.test.ts",
    expected: /\[O5\] the missed batches stay/,
  },
];
