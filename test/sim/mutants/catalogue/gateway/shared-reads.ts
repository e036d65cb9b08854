/** Mutants of reads that share calls. */
import type { Mutant } from "../../mutant.ts";

const area = "shared reads";
const check = "test/sim/shared-reads.test.ts";
const coalesce = "workers/replica-client/stages/coalesce.ts";

/** Code that returns the lane's unanswered entry for `key`, even if its call has left. Otherwise it runs `add`. */
const joinLate = (key: string, add: string): string =>
  `(lane.latest ??= {})[${key}]?.result === null ? lane.latest[${key}] : (lane.latest[${key}] = ${add})`;

const addLookup = "lane.add(context, encoded, encoded.body.length, until)";
const addInquiry = "lane.add(context, id, id.length, until)";

export const sharedReads: readonly Mutant[] = [
  {
    name: "joins-a-lookup-that-has-left",
    area,
    rule: "R16",
    wrong: "A lookup lacks an instance that was registered before the lookup began.",
    file: coalesce,
    find: addLookup,
    replace: joinLate("encoded.body", addLookup),
    check,
    expected: /missed an earlier write/,
  },
  {
    name: "joins-an-inquiry-that-has-left",
    area,
    rule: "R16",
    wrong: "A read reports no value, although one was chosen before the read began.",
    file: "workers/features/decisions/reading/shared-reads.ts",
    find: addInquiry,
    replace: joinLate("id", addInquiry),
    check,
    expected: /missed an earlier write/,
  },
];
