/** Twins of the rows that wait in the row of their batch. */
import type { Twin } from "../../twin.ts";

const area = "storage";
const check = "test/unit/store/engine/pending/pending-rows.test.ts";

export const pendingRows: readonly Twin[] = [
  {
    name: "forgets-pending-rows-at-a-restart",
    area,
    rule: "L28",
    wrong: "A restart loses the jobs and leases of the last batches.",
    file: "src/store/engine/pending/pending-rows.ts",
    find: "exists ? sql.all(selectPending) : []",
    replace: "exists ? sql.all(selectPending).slice(1) : []",
    check: "test/unit/store/engine/pending/comparison.test.ts",
    expected: /\[L28\] .*gives the same results with fewer rows/,
  },
  {
    name: "has-pending-rows-in-format-8",
    area,
    rule: "L28",
    wrong: "After a rollback, version 0.4.0 opens the store and misses rows.",
    file: "src/store/store.ts",
    find: "isSmall && semantics.newest >= logSemantics.rulesOf050",
    replace: "isSmall && semantics.newest >= logSemantics.jobRulesOf040",
    check,
    expected: /\[L28\] version 0.4.0 finds all rows/,
  },
  {
    name: "reads-a-table-without-a-flush",
    area,
    rule: "L29",
    wrong: "Lists and snapshots miss the newest rows.",
    file: "src/store/engine/pending/pending-rows.ts",
    find: "this.#tableNames.test(statement)",
    replace: 'this.#tableNames.test("")',
    check,
    expected: /\[L29\] a statement that does not merge/,
  },
  {
    name: "counts-deleted-rows-towards-a-page",
    area,
    rule: "L29",
    wrong: "A lease ends although it still has keys.",
    file: "src/store/engine/pending/pending-table.ts",
    find: "rowsToRead: limit + deleted",
    replace: "rowsToRead: limit",
    check,
    expected: /\[L29\] a page is full/,
  },
  {
    name: "clears-the-batch-of-the-last-flush",
    area,
    rule: "L30",
    wrong: "A restart reads outdated changes, so an ended lease returns.",
    file: "src/store/engine/pending/pending-rows.ts",
    find: "firstKept >= this.#stored.first",
    replace: "firstKept > this.#stored.first",
    check,
    expected: /\[L30\] clearing batches/,
  },
  {
    name: "stores-all-changes-of-a-flood",
    area,
    rule: "L31",
    wrong: "Copies of changed rows fill the quota.",
    file: "src/store/engine/pending/pending-rows.ts",
    find: "this.#budget.characters -= text.length;",
    replace: "",
    check,
    expected: /\[L31\] a flood/,
  },
];
