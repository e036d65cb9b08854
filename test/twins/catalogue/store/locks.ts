/** Twins of lock queues and fencing tokens. */
import type { Twin } from "../../twin.ts";

const area = "locks";
const operations = "src/store/operations.ts";

export const locks: readonly Twin[] = [
  {
    name: "guards-nothing",
    area,
    rule: "K1",
    wrong: "A stalled client still writes after another client has acquired its lock.",
    file: "src/store/command-runner.ts",
    find: "(command.guard === undefined ? null : this.#operations.guardRefuses(command.guard, context)) ??",
    replace: "",
    check: "simulation",
    expected: /\[K1\] lockSafety/,
  },
  {
    name: "guards-by-name-only",
    area,
    rule: "K1",
    wrong: "A write is accepted although the lock is held with another token.",
    file: operations,
    find: "return first?.createRevision === token ? null",
    replace: "return first !== null ? null",
    check: "simulation",
    expected: /\[K1\] lockSafety/,
  },
  {
    name: "judges-a-guard-before-it-is-chosen",
    area,
    rule: "K1",
    wrong: "The lock changes its holder between the check and the write.",
    file: "src/replica/commands.ts",
    find: "...(guard === undefined ? {} : { guard }),",
    replace: "",
    also: [
      {
        file: "src/replica/writes/admission.ts",
        find: "command === requested && request.encoded !== undefined ? request.encoded : encodeCommand(command)",
        replace: "encodeCommand(command)",
      },
    ],
    check: "simulation",
    expected: /\[K1\] lockSafety/,
  },
  {
    name: "names-a-place-by-the-queues-length",
    area,
    rule: "K1",
    wrong: "After the first entry is removed, a new entry gets the name of a waiting one and replaces it.",
    file: operations,
    find: "const key = entryKey(waitList, context.revision);",
    replace: "const key = entryKey(waitList, revision(this.#waitLists.of(waitList, context.revision).length + 1));",
    check: "simulation",
    expected: /\[(K1|E1|L2|L3|X1)\]/,
  },
  {
    name: "sorts-places-like-words",
    area,
    rule: "K1",
    wrong: "A later client overtakes an earlier one, and tokens decrease.",
    file: "src/store/locks/wait-list.ts",
    find: '.padStart(entryDigits, "0")',
    replace: "",
    check: "simulation",
    expected: /\[(K1|L3|E1)\]/,
  },
  {
    name: "gives-one-lease-two-places",
    area,
    rule: "K1",
    wrong: "A retry creates a second queue entry, which waits behind the first.",
    file: operations,
    find: "const mine = entries.find((token) => token !== null) ?? null;",
    replace: "const mine = entries.length < 0 ? (entries[0] ?? null) : null;",
    check: "simulation",
    expected: /\[(K1|X1|R1|liveness)\]/,
  },
];
