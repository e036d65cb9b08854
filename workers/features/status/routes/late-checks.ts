/** The warning of `/status` about a region whose health checks run late (SPEC S11). */
import { limits } from "../../../../src/support/limits.ts";
import { warning, type Warning } from "../../../../src/support/text/warnings.ts";

interface CheckerLoad {
  readonly region: string;
  readonly checks: number | null;
  readonly slow?: number | undefined;
  readonly lateMs?: number | undefined;
}

/** @param checkPrivate whether Synod itself runs the checks of private addresses. */
export function lateCheckWarnings(load: CheckerLoad, checkPrivate: boolean): readonly Warning[] {
  const { region, checks, slow, lateMs = 0 } = load;
  if (lateMs <= limits.services.checkLateMs) return [];

  const { checksAtOnce } = limits.services;
  // `synod check` runs only the checks that Synod could not reach when they were registered.
  const handOver = checkPrivate
    ? "start Synod without `--checks private` (SYNOD_CHECK_PRIVATE), register the checks again with private addresses,"
    : "give the checks private addresses";
  const late = [
    `health checks in ${region} run up to ${Math.round(lateMs / 1000)} s late: ${slow} of ${checks} targets are slow or hang`,
    `A region runs ${checksAtOnce} checks at once, so its rate is ${checksAtOnce} divided by their response time`,
    `Use longer intervals, or ${handOver} and run \`synod check\` on their hosts`,
    // A shorter timeout does not help a target that answers.
    ...(slow === 0 ? [] : ["For targets that hang, use shorter timeouts or deregisterAfter"]),
  ].join(". ");
  return [warning("late-checks", late, { region, command: "synod status --checkers" })];
}
