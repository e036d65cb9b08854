/** Mutants of the gateway's scheduler. Fixed rates on a model of the event loop catch them. */
import type { Mutant } from "../../mutant.ts";

const folder = "workers/isolate/scheduler";

const mutants: readonly Omit<Mutant, "area" | "rule" | "check">[] = [
  {
    name: "starts-a-crowd-in-one-turn",
    wrong: "Each turn takes seconds, so all calls time out, and their retries keep the turns long.",
    file: `${folder}/turns.ts`,
    find: "if (this.#takePlace(entrant, now)) {",
    replace: "if (true) {",
    expected: /the gateway has not recovered|the goodput has collapsed/,
  },
  {
    name: "serves-clients-that-are-leaving",
    wrong: "The oldest request starts just before its client gives up, so nobody reads the responses.",
    file: `${folder}/waiting-queue.ts`,
    find: "this.#waiting.pop()",
    replace: "this.#waiting.shift()",
    expected: /the goodput has collapsed/,
  },
  {
    name: "gives-each-visitor-a-queue",
    wrong: "A renewal waits until each of thousands of queues has had its turn.",
    file: `${folder}/turns.ts`,
    find: "this.#queues.size >= limits.gateway.clientQueues",
    replace: "false",
    expected: /the quiet client was held up/,
  },
  {
    name: "lets-a-crowd-wait-for-objects",
    wrong:
      "Turns are short while other processes do the work. So all requests start, and time out in the object's queue.",
    file: `${folder}/backlog.ts`,
    find: "own.count >= own.most",
    replace: "false",
    expected: /the gateway has not recovered|the goodput has collapsed/,
  },
  {
    name: "takes-a-distance-for-a-queue",
    wrong: "Only one group is under way to a distant object, so requests are refused although all threads are idle.",
    file: `${folder}/backlog.ts`,
    find: "quickestMs * limits.gateway.backlogPerMs",
    replace: "0",
    expected: /the distance has cost calls/,
  },
];

export const turns: readonly Mutant[] = mutants.map((mutant) => ({
  ...mutant,
  area: "turns",
  rule: "G70",
  check: "test/sim/property/busy-gateway.test.ts",
}));
