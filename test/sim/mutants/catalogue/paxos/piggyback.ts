/** Mutants of piggybacked prepares. */
import type { Mutant } from "../../mutant.ts";

const area = "piggyback";
const rule = "F14";
const file = "src/paxos/piggyback.ts";
const identity = "src/paxos/identity.ts";
const check = "test/sim/model/piggyback.test.ts";
const sameSet = "return setDigest(reply.identity.members) === setDigest(found.members);";

export const piggyback: readonly Mutant[] = [
  {
    name: "promises-before-its-set-is-open",
    area,
    rule,
    wrong: "The promise marks a set as open that another acceptor has not stored.",
    file,
    find: "|| !identity.open",
    replace: "",
    check,
    expected: /F3 an acceptor promises only after all/,
  },
  {
    name: "promises-to-other-regions",
    area,
    rule,
    wrong: "A gateway that refuses the set interrupts its proposers.",
    file,
    find: "members.map((member) => member.region).join() !== prepares.regions.toSorted().join()",
    replace: "false",
    check,
    expected: /F14 a gateway that refuses the set/,
  },
  {
    name: "promises-after-its-seal",
    area,
    rule,
    wrong: "A sealed acceptor answers a new gateway as a member of the old set.",
    file: identity,
    find: 'if (storedIdentity.pointer !== undefined) return { type: "moved", set: storedIdentity.pointer };',
    replace: "",
    also: [{ file: identity, find: "const sealed = sealedBy(storedIdentity);", replace: "const sealed = null;" }],
    check,
    expected: /M3 a sealed acceptor promises nothing/,
  },
  {
    name: "promises-after-it-has-retired",
    area,
    rule,
    wrong: "An acceptor that has lost its votes reports that it has none.",
    file: identity,
    find: 'if (storedIdentity.retired !== null) return { type: "retired", reason: storedIdentity.retired };',
    replace: "",
    also: [{ file: identity, find: 'if (storedIdentity.retired !== null) return refuse("retired");', replace: "" }],
    check,
    expected: /F5 a retired acceptor promises nothing/,
  },
  {
    name: "counts-a-promise-of-another-founding",
    area,
    rule,
    wrong: "A late promise of a lost set counts in the set that was founded after it.",
    file,
    find: sameSet,
    replace: "return true;",
    check,
    expected: /F4 a promise counts only in its own set/,
  },
  {
    name: "counts-old-promises-in-the-next-set",
    area,
    rule,
    wrong: "A promise from before the seal hides a value that the next set has chosen.",
    file,
    find: sameSet,
    replace: "return setDigest(reply.identity.members) === found.origin;",
    also: [{ file, find: "found.epoch === 0", replace: "true" }],
    check,
    expected: /F4 a promise counts only in its own set/,
  },
];
