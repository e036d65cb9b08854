/** Twins of transactions and their atomicity. */
import type { Twin } from "../../twin.ts";

const area = "transactions";
const file = "src/store/transactions/execute.ts";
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
  {
    name: "judges-only-the-first-of-several-operations",
    area,
    rule: "V5",
    wrong: "A condition that does not hold leaves its operation out, and the request is applied in part.",
    file: operations,
    find: `refused.type !== "condition-failed" || index < required.length`,
    replace: `refused.type !== "condition-failed" || index === 0`,
    check: "test/unit/store/commands/atomic.test.ts",
    expected: /\[V5\] change nothing/,
  },
  {
    name: "gives-each-of-several-operations-a-revision",
    area,
    rule: "V5",
    wrong: "Others see a request half done.",
    file: operations,
    find: "return this.#applyPut(checked.part, checked.current, write, context, false);",
    replace:
      "return this.#applyPut(checked.part, checked.current, { ...write, at: revision(context.revision + 1) }, context, false);",
    check: "test/unit/store/commands/atomic.test.ts",
    expected: /\[V5\] make one revision/,
  },
  {
    name: "writes-a-key-twice-that-is-suspect-no-more",
    area,
    rule: "V1",
    wrong: "One key has two changes in one revision, and a watch reports both.",
    file: operations,
    find: "if (current === null || current.modRevision === at) continue;",
    replace: "if (current === null) continue;",
    check: "test/unit/store/commands/atomic.test.ts",
    expected: /\[V1\]/,
  },
  {
    name: "deletes-a-key-twice",
    area,
    rule: "V1",
    wrong: "Two parts of one command delete the same key, and a watch reports it twice.",
    file: "src/store/operations.ts",
    find: `{ type: "delete", key: part.key }`,
    replace: `{ type: "delete", key: part.key, current }`,
    also: [
      {
        file: "src/store/operations.ts",
        find: "this.#applyDelete(checked.key, this.#changes.existing(checked.key), write.at, context)",
        replace: "this.#applyDelete(checked.key, checked.current, write.at, context)",
      },
    ],
    check: "test/unit/store/commands/atomic.test.ts",
    expected: /\[V1\] delete a key once/,
  },
  {
    name: "compares-the-value-of-an-absent-key",
    area,
    rule: "V2",
    wrong: "A transaction that is only for keys with another value is applied to keys without any.",
    file: "src/store/transactions/execute.ts",
    find: "ranges.count(range, at, 1) > 0 && ranges.allCompare(",
    replace: "ranges.allCompare(",
    check: "test/unit/store/transactions/transactions.test.ts",
    expected: /\[V2\] a comparison with an absent key/,
  },
  {
    name: "overlooks-what-the-other-branch-deletes",
    area,
    rule: "V1",
    wrong: "A key is put and deleted within one revision.",
    file: "src/store/transactions/transaction.ts",
    find: "deletes: [...success.deletes, ...failure.deletes],",
    replace: "deletes: success.deletes,",
    check: "test/unit/store/transactions/transaction-codec.test.ts",
    expected: /\[V1\] exactly if some choice of branches/,
  },
];
