/** Further budgets of `single-decree.test.ts`. */
import { atOnce, checkAgreement } from "./single-decree/check.ts";

checkAgreement([
  {
    title: "two ballots each",
    budgets: { ...atOnce, ballots: [2, 2], refusalsDelivered: false },
    states: 75_064,
  },
  {
    title: "the first proposer leaps over a refusal, or crashes",
    budgets: { ...atOnce, ballots: [2, 1], proposerCrashes: 1 },
    states: 65_458,
  },
]);
