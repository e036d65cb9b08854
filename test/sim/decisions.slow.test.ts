/** Groups, waits, lists and catching up in simulated clusters. `npm run sim -- --mode decisions` runs more seeds. */
import { expect, it } from "vitest";
import { exercise } from "./exercise.ts";

const cases = [
  "decision-twice-in-request",
  "early-vote",
  "group-accepted",
  "group-partly-accepted",
  "group-cut",
  "group-in-runs",
  "group-sealed",
  "group-not-inherited",
  "idle-write",
  "acceptor-timer-lost",
  "inquiry-held",
  "held-inquiry-lost",
  "decision-wait-empty",
  "decision-wait-woken",
  "decision-wait-timed",
  "decision-list-checked",
  "decision-pages-checked",
  "caught-up-by-report",
  "caught-up-across-change",
  "caught-up-by-list",
];

it("[P6] [P7] [P9] [P10] [P12] hold under faults, mixed versions and changes of the set", async () => {
  const { missing } = await exercise([1, 2, 3], cases, () => ({ decisions: true }), 60);
  expect(missing).toEqual([]);
});
