/** Mutants of the outcomes that are reported during a restore, and of those that replace a temporary refusal. */
import type { Mutant } from "../../mutant.ts";

const area = "dedup";

export const outcomes: readonly Mutant[] = [
  {
    name: "keeps-a-refusal-temporary",
    area,
    rule: "G6",
    wrong: "An empty write leaves `prefix-frozen` stored, so a late copy is applied once the move is given up.",
    file: "src/store/command-runner.ts",
    find: "outcomes.makeFinal(command, known, now);",
    replace: "",
    check: "test/sim/property/given-up-writes.test.ts",
    expected: /G6 a put that was given up has taken effect/,
  },
  {
    name: "forgets-an-open-copy-during-a-restore",
    area,
    rule: "U1",
    wrong: "A gateway calls a write not applied, and its copy at a late replica is applied after the restore.",
    file: "workers/replica-client/refusals.ts",
    find: 'outcome.why === "awaits-restore" && inDoubt',
    replace: "false",
    check: "test/sim/recovery/late-copies.test.ts",
    expected: /is unknown if the gateway has a copy at a late replica/,
  },
  {
    name: "forgets-a-forwarded-copy-during-a-restore",
    area,
    rule: "U1",
    wrong: "A replica passes on the refusal of a relayed write, and its first copy is applied after the restore.",
    file: "src/replica/writes/pending-commands.ts",
    find: 'outcome.why === "awaits-restore" && pending.sends > 1',
    replace: "false",
    check: "test/sim/recovery/late-copies.test.ts",
    expected: /is unknown if the replica has a copy on its way to the leader/,
  },
];
