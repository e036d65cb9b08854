/** The response to a failed request, in the format of the API that its path belongs to. */
import { isConsulPath } from "./compat/consul/agent-path.ts";
import { answerConsulError } from "./compat/consul/errors.ts";
import { answerEtcdError } from "./compat/etcd/errors.ts";
import { isEtcdPath } from "./compat/etcd/routes.ts";
import { answerProblem, problemOf } from "./http/responses/problems.ts";
import type { RouteContext } from "./http/routing/dispatch.ts";

export function errorResponse(error: unknown, c: RouteContext): Response {
  const { path, method } = c.req;
  if (isEtcdPath(path)) return answerEtcdError(error);
  if (isConsulPath(path)) return answerConsulError(error, method);
  return answerProblem(problemOf(error), method);
}
