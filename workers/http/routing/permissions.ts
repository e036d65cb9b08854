/**
 * The permissions that routes declare, in every API. The reference, `/openapi.json` and the test of all routes follow
 * from them. Pure.
 */
import { anyRule, lookingUp, onAll, type Need as Checked } from "../../../src/tokens/needs.ts";
import { kindOf, type Action } from "../../../src/tokens/rules.ts";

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
 * - `tokens`: each namespace in the rules of the API token that the request concerns.
 */
type Scope = "tokens" | "path" | "query" | "body" | "messages" | "header" | "own" | "visible" | "namespace";

export interface Need {
  readonly scope: Scope;
  readonly rights: readonly Action[];
  /** Further needs of a request that has this query parameter (`?lease`), or that concerns this field or kind of item. */
  readonly also?: Readonly<Record<string, Need>>;
}

/** What a route requires. `any-rule` means that the API token must have at least one rule for the namespace. */
export type Permission = "no-token" | "any-token" | "any-rule" | "root-token" | Need;

export const needs = (scope: Scope, ...rights: readonly Action[]): Need => ({ scope, rights });

export const also = (need: Need, further: Readonly<Record<string, Need>>): Need => ({ ...need, also: further });

/** The checks that follow from a route's permission alone, whichever resources a request names. */
export function needsOfScope(permission: Permission): readonly Checked[] {
  if (typeof permission === "string") return permission === "any-rule" ? [anyRule] : [];
  const { scope, rights } = permission;
  if (scope === "namespace") return rights.map(onAll);
  if (scope !== "visible") return [];
  // Services and events each lie in one known range of keys. Other lists declare the ranges that they read themselves.
  return [lookingUp(...rights.map(kindOf).filter((kind) => kind === "services" || kind === "events"))];
}

/** Also requires that the API token owns the key's lease, because a lease's owner can delete its keys by ending it. */
export const withOwnLease = (need: Need): Need => also(need, { lease: needs("own") });

/** An alias health check shows the status of another service, so it requires the right to read that service. */
export const forAlias = { alias: needs("body", "services:read") };
