/** When the handlers of the real `work` run in a simulated cluster. `npm run sim -- --mode handlers` runs more seeds. */
import { expect, it } from "vitest";
import { happenings } from "../../support/handlers/evidence.ts";
import { judgeHandlers } from "../../support/handlers/judge.ts";
import { exercise } from "../exercise.ts";

const judged = judgeHandlers([], { jobs: [], runs: [] }).map(({ check }) => `judged: ${check}`);

it("[J1] [J4] [J13] [J14] [J31] [J36] [J37] [J38] a handler that is told to stop has stopped before the next one starts", async () => {
  const { missing } = await exercise([4], [...happenings, ...judged, "push-closed"], () => ({ handlers: true }));
  expect(missing).toEqual([]);
});
