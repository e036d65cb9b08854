/** The namespaces in which this gateway has met a tombstone. Safety does not depend on this memory (SPEC F13). */
import { seesNamespace } from "../../src/tokens/coverage.ts";
import { isTombstoneError } from "../adapters/port.ts";
import type { RequestContext } from "../context.ts";
import { Problem, problemKind } from "../http/responses/problems.ts";

/** Called with the error of each failed call to an object of the namespace. */
export function noteTombstone(scope: Pick<RequestContext, "config" | "namespace" | "memory">, error: unknown): void {
  if (isTombstoneError(error)) scope.memory.deleted.set(scope, "", true);
}

/** @param cause the failure that this one replaces. Its outcome is kept. */
export const namespaceDeleted = ({ namespace }: RequestContext, cause?: Problem): Problem =>
  new Problem("namespace-deleted", `the namespace ${namespace} was deleted`, cause?.options);

/** @returns null unless this gateway knows of the deletion, and the caller may see the namespace. */
export function deletedProblem(context: RequestContext, cause?: Problem): Problem | null {
  const { memory, namespace, principal } = context;
  if (memory.deleted.get(context) === null || !seesNamespace(principal, namespace)) return null;
  return namespaceDeleted(context, cause);
}

/** Replaces a temporary failure by `namespace-deleted`, if that is its cause. */
export const orDeleted = (context: RequestContext, problem: Problem): Problem =>
  problemKind(problem.code).status === 503 ? (deletedProblem(context, problem) ?? problem) : problem;
