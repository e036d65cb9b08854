/** Mutants of the comparison of replicas, and of reloading wrong rows. */
import type { Mutant } from "../../mutant.ts";

const area = "comparison";
const comparisonFile = "src/replica/sync/comparison.ts";
const damagedRows = "test/sim/damaged-rows.slow.test.ts";

export const comparison: readonly Mutant[] = [
  {
    name: "reloads-without-a-majority",
    area,
    rule: "L13",
    wrong: "Of two replicas that differ, the sound one may replace its rows by the damaged ones.",
    file: comparisonFile,
    find: "same.length >= majorityOf(this.#regions.length)",
    replace: "same.length > 0",
    check: damagedRows,
    expected: /\[L13\] the replicas that reloaded/,
  },
  {
    name: "compares-only-the-first-page",
    area,
    rule: "L13",
    wrong: "Damage in later rows is never found.",
    file: comparisonFile,
    find: "this.#store.rangesAfter(cursors, rows)",
    replace: "this.#store.rangesAfter([], rows)",
    check: damagedRows,
    expected: /\[L13\]/,
  },
  {
    name: "forgets-that-its-rows-are-wrong",
    area,
    rule: "L14",
    wrong: "After a restart the replica answers from the rows that it had set aside.",
    file: "src/store/store.ts",
    find: 'this.notes.set("reload", reason);',
    replace: "",
    check: damagedRows,
    expected: /\[L14\] answers no read/,
  },
  {
    name: "keeps-wrong-rows-although-a-peer-has-better-ones",
    area,
    rule: "L14",
    wrong: "The other replicas then load the wrong rows, and acknowledged writes are lost.",
    file: "src/replica/sync/reloader.ts",
    find: "rankOf(other) <= rankOf(own)",
    replace: "true",
    check: damagedRows,
    expected: /no write is lost/,
  },
];
