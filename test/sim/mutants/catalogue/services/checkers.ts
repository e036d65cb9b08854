/** Mutants of health checks whose Checker is suspended, or whose alarm is late. */
import type { Mutant } from "../../mutant.ts";

const area = "checkers";
const executor = "workers/objects/checker/checker-executor.ts";
const faults = "test/sim/services/checker-faults.test.ts";

export const checkers: readonly Mutant[] = [
  {
    name: "blames-the-target-for-a-suspension",
    area,
    rule: "S7",
    wrong: "On Cloudflare, a healthy instance is critical because the Checker was suspended during its check.",
    file: "src/support/checks/stalls.ts",
    find: ", now - beganAt - timeoutMs)",
    replace: ")",
    check: faults,
    expected: /\[S7\] a pause during a run/,
  },
  {
    name: "puts-off-a-late-alarm",
    area,
    rule: "S11",
    wrong: "While alarms are late, frequent registrations keep the Checker from finding new checks.",
    file: executor,
    find: "known <= now ||",
    replace: "",
    check: faults,
    expected: /do not put off an alarm/,
  },
];
