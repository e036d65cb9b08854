/**
 * What a binding does not say by itself: to which deployment it leads, where its caller is, and how work outlasts the
 * caller's request. `local` of `synod/worker` makes a new binding for each request.
 */
import type { Rule } from "../arguments/options.ts";
import type { WaitUntil } from "./runtime.ts";

/** Registered symbols, because `synod` and `synod/worker` are separate bundles. */
const mark = Symbol.for("synod.deployment");
const waitUntilMark = Symbol.for("synod.waitUntil");

/** @param deployment an object that stays the same between requests, such as the Worker's `env`. */
export const withDeployment = <Binding extends object>(deployment: object, binding: Binding): Binding =>
  Object.defineProperty(binding, mark, { value: deployment });

/** A service binding stays the same between requests, so it stands for itself. */
export const deploymentOf = (binding: object): object =>
  (Object.getOwnPropertyDescriptor(binding, mark)?.value as object | undefined) ?? binding;

export const withWaitUntil = <Binding extends object>(waitUntil: WaitUntil, binding: Binding): Binding =>
  Object.defineProperty(binding, waitUntilMark, { value: waitUntil });

export const waitUntilOf = (binding: object): WaitUntil | undefined =>
  Object.getOwnPropertyDescriptor(binding, waitUntilMark)?.value as WaitUntil | undefined;

export const nearRule: Rule = [
  "a Request (in Hono: c.req.raw)",
  (value) => ["cf", "headers"].some((name) => name in Object(value)),
];

/** The options of `fetch` that give the gateway the location of a request. A binding passes `cf` on as `request.cf`. */
export function locationOf(near: object | undefined): { readonly cf?: Record<string, unknown> } {
  const { cf } = Object(near) as { readonly cf?: Readonly<Record<string, unknown>> };
  if (!cf) return {};
  const { latitude, longitude, continent, colo } = cf;
  return { cf: { latitude, longitude, continent, colo } };
}

/** True for `local` and for the platform's bindings. Any other object's `fetch` may depend on its caller. */
export const treatsCallersAlike = (binding: object): boolean =>
  Object.hasOwn(binding, mark) || /(Fetcher|ServiceStub)\]$/.test(Object.prototype.toString.call(binding));
