/** The routes below `/_local/regions`, which no deployed Worker has. */
import type { Bindings } from "../bindings.ts";
import { withCors } from "../http/permissions/cors.ts";
import { answerProblem, Problem } from "../http/responses/problems.ts";
import { jsonResponse } from "../http/responses/responses.ts";
import { isHung } from "./hangs.ts";
import { change, regionsIn, type Action, type Send } from "./regions.ts";

type Fetch = (request: Request, env: Bindings, ctx: ExecutionContext) => Promise<Response> | Response;

const route = /^https?:\/\/[^/]+\/_local\/regions(?:\/([^/?]+)\/(hang|resume))?\/?(?:\?|$)/;

export const withLocalRoutes =
  (gateway: Fetch): Fetch =>
  (request, env, ctx) => {
    const match = route.exec(request.url);
    if (match === null) return gateway(request, env, ctx);
    const [, region = "", action] = match;
    return withCors(request, env, async () => {
      await request.body?.pipeTo(new WritableStream());
      const refusal = await refusalOf(request, async (asking) => gateway(asking, env, ctx));
      if (refusal !== null) return refusal;
      const inside = { ...env, SYNOD_OPEN: "true", SYNOD_AUDIT: "false" };
      const send: Send = async (path, init) => gateway(new Request(`http://synod${path}`, init), inside, ctx);
      const regions = regionsIn(env.SYNOD_REGIONS ?? "");
      return respond(request.method, action as Action | undefined, region.toLowerCase(), regions, send);
    });
  };

/** Lets the gateway judge the request's token, origin and host name. @returns null for the root token's permissions. */
async function refusalOf(request: Request, ask: (request: Request) => Promise<Response>): Promise<Response | null> {
  const self = await ask(new Request(new URL("/tokens/self", request.url), { headers: request.headers }));
  if (self.ok) {
    const { root } = await self.json<{ root: boolean }>();
    return root ? null : answerProblem(new Problem("forbidden", "this route needs the root token"), request.method);
  }
  // `withCors` adds these headers again.
  const refusal = new Response(self.body, self);
  for (const name of ["access-control-allow-origin", "access-control-expose-headers"]) refusal.headers.delete(name);
  return refusal;
}

async function respond(
  method: string,
  action: Action | undefined,
  region: string,
  regions: readonly string[],
  send: Send,
): Promise<Response> {
  const allow = action === undefined ? "GET" : "POST";
  if (method !== allow)
    return answerProblem(new Problem("method-not-allowed", `use ${allow}`, { headers: { allow } }), method);
  try {
    if (action !== undefined) await change(action, region, regions, send);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return answerProblem(new Problem("unknown-region", error.message), method);
  }
  const states = regions.map((name) => ({ region: name, hung: isHung(name) }));
  return jsonResponse({ regions: states }, 200, { "cache-control": "no-store" });
}
