/**
 * Computes the permissions ("needs") of one request from the declaration of its route. For example, a route declares
 * `keys:write` on the key in its path, and the request's path names the key `a`. `dispatch.ts` checks the result. Pure.
 */
import { onAll, onName, toRenew, type Need } from "../../../src/tokens/needs.ts";
import type { Action } from "../../../src/tokens/rules.ts";
import type { Route } from "./declaration.ts";
import { needsOfScope } from "./permissions.ts";
import type { Query } from "./query.ts";

/** The permissions that follow from the route's `permission`, the path and the query, without the body. */
export function declaredNeeds(route: Route, params: object, query: Query): readonly Need[] {
  const { permission, parameters, needsOf } = route;
  // A permission such as "any-rule" names no resource.
  if (typeof permission === "string") return needsOfScope(permission);

  // The scope says to which resources the declared rights must apply (`permissions.ts`).
  switch (permission.scope) {
    case "tokens":
      // A route that manages API tokens needs its rights for all tokens, unless `needsOf` states its needs instead.
      return needsOf === undefined ? permission.rights.map(onAll) : [];
    case "namespace": {
      // A query parameter can need further rights. The declaration lists them in `also`, under `?` and its name.
      const given = parameters.filter((one) => query.has(one) && query.get(one) !== false);
      const further = given.flatMap(({ name }) => permission.also?.[`?${name}`] ?? []);
      return [permission, ...further].flatMap(needsOfScope);
    }
    case "path": {
      // Only the first right is checked here. Whether the others are needed depends on the body.
      const [action] = permission.rights;
      return action === undefined ? [] : needsOfPath(route, action, params);
    }
    default:
      return needsOfScope(permission);
  }
}

/** The permission to do `action` with each resource that the path names, such as a key or a lock. */
function needsOfPath({ segments = {}, renews }: Route, action: Action, params: object): readonly Need[] {
  return Object.entries(segments).flatMap(([name, segment]) => {
    const value = (params as Readonly<Record<string, unknown>>)[name];
    const resource = segment.resource?.(value);
    if (resource === undefined) return [];

    // While no majority confirms a token, it may renew but not write. So a route that only renews marks its need (Z12).
    const need = onName(action, resource);
    return [renews === true ? toRenew(need) : need];
  });
}
