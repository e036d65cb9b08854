/** The response to a failed request, in the format of the API that its path belongs to. */
import { isConsulPath } from "../compat/consul/agent-path.ts";
import { answerConsulError } from "../compat/consul/errors.ts";
import { answerEtcdError } from "../compat/etcd/errors.ts";
import { isEtcdPath } from "../compat/etcd/routes.ts";
import type { RequestContext } from "../context.ts";
import { answerProblem, Problem, problemOf } from "../http/responses/problems.ts";
import type { RouteContext } from "../http/routing/dispatch.ts";
import { orDeleted } from "../replica-client/tombstones.ts";

export function errorResponse(thrown: unknown, c: RouteContext): Response {
  const { path, method } = c.req;
  // A request that was not authenticated has no context.
  const context = c.get("context") as RequestContext | undefined;
  const error = context !== undefined && thrown instanceof Problem ? orDeleted(context, thrown) : thrown;
  if (isEtcdPath(path)) return answerEtcdError(error);
  if (isConsulPath(path)) return answerConsulError(error, method);
  return answerProblem(problemOf(error), method);
}
