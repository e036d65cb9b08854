/**
 * R1, L1, U1: the client history is linearizable. It is checked per key by values, and for the whole store with its
 * revisions. The account transactions are checked too. A search that exceeds its budget counts as a failure.
 */
import { checkRegisters, checkStore } from "../../support/linearizability/key-value-model.ts";
import type { Verdict } from "../../support/linearizability/history.ts";
import { accountCalls } from "./account-calls.ts";
import { callsOf } from "./calls.ts";
import type { CheckerOf } from "./checker.ts";
import { violated } from "../violated.ts";

const budget = { maxSteps: 5_000_000 };

export const linearizability: CheckerOf = ({ cluster, keys, crowds, driver }) => ({
  end() {
    const calls = callsOf(keys.history);
    const demand = (what: string, verdict: Verdict): void => {
      cluster.world.counts["linearizability-steps"] =
        (cluster.world.counts["linearizability-steps"] ?? 0) + verdict.steps;
      if (verdict.type === "violated") violated("R1", `${what}: ${verdict.report}`);
      if (verdict.type === "undecided") violated("R1", `${what}: undecided after ${verdict.steps} steps`);
    };
    demand("key by key", checkRegisters(callsOf([...keys.history, ...crowds.history]), budget));
    demand("the whole store", checkStore(calls, budget));
    demand("the accounts", checkStore(accountCalls(driver.asked), budget));
  },
});
