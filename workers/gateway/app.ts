/**
 * Handles all requests of the gateway, in a deployment (`gateway.ts`) and in the simulator. It stores nothing durable.
 * It authenticates each request, and routes it to Synod's own API or to the APIs of etcd and Consul.
 */
import type { Bindings } from "../bindings.ts";
import { newApp, serve, serveDirectly, type App } from "../http/routing/dispatch.ts";
import { partsOf } from "../http/routing/paths.ts";
import { notFound } from "../http/routing/unmatched.ts";
import { answerProblem } from "../http/responses/problems.ts";
import type { RequestContext } from "../context.ts";
import { addConsulRoutes } from "../compat/consul/routes.ts";
import { addEtcdRoutes } from "../compat/etcd/routes.ts";
import { decisionPath, proposalServed } from "../features/decisions/routes/decisions.ts";
import { keyPath, oneKeyRoutes } from "../features/keys/routes/kv.ts";
import { orDeleted } from "../replica-client/tombstones.ts";
import { largeResponsesOf } from "../http/responses/large-responses.ts";
import { routedRoutes, routes } from "./routes.ts";
import { errorResponse } from "./error-response.ts";

/** Authenticates a request and creates its context (`authentication.ts`). @throws {Problem} if it is refused. */
type Enter = (
  request: Request,
  env: Bindings,
  execution: Pick<ExecutionContext, "waitUntil">,
) => RequestContext | Promise<RequestContext>;

type Handler = (request: Request, env: Bindings, execution: ExecutionContext) => Promise<Response> | Response;

function createRouter(enter: Enter): App {
  const app = newApp();

  // Runs before every route: it authenticates the request, and gives the route its context.
  app.use((c, next) => {
    c.set("arrived", Date.now());
    const proceed = async (context: RequestContext): Promise<void> => {
      c.set("context", context);
      await next();

      // If the route has reserved memory for a large response, that is freed only when the response has been sent.
      const largeResponses = largeResponsesOf(context);
      if (largeResponses.has(context)) c.res = await largeResponses.send(context, c.res);
    };

    // Most tokens are cached, so `enter` returns a promise only if it must wait.
    const entered = enter(c.req.raw, c.env, c.executionCtx);
    return entered instanceof Promise ? entered.then(proceed) : proceed(entered);
  });

  serve(app, routedRoutes);
  addEtcdRoutes(app);
  addConsulRoutes(app);

  app.notFound(({ req }) => answerProblem(notFound(routes, req.method, req.path), req.method));
  app.onError(errorResponse);
  return app;
}

/** @param page serves the web console at `/`, before `enter`. It returns null to leave the request to the API. */
export function createHandler(enter: Enter, page?: (request: Request) => Response | null): Handler {
  const answerKeyRequest = serveDirectly(oneKeyRoutes);
  const answerProposal = serveDirectly([proposalServed], orDeleted);
  // The first request that needs the router creates it. An isolate that runs only Durable Objects never does.
  let router: App | undefined;

  return (request, env, execution) => {
    const { path } = partsOf(request.url);

    // Requests for one key and proposals are the most frequent ones. They skip the router, to save its time.
    if (path.startsWith(keyPath)) return answerKeyRequest(request, path, env, () => enter(request, env, execution));
    if (path.startsWith(decisionPath) && request.method === "PUT")
      return answerProposal(request, path, env, () => enter(request, env, execution));

    const pageResponse = path === "/" ? page?.(request) : null;
    return pageResponse ?? (router ??= createRouter(enter)).fetch(request, env, execution);
  };
}
