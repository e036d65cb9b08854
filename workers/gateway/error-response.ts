/** The response to a failed request, in the format of the API that its path belongs to. */
import { isConsulPath } from "../compat/consul/agent-path.ts";
import { answerConsulError } from "../compat/consul/errors.ts";
import { answerEtcdError } from "../compat/etcd/errors.ts";
import { isEtcdPath } from "../compat/etcd/routes.ts";
import type { RequestContext } from "../context.ts";
import { answerProblem, Problem, problemOf } from "../http/responses/problems.ts";
import type { RouteContext } from "../http/routing/dispatch.ts";
import { partsOf } from "../http/routing/paths.ts";
import { orDeleted } from "../replica-client/tombstones.ts";

export function errorResponse(thrown: unknown, c: RouteContext): Response {
  const { path, method } = c.req;
  // A request that was not authenticated has no context.
  const context = c.get("context") as RequestContext | undefined;
  const error = context !== undefined && thrown instanceof Problem ? orDeleted(context, thrown) : thrown;
  return answerError(error, path, method);
}

/** By their `Retry-After`, which has few values. The stack trace of a new error would cost as much as the refusal. */
const overloads = new Map<number, Problem>();

/** The response to a request that the scheduler has not started (SPEC G70). */
export function refusal({ url, method }: Pick<Request, "url" | "method">, retryAfterSeconds: number): Response {
  const detail = "Synod is overloaded: too many requests wait at this gateway. Send fewer, and try again later";
  const problem = overloads.getOrInsertComputed(
    retryAfterSeconds,
    () =>
      new Problem("overloaded", detail, {
        outcome: "not-applied",
        headers: { "retry-after": String(retryAfterSeconds) },
      }),
  );
  return answerError(problem, partsOf(url).path, method);
}

function answerError(error: unknown, path: string, method: string): Response {
  if (isEtcdPath(path)) return answerEtcdError(error);
  if (isConsulPath(path)) return answerConsulError(error, method);
  return answerProblem(problemOf(error), method);
}
