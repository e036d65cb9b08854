/** Mutants of the barrier that runs during the check of a token. */
import type { Mutant } from "../../mutant.ts";

const area = "early-barrier";
const check = "test/sim/gray/early-barrier.test.ts";
const gateway = "workers/replica-client/early-barrier.ts";
const readers = "src/replica/reads/readers.ts";

export const earlyBarrier: readonly Mutant[] = [
  {
    name: "takes-a-local-read-for-an-early-barrier",
    area,
    rule: "R20",
    wrong: "A read misses a write that its replica has not heard of.",
    file: gateway,
    find: 'consistency: { type: "linearizable" }, query',
    replace: 'consistency: { type: "local", maxAgeMs: null }, query',
    check,
    expected: /\[R20\] reads that have missed a write/,
  },
  {
    name: "uses-an-early-barrier-for-every-read",
    area,
    rule: "R20",
    wrong: "A later read of a long poll misses the write that it has waited for.",
    file: gateway,
    find: "barrier.isUsed = true;",
    replace: "",
    check,
    expected: /\[R20\] the value of a second read/,
  },
  {
    name: "runs-an-early-barrier-for-a-streamed-body",
    area,
    rule: "R20",
    wrong: "A client streams its read after a write was acknowledged, and gets the old value.",
    file: "workers/replica-client/waking.ts",
    find: ' && !headers.has("transfer-encoding")',
    replace: "",
    check,
    expected: /\[R20\] the value for a streamed body/,
  },
  {
    name: "names-an-early-barrier-to-any-replica",
    area,
    rule: "R20",
    wrong: "A replica that is cut off, and whose clock stands still, shows an expired key.",
    file: gateway,
    find: "region === barrier.region ? await barrier.slot : null",
    replace: "await barrier.slot",
    check,
    expected: /\[R20\] the status from another replica/,
  },
  {
    name: "trusts-an-early-barrier-after-a-restart",
    area,
    rule: "R20",
    wrong: "A replica whose rows were restored since the barrier serves them.",
    file: readers,
    find: " && readIndex <= this.#store.appliedSlot && this.#applier.ageAt(now) !== null",
    replace: "",
    check,
    expected: /\[R20\] the value after a fault of the replica/,
  },
  {
    name: "shows-an-expired-key-after-an-early-barrier",
    area,
    rule: "E17",
    wrong: "A read that needs no further barrier skips the deletion of expired keys.",
    file: readers,
    find: "this.#hasHadBarrier(step.now, request)) return this.#serveAfterBarrier(step, reader);",
    replace: "this.#hasHadBarrier(step.now, request)) return this.#serve(step, handle, request);",
    check,
    expected: /\[E17\] the status of an expired key/,
  },
  {
    name: "copies-the-check-of-a-far-token",
    area,
    rule: "L38",
    wrong: "Each check from Sydney asks two replicas, and pays for two barriers.",
    file: "workers/features/tokens/checking.ts",
    find: " + estimatedRoundTripMs(context)",
    replace: "",
    check,
    expected: /\[L38\] calls for a far check/,
  },
];
