/** Mutants of the library's window. Bursts over a slow line catch them. */
import type { Mutant } from "../mutant.ts";

const mutants: readonly Omit<Mutant, "area" | "rule" | "check">[] = [
  {
    name: "keeps-its-window-on-a-slow-line",
    wrong: "The requests of a full window share the line, so all of them time out again and again.",
    file: "src/client/transport/send-window.ts",
    find: "room * (factor - 1)",
    replace: "limits.windowSize",
    expected: /the burst has failed/,
  },
  {
    name: "retries-outside-its-window",
    wrong: "Retries keep their room, although the line is too slow for all of them.",
    file: "src/client/transport/attempts.ts",
    find: "const wait = this.#running === 0",
    replace: "const wait = this.#firstSent === undefined",
    expected: /the burst has failed/,
  },
  {
    name: "never-restores-its-window",
    wrong: "One slow period limits the client for the rest of its life.",
    file: "src/client/transport/send-window.ts",
    find: "Math.min(2, limits",
    replace: "Math.min(1, limits",
    expected: /the window has stayed small/,
  },
];

export const sendWindow: readonly Mutant[] = mutants.map((mutant) => ({
  ...mutant,
  area: "library",
  rule: "G40",
  check: "test/sim/property/slow-line.test.ts",
}));
