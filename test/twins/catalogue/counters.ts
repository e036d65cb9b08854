/** Twins of counters and of `once`. */
import type { Twin } from "../twin.ts";

const twins: readonly Omit<Twin, "area">[] = [
  {
    name: "bounds-the-value-before-an-add",
    rule: "V6",
    wrong: "An add compares its bounds with the old value, so the last one takes more than there is.",
    file: "src/store/engine/transactions/counters.ts",
    find: "sum < min",
    replace: "current < min",
    also: [{ file: "src/store/engine/transactions/counters.ts", find: "sum > max", replace: "current > max" }],
    check: "library simulation",
    expected: /\[V6\] .* (beyond its bounds|was refused)/,
  },
  {
    name: "skips-a-refused-add",
    rule: "V7",
    wrong:
      "A transaction leaves out the add that passes its bound and applies the others, so a transfer creates money.",
    file: "src/store/operations.ts",
    find: "refusedAdd(view, chosen)",
    replace: "chosen.steps.length > 1 ? null : refusedAdd(view, chosen)",
    also: [
      {
        file: "src/store/engine/transactions/execute.ts",
        find: 'assert(typeof value === "number", "V7 every add was checked before the first change");',
        replace: 'if (typeof value !== "number") return { type: "add", value: 0 };',
      },
    ],
    check: "library simulation",
    expected: /\[V7\] transfers have changed the total/,
  },
  {
    name: "repeats-an-add-like-a-read",
    rule: "G6",
    wrong: "An add has no idempotency key, so its retry counts again.",
    file: "src/client/keys/operation.ts",
    find: "isWrite: true, body: { add:",
    replace: "isWrite: false, body: { add:",
    check: "library simulation",
    expected: /\[(G6|G7|V6)\]/,
  },
  {
    name: "stores-a-result-without-the-fence",
    rule: "G21",
    wrong: "A caller that has lost the lock still stores its result.",
    file: "src/client/once/once.ts",
    find: "await lock.put(",
    replace: "await this.#store.put(",
    check: "library simulation",
    expected: /\[G21\] .* had lost the lock/,
  },
];

export const counters: readonly Twin[] = twins.map((twin) => ({ ...twin, area: "counters" }));
