/** Twins of handing out jobs: reports with claims or effects, held claims, and the library's worker. */
import type { Twin } from "../../twin.ts";

const area = "jobs";
const store = { area, check: "test/unit/store/jobs/exchange.test.ts" } as const;
const replica = { area, rule: "J17", check: "test/unit/replica/writes/held-claims.test.ts" } as const;

export const claims: readonly Twin[] = [
  {
    ...store,
    name: "adds-follow-up-jobs-without-room-for-all",
    rule: "J2",
    wrong: "A result is refused for a full queue after some of its follow-up jobs were added.",
    file: "src/store/jobs/operations.ts",
    find: "adds?.every(",
    replace: "adds?.some(",
    expected: /\[J2\] follow-up jobs.*change nothing/,
  },
  {
    ...store,
    name: "confirms-effects-that-it-has-not-applied",
    rule: "J2",
    wrong: "A second result with other writes gets 200, and nothing is written.",
    file: "src/store/jobs/queues/attempts.ts",
    find: "effects !== record.effects",
    replace: "false",
    expected: /\[J2\] follow-up jobs.*after another result/,
  },
  {
    ...store,
    name: "hands-out-the-job-of-a-later-attempt",
    rule: "J16",
    wrong: "A reply contains a job that runs under another token.",
    file: "src/store/jobs/claim-reads.ts",
    find: " || record.token !== token",
    replace: "",
    expected: /\[J16\] an exchange.*is applied once/,
  },
  {
    ...store,
    name: "counts-claims-as-workers",
    rule: "J18",
    wrong: "The death of one worker with many claims counts as a mass failure.",
    file: "src/store/leases/lease-groups.ts",
    find: 'if (prefix === "") return',
    replace: "if (prefix.length >= 0) return",
    expected: /\[J18\]/,
  },
  {
    ...store,
    name: "starts-a-last-attempt-for-a-held-claim",
    rule: "J17",
    wrong: "The claim of a failed gateway makes a job dead that has never run.",
    file: "src/store/jobs/queues/queues.ts",
    find: "record.attempts + 1 >= mostAttempts(queue, record)",
    replace: "record.attempts >= mostAttempts(queue, record)",
    expected: /\[J17\] a held claim leaves a job with one attempt/,
  },
  {
    ...replica,
    name: "holds-a-claim-until-the-job-is-applied",
    wrong: "A waiting claim needs a second batch.",
    file: "src/replica/writes/held-claims.ts",
    find: "if (left <= 0) break;",
    replace: "if (left <= Infinity) break;",
    expected: /\[J17\] a held claim.*in the batch that adds it/,
  },
  {
    ...replica,
    name: "proposes-a-withdrawn-claim",
    wrong: "A client that has left takes a job.",
    file: "src/replica/writes/held-claims.ts",
    find: "if (earlier !== undefined) this.#end(step, earlier);",
    replace: "void earlier;",
    expected: /\[J17\] a held claim.*can be withdrawn/,
  },
  {
    name: "counts-a-job-lease-from-the-response",
    area,
    rule: "G1",
    wrong: "After a slow renewal, a handler has a live signal while another worker has its job.",
    file: "src/client/jobs/attempt.ts",
    find: "this.#renewed = sent;",
    replace: "this.#renewed = moment();",
    check: "test/unit/client/worker.test.ts",
    expected: /\[G1\] the lease of a job.*sending of a renewal/,
  },
];
