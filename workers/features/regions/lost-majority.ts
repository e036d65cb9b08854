/**
 * Adds the advice to run `synod recover` to an error, if a survey shows that most regions are gone (SPEC G42). A timeout
 * alone is no evidence: an overload causes it too.
 */
import { limits } from "../../../src/support/limits.ts";
import { recoverCommand } from "../../../src/support/text/phrases.ts";
import { memoryPart, pause, type RequestContext } from "../../context.ts";
import { actingAs } from "../../http/permissions/permit.ts";
import { system } from "../../http/permissions/principal.ts";
import { Problem, problemOf } from "../../http/responses/problems.ts";
import { ByNamespace } from "../../replica-client/memory.ts";
import { isMajorityGone, survey } from "./survey.ts";

interface Finding {
  readonly askedAt: number;
  isRunning: boolean;
  /** While the survey is running, the result of the previous one. */
  isGone: boolean;
}

const findingsOf = memoryPart(() => new ByNamespace<Finding>());

const advice = `. Most regions have lost their data or refuse all calls. If they are lost for good, run ${recoverCommand}`;

const lacksMajority = (problem: Problem | undefined): boolean =>
  problem?.code === "no-quorum" || problem?.code === "regions-refused";

/** @returns the problem, with the advice if that is justified. */
export async function withRecoveryAdvice(context: RequestContext, problem: Problem): Promise<Problem> {
  if (!lacksMajority(problem) || problem.message.endsWith(advice)) return problem;
  const finding = recentFinding(context);
  if (finding.isRunning) await pause(context, limits.regions.surveyWaitMs);
  return finding.isGone ? new Problem(problem.code, problem.message + advice, problem.options) : problem;
}

/** The same for the results of a request with many items. */
export async function withAdviceInEach<Result extends { readonly type: string; readonly problem?: Problem }>(
  context: RequestContext,
  results: readonly Result[],
): Promise<readonly Result[]> {
  if (!results.some(({ problem }) => lacksMajority(problem))) return results;
  const advised = async (one: Result): Promise<Result> =>
    one.problem === undefined ? one : { ...one, problem: await withRecoveryAdvice(context, one.problem) };
  return Promise.all(results.map(advised));
}

/**
 * The requests of an isolate share one survey, so that their failures add little load. A slow write starts it before
 * it fails, because its error has no time to wait for distant regions.
 */
export function recentFinding(context: RequestContext): Finding {
  const findings = findingsOf(context);
  const known = findings.get(context);
  const ageMs = context.now() - (known?.askedAt ?? -Infinity);
  if (known !== null && ageMs < limits.log.statusMs) return known;
  const wasGone = known?.isGone === true && ageMs < limits.regions.surveyKeptMs;
  const finding: Finding = { askedAt: context.now(), isRunning: true, isGone: wasGone };
  findings.set(context, "", finding);
  const surveyed = survey(actingAs(context, system), false, async () => Promise.resolve());
  context.afterwards(
    surveyed.then(([found]) => Object.assign(finding, { isRunning: false, isGone: isMajorityGone(found) }), problemOf),
  );
  return finding;
}
