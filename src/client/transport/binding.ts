/**
 * Helpers for a client in a Worker that reaches Synod through a binding: an object with a method `fetch`.
 *
 * `local(env, ctx)` of `synod/worker` makes a new binding for each request. The client needs two facts that such an
 * object does not show, so `local` attaches them as hidden properties:
 * - The deployment behind it. Clients of one deployment share their caches (`shared-memory.ts`).
 * - The request's `waitUntil`, which lets background work go on after the response.
 */
import type { Rule } from "../arguments/options.ts";
import type { WaitUntil } from "./runtime.ts";

/** Registered symbols, because `synod` and `synod/worker` are separate bundles. */
const deploymentMark = Symbol.for("synod.deployment");
const waitUntilMark = Symbol.for("synod.waitUntil");

/** @param deployment an object that stays the same between requests, such as the Worker's `env`. */
export const withDeployment = <Binding extends object>(deployment: object, binding: Binding): Binding =>
  Object.defineProperty(binding, deploymentMark, { value: deployment });

/** A service binding has no mark. It stays the same between requests, so it stands for its deployment itself. */
export const deploymentOf = (binding: object): object =>
  (Object.getOwnPropertyDescriptor(binding, deploymentMark)?.value as object | undefined) ?? binding;

export const withWaitUntil = <Binding extends object>(waitUntil: WaitUntil, binding: Binding): Binding =>
  Object.defineProperty(binding, waitUntilMark, { value: waitUntil });

export const waitUntilOf = (binding: object): WaitUntil | undefined =>
  Object.getOwnPropertyDescriptor(binding, waitUntilMark)?.value as WaitUntil | undefined;

/** Checks the option `near`: the request of the visitor for whom the Worker calls Synod. */
export const nearRule: Rule = [
  "a Request (in Hono: c.req.raw)",
  (value) => ["cf", "headers"].some((name) => name in Object(value)),
];

/** The options of `fetch` that tell Synod where that visitor is. A binding passes `cf` on as `request.cf`. */
export function locationOf(near: object | undefined): { readonly cf?: Record<string, unknown> } {
  const { cf } = Object(near) as { readonly cf?: Readonly<Record<string, unknown>> };
  if (!cf) return {};
  const { latitude, longitude, continent, colo } = cf;
  return { cf: { latitude, longitude, continent, colo } };
}

/**
 * A program's own binding may add the credentials of the current caller, so by default its calls share no request and
 * no cache. True for the bindings that are known not to: `local`, and the platform's.
 */
export const treatsCallersAlike = (binding: object): boolean =>
  Object.hasOwn(binding, deploymentMark) || /(Fetcher|ServiceStub)\]$/.test(Object.prototype.toString.call(binding));
