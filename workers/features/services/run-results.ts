/**
 * Stores the results of health checks that Synod or `synod check` has run. Each result is one command, which writes the
 * state or removes the instance (SPEC S7). It applies only if the registration is unchanged since the read (S8, S13).
 */
import { assert } from "../../../src/support/assert.ts";
import type { Stored } from "../../../src/support/checks/check-progress.ts";
import { asRegistered } from "../../../src/services/checks/probes.ts";
import { isRegisteredAs, reportNodeState, setState } from "../../../src/services/checks/states.ts";
import { removeDead } from "../../../src/services/deregister.ts";
import type {
  CheckName,
  CheckState,
  CheckView,
  InstanceName,
  InstanceView,
  NodeName,
} from "../../../src/services/model.ts";
import type { Query } from "../../../src/replica/messages.ts";
import type { Operation, Outcome } from "../../../src/store/shared/command.ts";
import type { Compare } from "../../../src/store/shared/transaction.ts";
import type { RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { changeAll } from "./changes.ts";
import { criticalSince } from "./critical-since.ts";
import { readAll, type ResultReply } from "./send-many.ts";
import { refusalOf } from "../../http/permissions/permit.ts";
import { onStored } from "./permissions.ts";

export interface RunResult {
  readonly node: NodeName;
  /** Null for a check of the node. */
  readonly instance: InstanceName | null;
  readonly check: CheckName;
  /** Whether the run was made for the check as it is registered now. */
  readonly isFor: (view: CheckView, of: InstanceView | null) => Promise<boolean> | boolean;
  /** The check's new state. With null, the stored state stays. */
  readonly state: CheckState | null;
  /** Null unless the run failed. The check has been critical for `ms`, and was last seen critical at `revision`. */
  readonly failure: { readonly ms: number; readonly revision?: number | undefined } | null;
}

type Draft = Stored & { readonly operation: Operation | null };

/** @returns the outcome of each result, in order. @throws {Problem} if no replica answered at all. */
export async function storeResults(
  context: RequestContext,
  results: readonly RunResult[],
  onlyIf: readonly Compare[] = [],
): Promise<readonly (Stored | Problem)[]> {
  const queries = results.map(({ node, instance, check }): Query =>
    instance === null ? { type: "check", node, check } : { type: "instance", node, instance },
  );
  const answers = await readAll(context, { type: "linearizable" }, queries);
  const drafts = await Promise.all(results.map(async (result, at) => draftOf(context, result, answers[at], onlyIf)));
  const changes = drafts.flatMap((draft) =>
    draft instanceof Problem || draft.operation === null ? [] : [{ operation: draft.operation, problem: hasChanged }],
  );
  const written = [...(await changeAll(context, changes))];
  return drafts.map((draft, at) => {
    const result = draft instanceof Problem || draft.operation === null ? undefined : written.shift();
    if (draft instanceof Problem || result === undefined) return draft;
    if (result.type === "problem") {
      // A concurrent change prevented the instance's removal. Report what was read; the next run sees that change.
      return results[at]?.state === null && result.problem.code === "check-not-found" ? draft : result.problem;
    }
    const { revision } = result.outcome.type === "txn" ? result.outcome : result;
    // The verdict says that the check is still critical. With this write's revision, the next run reads less history.
    return { revision, verdict: draft.verdict && { ...draft.verdict, revision } };
  });
}

const outdated = (): Problem =>
  new Problem("check-not-found", "the check has changed or does not exist: read the list again");

const hasChanged = (outcome: Outcome): Problem | null =>
  (outcome.type === "txn" && !outcome.succeeded) ||
  (outcome.type === "refused" && (outcome.why === "key-not-found" || outcome.why === "lease-not-found"))
    ? outdated()
    : null;

async function draftOf(
  context: RequestContext,
  { node, instance, check, isFor, state, failure }: RunResult,
  answer: ResultReply | Problem | undefined,
  onlyIf: readonly Compare[],
): Promise<Draft | Problem> {
  if (answer instanceof Problem) return answer;
  assert(answer?.result.type === "check" || answer?.result.type === "instance", "a read is answered with its result");
  const { result, revision } = answer;
  const found = result.instance;
  const exists = result.type === "check" ? result.check !== null : found !== null;
  const refusal = exists ? refusalOf(context, [onStored(context, "services:write", found?.service ?? null)]) : null;
  if (refusal !== null) return refusal;
  const view =
    result.type === "check" ? result.check?.view : found?.states.find((one) => one.definition.check === check);
  if (view === undefined || (instance === null && found !== null) || !(await isFor(view, found))) return outdated();
  if (found === null) {
    const operation = state && reportNodeState(node, view.definition, state, revision, onlyIf);
    return { revision, verdict: null, operation };
  }
  const unchanged = [isRegisteredAs(found), ...onlyIf];
  const operation = state && setState(found, view.definition, state, unchanged);
  const { deregisterAfterMs } = asRegistered(view.definition);
  if (failure === null || deregisterAfterMs === null || (state ?? view).status !== "critical") {
    return { revision, verdict: null, operation };
  }
  // Unreadable history counts as an interruption, so the countdown to the instance's removal starts again.
  const holds = await criticalSince(context, found, view, revision, failure.revision ?? revision).catch(() => null);
  const verdict = { revision, continues: holds !== null };
  if (holds === null) return { revision, verdict, operation };
  const stillCritical = [...unchanged, ...holds];
  if (failure.ms < deregisterAfterMs) {
    return { revision, verdict, operation: state && setState(found, view.definition, state, stillCritical) };
  }
  const names = found.checks.map((one) => one.check);
  return { revision, verdict, operation: removeDead(found, names, stillCritical) };
}
