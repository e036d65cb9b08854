/**
 * The module `synod/worker`: Synod in a user's own Worker. The class names are part of every deployment's storage and
 * must never change. The types for users are in `scripts/package/worker.d.ts`.
 */
import { checkArgument, is } from "../src/client/arguments/options.ts";
import { refuseSurplus } from "../src/client/arguments/surplus.ts";
import { withDeployment, withWaitUntil } from "../src/client/transport/binding.ts";
import { noteHandlers, ownJobsAdvice } from "./adapters/handler-sources.ts";
import type { Bindings } from "./bindings.ts";
import { complete, type Given } from "./defaults.ts";
import gateway from "./gateway.ts";
import { answerProblem, problemOf } from "./http/responses/problems.ts";
import { noteMount } from "./http/routing/mount.ts";
import { jobs as jobsWithBinding } from "./jobs.ts";
import { Acceptor as AcceptorObject } from "./objects/acceptor.ts";
import { Checker as CheckerObject } from "./objects/checker.ts";
import { Clock as ClockObject } from "./objects/clock.ts";
import { Replica as ReplicaObject } from "./objects/replica.ts";

/** The part of `ExecutionContext` that Synod uses. Hono's type of it has no more. */
type Context = Pick<ExecutionContext, "waitUntil"> & { readonly exports?: unknown };

export class Acceptor extends AcceptorObject {
  constructor(ctx: DurableObjectState, env: Given) {
    super(ctx, complete(env, ctx.exports));
  }
}
export class Checker extends CheckerObject {
  constructor(ctx: DurableObjectState, env: Given) {
    super(ctx, complete(env, ctx.exports));
  }
}
export class Clock extends ClockObject {
  constructor(ctx: DurableObjectState, env: Given) {
    super(ctx, complete(env, ctx.exports));
  }
}
export class Replica extends ReplicaObject {
  constructor(ctx: DurableObjectState, env: Given) {
    super(ctx, complete(env, ctx.exports));
  }
}

/** The handler of the cron trigger, which writes backups to the bucket `BACKUPS`. */
export const scheduled = async (controller: ScheduledController, env: Given, ctx: Context): Promise<void> =>
  gateway.scheduled(controller, complete(env, ctx.exports), ctx as ExecutionContext);

let hasCheckedJobs = false;

/**
 * Only a request checks the export. `vite dev` first runs the Worker with just the classes that its configuration names,
 * and an alarm may start an object in that run.
 */
function checkJobsOnce(exports: unknown): void {
  if (hasCheckedJobs) return;
  hasCheckedJobs = true;
  const advice = ownJobsAdvice(exports);
  if (advice !== undefined) console.error(`synod: ${advice}`);
}

/** Passes a request to the gateway, or responds with what the Worker's configuration lacks. */
function respond(
  request: Request,
  env: Given,
  ctx: Context,
  adapt: (bindings: Bindings) => Bindings = (bindings) => bindings,
): Promise<Response> | Response {
  let bindings: Bindings;
  try {
    bindings = complete(env, ctx?.exports);
  } catch (error) {
    return answerProblem(problemOf(error), request.method);
  }
  checkJobsOnce(ctx?.exports);
  return gateway.fetch(request, adapt(bindings), ctx as ExecutionContext);
}

export default {
  scheduled,
  fetch: (request: Request, env: Given, ctx: Context): Promise<Response> | Response => respond(request, env, ctx),
};

/** Serves Synod's API below a path, beside other routes. @returns null for all other paths. */
export function under(prefix: string, request: Request, env: Given, ctx: Context): Promise<Response> | Response | null {
  const { origin, pathname } = new URL(request.url);
  const start = `/${prefix.replace(/^\/+|\/+$/g, "")}`;
  if (pathname !== start && !pathname.startsWith(`${start}/`)) return null;
  const rest = request.url.slice(origin.length + start.length);
  const passed = new Request(`${origin}${rest.startsWith("/") ? "" : "/"}${rest}`, request);
  noteMount(passed, start);
  return respond(passed, env, ctx);
}

/** Caches the bindings for `local`, whose calls come from the same Worker and so need no token. */
const inside = new WeakMap<Bindings, Bindings>();

function withoutToken(bindings: Bindings): Bindings {
  return inside.getOrInsertComputed(bindings, () => ({ ...bindings, SYNOD_OPEN: "true" }) satisfies Bindings);
}

/** Synod for `new Synod(…)` in the same Worker: calls the gateway without the network. */
export function local(
  env: Given,
  ctx: Context,
): { readonly fetch: (url: string, init?: RequestInit) => Promise<Response> } {
  refuseSurplus("local", [...arguments], 2);
  const fetch = async (url: string, init?: RequestInit): Promise<Response> =>
    respond(new Request(url, init), env, ctx, withoutToken);
  return withWaitUntil((work) => ctx.waitUntil(work), withDeployment(env, { fetch }));
}

/** Like `jobs` of `synod/jobs`, but by default the handlers call the gateway in this Worker. */
export const jobs: typeof jobsWithBinding = (...args) => {
  refuseSurplus("jobs", args, 2);
  const [handlers, options = {}] = args;
  checkArgument("jobs: the options", options, is.object);
  if (options.synod === undefined) noteHandlers();
  const synod = options.synod ?? ((env, ctx) => ({ binding: local(env as Given, ctx) }));
  return jobsWithBinding(handlers, { ...options, synod });
};
