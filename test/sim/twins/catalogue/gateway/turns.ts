/** Twins of the gateway's scheduler. Fixed rates on a model of the event loop catch them. */
import type { Twin } from "../../twin.ts";

const twins: readonly Omit<Twin, "area" | "rule" | "check" | "file">[] = [
  {
    name: "starts-a-crowd-in-one-turn",
    wrong: "Each turn takes seconds, so all calls time out, and their retries keep the turns long.",
    find: "if (this.#takePlace(entrant, now)) {",
    replace: "if (true) {",
    expected: /the gateway has not recovered|the goodput has collapsed/,
  },
  {
    name: "serves-clients-that-are-leaving",
    wrong: "The oldest request starts just before its client gives up, so nobody reads the responses.",
    find: "queue.pop()",
    replace: "queue.shift()",
    expected: /the goodput has collapsed/,
  },
  {
    name: "gives-each-visitor-a-queue",
    wrong: "A renewal waits until each of thousands of queues has had its turn.",
    find: "this.#queues.size >= limits.gateway.clientQueues",
    replace: "false",
    expected: /the quiet client was held up/,
  },
];

export const turns: readonly Twin[] = twins.map((twin) => ({
  ...twin,
  area: "turns",
  rule: "G70",
  file: "workers/http/permissions/turns.ts",
  check: "test/sim/property/busy-gateway.test.ts",
}));
