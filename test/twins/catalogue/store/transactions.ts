/** Twins of transactions and their atomicity. */
import type { Twin } from "../../twin.ts";

const area = "transactions";
const file = "src/store/engine/transactions/execute.ts";
const operations = "src/store/operations.ts";

export const transactions: readonly Twin[] = [
  {
    name: "applies-half-a-transaction",
    area,
    rule: "V2",
    wrong: "Money is debited from one account and never credited to the other.",
    file,
    find: "writer?.put(step);",
    replace: "if (step === chosen.steps[0]) writer?.put(step);",
    check: "simulation",
    expected: /\[V2\] transactions/,
  },
  {
    name: "compares-with-its-own-changes",
    area,
    rule: "V2",
    wrong: "A nested comparison sees earlier writes of the same transaction.",
    file,
    find: `one.type === "txn" ? { type: "txn", chosen: choose(view, at, one.transaction) } : one,`,
    replace: `one.type === "txn"
      ? {
          type: "txn",
          get chosen() {
            return choose(view, (at + 1) as Revision, one.transaction);
          },
        }
      : one,`,
    check: "simulation",
    expected: /\[V2\] transactions/,
  },
  {
    name: "makes-a-revision-for-each-change",
    area,
    rule: "V1",
    wrong: "There is a revision at which the transaction is half done.",
    file: operations,
    find: "put: (step) => this.#putStep(step, at, context),",
    replace: `put: (step) => {
        context.revision = revision(context.revision + 1);
        this.#putStep(step, context.revision, context);
      },`,
    also: [
      {
        file: operations,
        find: "if (context.changes.length > known) context.revision = at;",
        replace: "if (context.changes.length > known) context.resultBytes += 0;",
      },
    ],
    check: "simulation",
    expected: /\[(V1|V2)\] transactions/,
  },
  {
    name: "makes-a-revision-for-nothing",
    area,
    rule: "V1",
    wrong: "A transaction that changes nothing uses up a revision and reports a change.",
    file: operations,
    find: "if (context.changes.length > known) context.revision = at;",
    replace: "if (true) context.revision = at;",
    check: "simulation",
    expected: /\[(V1|V2|L3)\]/,
  },
  {
    name: "compares-nothing-with-success",
    area,
    rule: "V2",
    wrong: "A comparison of a key that does not exist holds, whatever it asks for.",
    file,
    find: "return any || orderHolds(differenceOf(operand, absent), result);",
    replace: "return true;",
    check: "simulation",
    expected: /\[(V1|V2|L3)\]/,
  },
  {
    name: "lets-a-write-read-the-past",
    area,
    rule: "V4",
    wrong: "The outcome of a command depends on how much history this replica keeps.",
    file: operations,
    find: `unreadable: () => "compacted",`,
    replace: `unreadable: (at) => (at < this.#tables.history.clearedRevision ? "compacted" : null),`,
    check: "simulation",
    expected: /\[(V2|L2|L3)\]/,
  },
];
