/**
 * Tells which permissions a request needs. It runs the real handler up to its first call to a Durable Object, so the
 * result cannot differ from what is enforced. The handler gets no transport, shared memory or binding except variables.
 */
import { covers, rulesFor, type Holder } from "../../src/tokens/coverage.ts";
import { jsonOfNeed, onAll, type Need, type NeedJson } from "../../src/tokens/needs.ts";
import type { Bindings } from "../bindings.ts";
import { addConsulRoutes } from "../compat/consul/routes.ts";
import { addEtcdRoutes, isEtcdPath } from "../compat/etcd/routes.ts";
import type { Principal, RequestContext } from "../context.ts";
import type { Explain, ExplainedNeed } from "../http/permissions/explanation.ts";
import { needsRoot } from "../http/permissions/auth.ts";
import { actingAs } from "../http/permissions/permit.ts";
import { guardIn } from "../http/guards.ts";
import { answerProblem } from "../http/responses/problems.ts";
import { newApp, serve, type App } from "../http/routing/dispatch.ts";
import { namespaceOf, partsOf } from "../http/routing/paths.ts";
import type { Served } from "../http/routing/routes.ts";
import { Memory } from "../isolate/memory.ts";
import { needsOfGuard } from "../replica-client/permissions/message-needs.ts";
import { errorResponse } from "./error-response.ts";
import { onlyReads } from "./only-reads.ts";
import { notFound } from "../http/routing/unmatched.ts";

/** @param routes all routes of Synod's own API. They are read at the first use. */
export function explainer(routes: () => readonly Served[]): Explain {
  const contexts = new WeakMap<Request, RequestContext>();
  let app: App | undefined;
  return async (request, holder, asking, env) => {
    app ??= appOf(routes(), contexts);
    const namespace = namespaceOf(request.url);
    const { context, noted, stopped, stop } = dryContext(asking, namespace, holder);
    contexts.set(request, context);
    const response = await Promise.race([app.fetch(request, variablesOf(env)), stopped]).finally(stop);
    // The handler may have stopped at a read, before the write that carries a guard such as `If-Lock`.
    if (response === null && !onlyReads(request) && !isEtcdPath(partsOf(request.url).path))
      noted.push(...needsOfGuardIn(request.headers));
    // Once permissions were noted, a 5xx status may come from a binding that the dry run lacks, so it is ignored.
    const isInvalid = response !== null && response.status >= 400 && (response.status < 500 || noted.length === 0);
    const invalid = isInvalid ? { status: response.status, body: await response.text() } : null;
    const needs = explained(holder, namespace, noted);
    const allowed = invalid === null && needs.every((one) => one.allowed);
    const open = openNeeds(holder, namespace, noted);
    const depends = open.length === 0 ? {} : { dependsOnStoredData: open };
    return {
      allowed,
      needs,
      invalid,
      ...depends,
      ...(needs.length === 0 && noted.length > 0 && { needsAnyRule: true }),
    };
  };
}

function needsOfGuardIn(headers: Headers): readonly Need[] {
  try {
    return needsOfGuard(guardIn(headers) ?? undefined);
  } catch {
    // The request is refused for its header, whatever the permissions are.
    return [];
  }
}

function appOf(routes: readonly Served[], contexts: WeakMap<Request, RequestContext>): App {
  const app = newApp();
  app.use(async (c, next) => {
    const context = contexts.get(c.req.raw);
    if (context === undefined) throw new Error("an explained request has a context");
    c.set("arrived", context.clock());
    c.set("context", context);
    return next();
  });
  serve(app, routes.map(withoutNeedlessHandler));
  addEtcdRoutes(app);
  addConsulRoutes(app);
  const declared = routes.map(({ route }) => route);
  app.notFound(({ req }) => answerProblem(notFound(declared, req.method, req.path), req.method));
  app.onError(errorResponse);
  return app;
}

/** Skips the handler if the route's declaration alone determines all permissions. */
function withoutNeedlessHandler(one: Served): Served {
  const { id, permission, method } = one.route;
  if (permission === "root-token") return { ...one, handler: () => answerProblem(needsRoot(), method) };
  // The handler of `revokeOwnToken` needs the caller's stored token, which a dry run lacks.
  const isDeclared = typeof permission === "string" || permission.scope === "namespace" || id === "revokeOwnToken";
  return isDeclared ? { ...one, handler: () => new Response(null) } : one;
}

const variablesOf = (env: Bindings): Bindings =>
  Object.fromEntries(Object.entries(env).filter(([, value]) => typeof value === "string")) as unknown as Bindings;

/** A context for a dry run. Its first call to a Durable Object never returns, and resolves `stopped`. */
function dryContext(asking: RequestContext, namespace: string, { number, rules }: Holder) {
  const { promise: stopped, resolve } = Promise.withResolvers<null>();
  const timers: (() => void)[] = [];
  let isStopped = false;
  const stop = (): void => {
    isStopped = true;
    for (const cancel of timers) cancel();
    resolve(null);
  };
  const principal: Principal = {
    ...{ id: "explained", name: "explained", root: false, number: Math.max(1, number), rules },
    recheckAt: Infinity,
    usableUntil: Infinity,
    current: async () => principal,
  };
  const unlimited: RequestContext = {
    ...asking,
    namespace,
    access: null,
    memory: new Memory(),
    coalesces: false,
    transport: { call: async () => new Promise(stop) },
    address: (region) => ({ namespace, region }),
    after(ms, then) {
      const cancel = isStopped || ms === Infinity ? () => undefined : asking.after(ms, then);
      timers.push(cancel);
      return cancel;
    },
    afterwards: (work) => void work.catch(() => undefined),
  };
  const context = actingAs(unlimited, principal);
  const noted: Need[] = [];
  if (context.access !== null) context.access.token.dryRunNeeds = noted;
  return { context, noted, stopped, stop };
}

function explained(holder: Holder, namespace: string, noted: readonly Need[]): readonly ExplainedNeed[] {
  const byText = new Map<string, ExplainedNeed>();
  for (const one of noted) {
    if (one.type === "namespace" || one.type === "stored") continue;
    const [need, rules] = [jsonOfNeed(namespace, one), rulesFor(holder, namespace, one)];
    byText.set(JSON.stringify(need), { need, allowed: rules !== null, rules: rules ?? [] });
  }
  return [...byText.values()];
}

/** The further permissions that the request may need, depending on stored data. Omits those held for all names. */
function openNeeds(holder: Holder, namespace: string, noted: readonly Need[]): readonly NeedJson[] {
  const actions = new Set(noted.flatMap((one) => (one.type === "stored" ? [one.action] : [])));
  const lacking = [...actions].map(onAll).filter((need) => !covers(holder, namespace, need));
  return lacking.map((need) => jsonOfNeed(namespace, need));
}
