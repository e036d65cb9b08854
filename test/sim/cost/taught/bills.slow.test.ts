/** Each page states the bill that the simulation gives for its programs. */
import { expect, it } from "vitest";
import { hasProgram } from "../../../support/missing.ts";
import { isPython, isStatedRightly, simulateBill, statedBill, titleOf } from "./bill.ts";
import { taughtPrograms } from "./programs.ts";

it.for(taughtPrograms.map((program) => [titleOf(program), program] as const))("%s", async ([, program], { skip }) => {
  skip(isPython(program) && !hasProgram("python3"));
  const { dollars, workerRequests, objectRequests } = await simulateBill(program);
  expect(workerRequests + objectRequests, "the program keeps running").toBeGreaterThan(0);
  const difference = `it costs $${dollars.toFixed(2)}, but the page says $${statedBill(program)}`;
  expect(isStatedRightly(program, dollars), difference).toBe(true);
});
