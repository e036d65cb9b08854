/** Twins of rows that are buffered so that several steps are written together. */
import type { Twin } from "../../twin.ts";

const area = "held-rows";

export const heldRows: readonly Twin[] = [
  {
    name: "holds-back-half-a-turn",
    area,
    rule: "L2",
    wrong: "A read in the middle of a step flushes half of its rows, and a crash loses the rest.",
    file: "src/support/buffered-sql.ts",
    find: "if (this.#event.wrote) this.flush();",
    replace: "",
    check: "simulation",
    expected: /\[(L1|L2|L3|L13)\]/,
  },
  {
    name: "reads-past-held-rows",
    area,
    rule: "L2",
    wrong: "A read of the table misses buffered rows.",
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
    wrong: "Acceptors delete votes that this replica has applied only in memory.",
    file: "src/replica/step.ts",
    find: "this.replies.some(({ body }) => !restsOnVotes(body)) ||",
    replace: "",
    check: "simulation",
    expected: /\[L5\]/,
  },
  {
    name: "reads-old-batches-one-by-one",
    area,
    rule: "bounds",
    wrong: "A store with a full history reads its own rows after each batch, so nothing stays buffered.",
    file: "src/store/history/oldest-batches.ts",
    find: "const readAtOnce = 16;",
    replace: "const readAtOnce = 1;",
    check: "test/unit/store/keys/held-rows.test.ts",
    expected: /still holds nearly all of them/,
  },
];
