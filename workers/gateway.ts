/** The main module of the Worker: the gateway, which handles all requests, and the classes of the Durable Objects. */
import { requestTimer } from "./adapters/timers.ts";
import { createHandler } from "./app.ts";
import { contextOf, scheduleFairly } from "./arrival.ts";
import { authenticate, secretOf } from "./authentication.ts";
import { isEtcdStream } from "./compat/etcd/routes.ts";
import { consoleResponse } from "./console/serve.ts";
import { withCors } from "./http/permissions/cors.ts";
import { withBodyBudget, type BodyContext } from "./http/bodies/large-bodies.ts";
import { drainUnreadBody } from "./http/bodies/unread-body.ts";
import { partsOf } from "./http/routing/paths.ts";
import { isolateMemory } from "./replica-client/memory.ts";
import { scheduled } from "./scheduled.ts";
import { trafficOf } from "./traffic.ts";
import type { Bindings } from "./bindings.ts";

// Exported as `Door`, because the configuration of a cluster's processes uses that name (`src/launcher/cluster.ts`).
export { RegionEntrypoint as Door } from "./adapters/region-entrypoint.ts";
export { Acceptor } from "./objects/acceptor.ts";
export { Checker } from "./objects/checker.ts";
export { Clock } from "./objects/clock.ts";
export { Replica } from "./objects/replica.ts";

const answer = createHandler(
  (request, env, execution) => authenticate(request, env, execution, contextOf),
  consoleResponse,
);

export default {
  scheduled,
  fetch(request: Request, env: Bindings, execution: ExecutionContext): Promise<Response> | Response {
    // Skips the fair scheduler (`scheduleFairly`) if the runtime does not let one request resolve the promise of another.
    if (env.SYNOD_GATHER === "false") return respond(request, env, execution);
    return scheduleFairly(request, execution, secretOf, () => respond(request, env, execution));
  },
};

function respond(request: Request, env: Bindings, execution: ExecutionContext): Promise<Response> {
  isolateMemory.budget.sweep(Date.now());
  const bodyContext = (): BodyContext => ({
    namespace: partsOf(request.url).namespace ?? "default",
    traffic: trafficOf(request),
    memory: isolateMemory,
    coalesces: env.SYNOD_GATHER !== "false",
    clock: () => Date.now(),
    after: requestTimer,
    afterwards: (work) => execution.waitUntil(work),
  });
  const answered = withBodyBudget(request, bodyContext, () =>
    request.headers.has("origin")
      ? withCors(request, env, () => answer(request, env, execution))
      : answer(request, env, execution),
  );
  return drainUnreadBody(request, answered, isEtcdStream);
}
