/** Mutants of service discovery while Synod has a problem, or is upgraded. */
import type { Mutant } from "../../mutant.ts";

const area = "service discovery";
const outages = "test/sim/services/outages.test.ts";

export const serviceDiscovery: readonly Mutant[] = [
  {
    name: "keeps-an-announcement-to-itself",
    area,
    rule: "S9",
    wrong: "An instance that registers while its Checker restarts is critical until a takeover.",
    file: "workers/objects/checker/waiting-standby.ts",
    find: "if (!isRelaying)",
    replace: "if (isRelaying)",
    check: outages,
    expected: /\[S9\]/,
  },
];
