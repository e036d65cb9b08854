/** Twins of what a gateway remembers of single keys (SPEC R5). */
import type { Twin } from "../twin.ts";

const area = "entry-cache";
const file = "workers/replicas/entry-cache.ts";
const check = "crowd simulation";

export const entryCache: readonly Twin[] = [
  {
    name: "remembers-across-revisions",
    area,
    rule: "R5",
    wrong: "The key may have been written since: what it was at another revision says nothing.",
    file,
    find: "known !== null && known.revision === revision && known.until",
    replace: "known !== null && known.until",
    check,
    expected: /\[(R1|R3|V2)\]/,
  },
  {
    name: "lets-a-read-speak-for-those-who-came-later",
    area,
    rule: "R5",
    wrong: "Who came after the question had left may know of a write that its answer does not show.",
    file: "workers/replicas/coalescing.ts",
    find: "const unanswered = toInfer.filter(",
    replace: "const unanswered = [...toInfer, ...(toInfer.length > 0 ? lane.take() : [])].filter(",
    check: "test/unit/workers/coalescing.test.ts",
    expected: /\[R5\] do not share/,
  },
  {
    name: "infers-from-whatever-was-said",
    area,
    rule: "R5",
    wrong: "What is remembered is told although the one who asked was told of a newer revision.",
    file,
    find: "return this.#resultAt(replica, request.query.key, told.revision, told.ageMs);",
    replace:
      "return this.#resultAt(replica, request.query.key, this.#positions.get(`${replica} before`)?.revision ?? told.revision, told.ageMs);",
    also: [
      {
        file,
        find: "this.#positions.set(replica, { revision, since: now, askedAt, ageMs });\n    } else if (position.revision === revision) {",
        replace:
          "if (position !== null) this.#positions.set(`${replica} before`, position);\n      this.#positions.set(replica, { revision, since: now, askedAt, ageMs });\n    } else if (position.revision === revision) {",
      },
    ],
    check,
    expected: /\[(R1|R3|V2)\]/,
  },
  {
    name: "does-not-age-what-it-remembers",
    area,
    rule: "R4",
    wrong: "Time goes on at the gateway, too.",
    file,
    find: "position.ageMs + heldMs",
    replace: "position.ageMs",
    check: "test/unit/workers/entry-cache.test.ts",
    expected: /says how old it is/,
  },
  {
    name: "remembers-through-a-clock-that-was-set-back",
    area,
    rule: "R4",
    wrong: "How long ago it was said cannot be told any more, so a state is called younger than it is.",
    file,
    find: "return position === null || position.askedAt < this.#time.setBackAt ? null : position;",
    replace: "return position;",
    check: "test/unit/workers/entry-cache.test.ts",
    expected: /\[R4\]/,
  },
  {
    name: "tells-a-session-what-it-remembers-however-old",
    area,
    rule: "R3",
    wrong: "The client has seen a later state, and goes back.",
    file,
    find: 'if (consistency.type === "session" && position.revision < consistency.atLeast) return null;',
    replace: "",
    check: "test/unit/workers/entry-cache.test.ts",
    expected: /\[R3\]/,
  },
  {
    name: "believes-an-answer-that-a-write-has-overtaken",
    area,
    rule: "R5",
    wrong: "Who wrote through this gateway is shown the state before, though the replica has the new one.",
    file,
    find: "} else if (position.since < askedAt) {",
    replace: "} else {",
    check: "test/unit/workers/entry-cache.test.ts",
    expected: /comes late/,
  },
  {
    name: "remembers-the-nearest-replica-through-a-write-elsewhere",
    area,
    rule: "R5",
    wrong: "Who wrote many keys straight through the leader is shown what they were before.",
    file: "workers/replicas/coalescing.ts",
    find: 'if (region !== nearest && reply.type !== "result")',
    replace: "if (isAfar && reply.type === null)",
    check: "test/unit/workers/replicas.test.ts",
    expected: /\[R5\]/,
  },
];
