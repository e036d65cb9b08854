/** Mutants of the order and the bound of the library's waiting writes. Waves at a slow server catch them. */
import type { Mutant } from "../mutant.ts";

const mutants: readonly Omit<Mutant, "area" | "check">[] = [
  {
    name: "overtakes-a-write-of-its-key",
    rule: "G67",
    wrong: "A put of the last wave undoes that of the next one.",
    file: "src/client/transport/write-order.ts",
    find: "if (this.#overdue.size === 0) return;",
    replace: "if (this.#overdue.size >= 0) return;",
    expected: /G67 no key has an old value/,
  },
  {
    name: "forgets-the-age-of-a-moved-write",
    rule: "G67",
    wrong: "A call that leaves its shared request counts as new, so a later write overtakes it.",
    file: "src/client/keys/single-operations.ts",
    find: "{ ...options, began }",
    replace: "options",
    expected: /G67 the put is refused/,
  },
  {
    name: "ignores-a-write-that-is-just-ending",
    rule: "G67",
    wrong: "A late copy of a write whose timer is due undoes the next write.",
    file: "src/client/transport/write-order.ts",
    find: "abandon();",
    replace: "",
    expected: /G67 the empty write goes first/,
  },
  {
    name: "sends-all-empty-writes-for-each-visitor",
    rule: "G6",
    wrong: "After an overload, each write of a Worker sends one request for each earlier timeout.",
    file: "src/client/transport/abandoned-writes.ts",
    find: "isInWorker() ? roundInWorker : roundInProcess",
    replace: "roundInProcess",
    expected: /G6 the requests grow linearly/,
  },
  {
    name: "gives-each-wave-extra-time",
    rule: "G40",
    wrong: "Waves that are faster than Synod pile up until the memory is full.",
    file: "src/client/transport/send-window.ts",
    find: "window.isBacklogged(wanted.began)",
    replace: "false",
    expected: /G40 the waiting calls are bounded/,
  },
];

export const writeOrder: readonly Mutant[] = mutants.map((mutant) => ({
  ...mutant,
  area: "library",
  check: "test/sim/client/write-order.test.ts",
}));
