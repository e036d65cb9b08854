/**
 * The permissions that routes declare, in every API. Rights are not enforced: a deployment has one API token, which may
 * do everything. Pure.
 */

type Kind = "keys" | "services" | "locks" | "decisions" | "events" | "jobs" | "store";

/** `services:check` lets Synod call an address. A registration needs it only if it has such a check. */
export type Right = `${Kind}:${"read" | "write"}` | "services:check";

/**
 * The resources to which the rights must apply:
 *
 * - `path`, `query`: the resource or the range that this part of the request names.
 * - `body`, `messages`: each resource that the path, the body or a WebSocket's message names, with the right for its
 *   operation.
 * - `header`: the resource that the header names, with one of the rights.
 * - `own`: leases and sessions that the same API token has created. Its rights may be for any resource.
 * - `visible`: a list leaves out the resources without the right.
 * - `namespace`: all resources of that kind.
 */
type Scope = "path" | "query" | "body" | "messages" | "header" | "own" | "visible" | "namespace";

export interface Need {
  readonly scope: Scope;
  readonly rights: readonly Right[];
  /** Further needs of a request that has this query parameter (`?lease`), or that concerns this field or kind of item. */
  readonly also?: Readonly<Record<string, Need>>;
}

export type Permission = "any-token" | Need;

export const needs = (scope: Scope, ...rights: readonly Right[]): Need => ({ scope, rights });

export const also = (need: Need, further: Readonly<Record<string, Need>>): Need => ({ ...need, also: further });

/** A key that is tied to a foreign lease could be deleted by that lease's owner. */
export const withOwnLease = (need: Need): Need => also(need, { lease: needs("own") });

/** An alias check shows the status of its target. */
export const forAlias = { alias: needs("body", "services:read") };
