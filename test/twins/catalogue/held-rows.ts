/** Twins of rows that are held back until several turns are written together. */
import type { Twin } from "../twin.ts";

const area = "held-rows";

export const heldRows: readonly Twin[] = [
  {
    name: "holds-back-half-a-turn",
    area,
    rule: "L2",
    wrong: "Who read in the middle of a turn had its first half written; the rest dies with the process.",
    file: "src/support/buffered-sql.ts",
    find: "if (this.#event.wrote) this.flush();",
    replace: "",
    check: "simulation",
    expected: /\[(L1|L2|L3)\]/,
  },
  {
    name: "reads-past-held-rows",
    area,
    rule: "L2",
    wrong: "What was written a moment ago is not there yet for who reads the table.",
    file: "src/support/buffered-sql.ts",
    find: "for (const table of this.#tables) if (statement.includes(table)) return false;",
    replace: "",
    check: "test/unit/support/buffered-sql.test.ts",
    expected: /are flushed by a read of their table/,
  },
  {
    name: "says-how-far-it-is-before-it-is-written",
    area,
    rule: "L5",
    wrong: "Others let votes go because this replica has applied them, and it forgets that with its process.",
    file: "src/replica/step.ts",
    find: "this.replies.some(({ body }) => !isOutcome(body)) ||",
    replace: "",
    check: "simulation",
    expected: /\[L5\]/,
  },
  {
    name: "reads-old-batches-one-by-one",
    area,
    rule: "bounds",
    wrong: "A store with its full history reads what it has just written with each batch: nothing can be held back.",
    file: "src/store/oldest-batches.ts",
    find: "const readAtOnce = 16;",
    replace: "const readAtOnce = 1;",
    check: "test/unit/store/held-rows.test.ts",
    expected: /still holds nearly all of them/,
  },
];
