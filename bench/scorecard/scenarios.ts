/** All scenarios of the scorecard. Only `child.ts` loads them. */
import { digestAtOnce } from "../../test/support/gateway/http.ts";
import type { Figures } from "./comparison.ts";
import { crowdScenarios } from "./scenarios/crowds.ts";
import { faultScenarios } from "./scenarios/faults.ts";
import { fleetScenarios } from "./scenarios/fleets.ts";
import { healthyScenarios } from "./scenarios/healthy.ts";
import { platformScenarios } from "./scenarios/platform.ts";
import { quietScenarios } from "./scenarios/quiet.ts";
import type { Scenarios } from "./scenarios/scenario.ts";

/** The slowest come first, so that several cores finish at the same time. */
const scenarios: Scenarios = {
  ...platformScenarios,
  ...fleetScenarios,
  ...crowdScenarios,
  ...quietScenarios,
  ...healthyScenarios,
  ...faultScenarios,
};

export const scenarioNames: readonly string[] = Object.keys(scenarios);

export async function runScenario(name: string, seed: number): Promise<Figures> {
  const scenario = scenarios[name];
  if (scenario === undefined) throw new Error(`there is no scenario "${name}"`);

  const restore = digestAtOnce();
  return scenario(seed).finally(restore);
}
