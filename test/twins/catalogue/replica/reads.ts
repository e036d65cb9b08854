/** Twins of the read barrier and of the other ways to read. */
import type { Twin } from "../../twin.ts";

const area = "barrier";

export const reads: readonly Twin[] = [
  {
    name: "aims-at-the-lowest-slot-reported",
    area,
    rule: "R1",
    wrong: "The barrier ignores the highest report, which may be the only one with an acknowledged write.",
    file: "src/replica/reads/barriers.ts",
    find: "reports[majorityOf(members.length) - 1]",
    replace: "reports[0]",
    check: "simulation",
    expected: /\[R1\]/,
  },
  {
    name: "believes-the-first-acceptor",
    area,
    rule: "R1",
    wrong: "One acceptor may have missed what a majority of others has voted on.",
    file: "src/replica/reads/barriers.ts",
    find: `if (!isMajority(members, barrier.answers.keys())) return "nothing";`,
    replace: `if (isFirst) { barrier.target = barrier.answers.get(region); return "answered"; }`,
    check: "simulation",
    expected: /\[R1\]/,
  },
  {
    name: "reads-before-its-target-is-applied",
    area,
    rule: "R1",
    wrong: "The read is served before the slots it must see are applied.",
    file: "src/replica/reads/barriers.ts",
    find: "b.target !== null && b.target <= applied)",
    replace: "b.target !== null)",
    check: "simulation",
    expected: /\[(R[14]|E2)\]/,
  },
  {
    name: "trusts-its-own-leadership",
    area,
    rule: "T3",
    wrong: "A deposed leader reads without a barrier, and returns overwritten values.",
    file: "src/replica/reads/readers.ts",
    find: `case "linearizable":
        return false;`,
    replace: `case "linearizable":
        return this.#leadership.leading;`,
    check: "simulation",
    expected: /\[R1\]/,
  },
  {
    name: "takes-a-recent-state-for-the-newest",
    area,
    rule: "T3",
    wrong: "A tenth of a second is time enough for another region to have acknowledged a write.",
    file: "src/replica/reads/readers.ts",
    find: `case "linearizable":
        return false;`,
    replace: `case "linearizable":
        return (this.#applier.ageAt(now) ?? Infinity) <= 100;`,
    check: "simulation",
    expected: /\[R1\]/,
  },
  {
    name: "joins-a-barrier-under-way",
    area,
    rule: "R2",
    wrong: "A barrier from before the read misses writes that were acknowledged since.",
    file: "src/replica/reads/barriers.ts",
    find: "this.#waiting.push(reader);",
    replace:
      "const open = this.#active.findLast((b) => b.target === null); if (open === undefined) this.#waiting.push(reader); else open.readers.push(reader);",
    check: "simulation",
    expected: /\[(R1|R2|R4)\]/,
  },
  {
    name: "serves-any-session-at-once",
    area,
    rule: "R3",
    wrong: "A client reads a state older than a revision that it has received.",
    file: "src/replica/reads/readers.ts",
    find: "return this.#store.revision >= consistency.atLeast;",
    replace: "return true;",
    check: "simulation",
    expected: /\[R3\]/,
  },
  {
    name: "any-applied-slot-confirms",
    area,
    rule: "R4",
    wrong: "A slot learned from a peer says nothing about how current this state is.",
    file: "src/replica/writes/applier.ts",
    find: "const sentAt = this.#log.applied(next.slot);",
    replace: "this.#log.applied(next.slot); const sentAt = instant(batch.stamp);",
    check: "simulation",
    expected: /\[R4\]/,
  },
];
