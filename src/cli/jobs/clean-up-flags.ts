/** The choice whether a cancelled run cleans up, for `synod run cancel` and `synod schedule put`. */
import { UsageError } from "../../program/errors.ts";

export const cleanUpFlags = {
  "clean-up": { about: "a cancelled run runs its steps with onFailure" },
  "no-clean-up": { about: "a cancelled run leaves its work as it is" },
};

export function cleanUpIn(switches: { has(flag: keyof typeof cleanUpFlags): boolean }): boolean | undefined {
  const [cleansUp, leaves] = [switches.has("clean-up"), switches.has("no-clean-up")];
  if (cleansUp && leaves) throw new UsageError("--clean-up and --no-clean-up exclude each other");
  return cleansUp || leaves ? cleansUp : undefined;
}
