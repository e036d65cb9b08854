/** Every state of the second decision about a chosen plan (`change/lost-plan.ts`). */
import { checkModel } from "./change/check.ts";
import { replacingLostPlans } from "./change/lost-plan.ts";

checkModel("[M27, M28] drivers race with the seal of a chosen plan", replacingLostPlans, [
  { bounds: { drivers: ["c for b"] }, states: 794 },
  { bounds: { drivers: ["c for b", "keep b"] }, states: 110_779, large: true },
  { bounds: { drivers: ["c for b", "x for b"] }, states: 120_866, large: true },
  { bounds: { drivers: ["c for b", "d for c"] }, states: 29_034, large: true },
]);
