/** The response to a failed request, in the format of the API that its path belongs to. */
import { isConsulPath } from "./compat/consul/agent-path.ts";
import { answerConsulError } from "./compat/consul/errors.ts";
import { answerEtcdError } from "./compat/etcd/errors.ts";
import { isEtcdPath } from "./compat/etcd/routes.ts";
import type { RequestContext } from "./context.ts";
import { withRecoveryAdvice } from "./features/regions/lost-majority.ts";
import { answerProblem, problemOf } from "./http/responses/problems.ts";
import type { RouteContext } from "./http/routing/dispatch.ts";

export async function errorResponse(error: unknown, c: RouteContext): Promise<Response> {
  const { path, method } = c.req;
  if (isEtcdPath(path)) return answerEtcdError(error);
  if (isConsulPath(path)) return answerConsulError(error, method);
  // A request that has failed before it was authenticated has no context.
  const context = c.get("context") as RequestContext | undefined;
  return answerProblem(context ? await withRecoveryAdvice(context, problemOf(error)) : problemOf(error), method);
}
