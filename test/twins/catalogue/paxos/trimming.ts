/** Twins of the floor below which acceptors delete votes. */
import type { Twin } from "../../twin.ts";

const area = "trimming";

export const trimming: readonly Twin[] = [
  {
    name: "raises-the-floor-to-what-it-applied-itself",
    area,
    rule: "L5",
    wrong: "Votes that only one replica has applied are deleted, so losing that replica loses the slots.",
    file: "src/replica/replica.ts",
    find: "this.#peers.appliedByMajority(this.#store.appliedSlot) - reserve;",
    replace: "this.#store.appliedSlot - reserve;",
    check: "simulation",
    expected: /\[L5\]/,
  },
  {
    name: "asks-one-replica-less",
    area,
    rule: "L5",
    wrong: "Slots that only a minority has applied can be lost with that minority.",
    file: "src/replica/sync/peers.ts",
    find: "applied[majorityOf(applied.length) - 1]",
    replace: "applied[majorityOf(applied.length) - 2]",
    check: "simulation",
    expected: /\[L5\]/,
  },
  {
    name: "keeps-no-tail",
    area,
    rule: "L5",
    wrong: "A replica that lags slightly finds the votes deleted, and needs a snapshot.",
    file: "src/replica/replica.ts",
    find: "this.#peers.appliedByMajority(this.#store.appliedSlot) - reserve;",
    replace: "this.#peers.appliedByMajority(this.#store.appliedSlot);",
    check: "simulation",
    expected: /\[L5\]/,
  },
  {
    name: "counts-itself-before-its-rows-are-written",
    area,
    rule: "L5",
    wrong: "The floor rises to slots that this replica has applied in memory only.",
    file: "src/replica/replica.ts",
    find: "step.restsOnRows = true;",
    replace: "void 0;",
    check: "test/unit/replica/replica.test.ts",
    expected: /\[L5\] writes its rows before/,
  },
];
