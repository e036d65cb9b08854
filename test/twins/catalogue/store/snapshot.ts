/** Twins of the snapshots by which a replica that is far behind catches up. */
import type { Twin } from "../../twin.ts";

const area = "snapshot";
const store = "src/store/store.ts";
const file = "src/store/snapshot/snapshot.ts";

export const snapshot: readonly Twin[] = [
  {
    name: "leaves-outcomes-out-of-snapshots",
    area,
    rule: "L7",
    wrong: "A replica that loaded a snapshot applies duplicates that the others skip.",
    file: "src/store/snapshot/snapshot-tables.ts",
    find: `...brief.map((row) => encodeRow({ type: "outcome", row }))`,
    replace: "...[]",
    check: "simulation",
    expected: /\[(L2|X1)\]/,
  },
  {
    name: "leaves-sessions-out-of-snapshots",
    area,
    rule: "L7",
    wrong: "A replica that loaded a snapshot expects every session to begin again.",
    file,
    find: `["lease", "session", "outcome", "rateLimit"]`,
    replace: `["lease", "outcome", "rateLimit"]`,
    check: "simulation",
    expected: /\[(L2|L13|X3|K1)\]/,
  },
  {
    name: "leaves-leases-out-of-snapshots",
    area,
    rule: "L7",
    wrong: "A replica that loaded a snapshot ends no lease that it did not see granted.",
    file: "src/store/snapshot/snapshot-tables.ts",
    find: `return encodeRow({ type: "lease", row });`,
    replace: "return null;",
    check: "simulation",
    expected: /\[(L2|E1)\]/,
  },
  {
    name: "reads-a-snapshot-at-several-revisions",
    area,
    rule: "L7",
    wrong: "Later pages show what was written while the earlier ones were read.",
    file,
    find: "this.#tables.keys.history(at, this.revision, keysAtOnce)",
    replace: "this.#tables.keys.history(at, this.#tables.history.newest.revision, keysAtOnce)",
    check: "simulation",
    expected: /\[(L2|L3)\]|InvariantError: a batch/,
  },
  {
    name: "drops-its-rows-before-the-snapshot-is-whole",
    area,
    rule: "L5",
    wrong: "Votes were deleted because this replica had durably applied their slots; now it has not.",
    file: store,
    find: "if (!this.loading) setTablesAside(this.#sql);",
    replace: "",
    check: "simulation",
    expected: /\[(L1|L5)\]/,
  },
];
