/**
 * The main module of the Worker. It exports what the runtime calls: the gateway, which is the stateless handler of all
 * HTTP requests, and the classes of the Durable Objects.
 *
 * `app.ts` authenticates and routes a request. This file adds the steps around it, from the outside in:
 *
 * 1. `scheduleFairly` delays a request while this isolate is busy, and refuses it if that takes too long.
 * 2. `drainUnreadBody` reads the rest of a refused request's body, so that the client sees the response.
 * 3. `withBodyBudget` limits the memory that the bodies of all requests take together.
 * 4. `withCors` handles requests from web pages.
 */
import { requestTimer } from "./adapters/timers.ts";
import { createHandler } from "./gateway/app.ts";
import { contextOf, scheduleFairly } from "./arrival.ts";
import { authenticate, secretOf } from "./gateway/authentication.ts";
import { isEtcdStream } from "./compat/etcd/routes.ts";
import { consoleResponse } from "./console/serve.ts";
import { withCors } from "./http/permissions/cors.ts";
import { withBodyBudget, type BodyContext } from "./http/bodies/large-bodies.ts";
import { drainUnreadBody } from "./http/bodies/unread-body.ts";
import { partsOf } from "./http/routing/paths.ts";
import { isolateMemory } from "./isolate/memory.ts";
import { refusal } from "./gateway/error-response.ts";
import { scheduled } from "./gateway/scheduled.ts";
import { trafficOf } from "./gateway/traffic.ts";
import type { Bindings } from "./bindings.ts";

export { Acceptor } from "./objects/acceptor.ts";
export { Checker } from "./objects/checker.ts";
export { Clock } from "./objects/clock.ts";
export { Replica } from "./objects/replica.ts";

// In a self-hosted cluster, each region is a process. The other processes call its objects through this entrypoint.
// Their configuration knows it by the name `Door` (`src/launcher/cluster.ts`).
export { RegionEntrypoint as Door } from "./gateway/region-entrypoint.ts";

const handleRequest = createHandler(
  (request, env, execution) => authenticate(request, env, execution, contextOf),
  consoleResponse,
);

export default {
  scheduled,
  fetch(request: Request, env: Bindings, execution: ExecutionContext): Promise<Response> | Response {
    // The scheduler makes one request wait until another lets it start, which not every runtime allows.
    if (!canShareWork(env)) return respond(request, env, execution, handleRequest);
    return scheduleFairly(request, execution, { secretOf, kindOf }, (verdict) => {
      const answer = verdict.type === "start" ? handleRequest : () => refusal(request, verdict.retryAfterSeconds);
      return respond(request, env, execution, answer);
    });
  },
};

/** A burst holds up neither another namespace, nor another feature, nor the requests that keep something alive. */
function kindOf(request: Request): string {
  const { namespace, path } = partsOf(request.url);
  return `${namespace ?? "default"} ${trafficOf(request) ?? `${request.method} ${path.split("/", 2)[1]}`}`;
}

/**
 * True if one request may wait for a promise that another request resolves. Some runtimes forbid that, such as the one
 * of Vitest. `defaults.ts` detects them, and sets the variable `SYNOD_GATHER` to "false".
 */
const canShareWork = (env: Bindings): boolean => env.SYNOD_GATHER !== "false";

function respond(
  request: Request,
  env: Bindings,
  execution: ExecutionContext,
  answer: typeof handleRequest,
): Promise<Response> {
  // A request that the platform cancels never frees its share of the memory budget. So later requests do that for it.
  isolateMemory.budget.sweep(Date.now());

  const handle = (): Promise<Response> | Response =>
    request.headers.has("origin")
      ? withCors(request, env, () => answer(request, env, execution))
      : answer(request, env, execution);

  const response = withBodyBudget(request, () => bodyContextOf(request, env, execution), handle);
  return drainUnreadBody(request, response, isEtcdStream);
}

/** The body's budget applies before authentication has created the request's context. So it gets this smaller one. */
function bodyContextOf(request: Request, env: Bindings, execution: ExecutionContext): BodyContext {
  return {
    namespace: partsOf(request.url).namespace ?? "default",
    traffic: trafficOf(request),
    memory: isolateMemory,
    coalesces: canShareWork(env),
    clock: () => Date.now(),
    after: requestTimer,
    afterwards: (work) => execution.waitUntil(work),
  };
}
