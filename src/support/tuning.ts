/**
 * Parses the variables that tune a server. The Worker reads them as a part of its configuration. The launcher of a
 * local server checks them first, so that a wrong value stops the start. Pure.
 */
import { limits } from "./limits.ts";

export interface TuningVariables {
  /**
   * If at least this percentage of a region's service instances miss their lease renewals together, Synod suspects an
   * outage, and delays the expiry of their leases (SPEC H1). 100: never.
   */
  readonly SYNOD_MASS_EXPIRY_PERCENT?: string;
  /** Mass expiry is delayed only in a region with at least this many instances. */
  readonly SYNOD_MASS_EXPIRY_LEAST?: string;
  /** In a suspected outage, a lease is kept for this many times its time to live. */
  readonly SYNOD_MASS_EXPIRY_HOLD_TTLS?: string;
  /** How many calls to Durable Objects the platform allows in one request. */
  readonly SYNOD_SUBREQUESTS?: string;
  /** Which lease renewals the leader may delay to commit them together (SPEC E10): "asked", "all" or "never". */
  readonly SYNOD_RENEWALS_WAIT?: string;
}

export interface Tuning {
  /** When to delay the expiry of many leases at once, which suggests an outage (SPEC H1). Null: never. */
  readonly expiryGuard: { readonly percent: number; readonly atLeast: number; readonly holdTtls: number } | null;
  /** How many calls one request may make. A long stream ends before it reaches this limit. */
  readonly subrequests: number;
  /** Which lease renewals may be delayed: those that ask for it, all that do not opt out, or none. */
  readonly renewalsWait: "asked" | "all" | "never";
}

/** @throws {Error} if a variable is invalid. */
export function tuningIn(env: TuningVariables): Tuning {
  return {
    expiryGuard: expiryGuardIn(env),
    // The default is the limit of Cloudflare's free plan. A paid plan allows 10,000, or as many as are configured.
    subrequests: wholeIn(env, "SYNOD_SUBREQUESTS", 1000, 2 * limits.gateway.reservedCalls, 10_000_000),
    renewalsWait: renewalsWaitIn(env),
  };
}

/** A variable as text. Wrangler passes a number or a list in `vars` on as it is. */
export function textIn<Name extends string>(
  env: Partial<Record<NoInfer<Name>, string | number | readonly string[]>>,
  name: Name,
): string {
  return String(env[name] ?? "");
}

function expiryGuardIn(env: TuningVariables): Tuning["expiryGuard"] {
  const percent = wholeIn(env, "SYNOD_MASS_EXPIRY_PERCENT", 85, 1, 100);
  const atLeast = wholeIn(env, "SYNOD_MASS_EXPIRY_LEAST", 10, 1, limits.store.guardLeasesMax);
  const holdTtls = wholeIn(env, "SYNOD_MASS_EXPIRY_HOLD_TTLS", 3, 1, limits.store.holdTtlsMax);
  return percent === 100 ? null : { percent, atLeast, holdTtls };
}

function wholeIn(
  env: TuningVariables,
  name: keyof TuningVariables,
  without: number,
  low: number,
  high: number,
): number {
  const text = textIn(env, name).trim();
  if (text === "") return without;
  const value = /^[0-9]{1,9}$/.test(text) ? Number(text) : -1;
  if (value < low || value > high) throw new Error(`${name} must be a whole number from ${low} to ${high}`);
  return value;
}

function renewalsWaitIn(env: TuningVariables): Tuning["renewalsWait"] {
  const text = textIn(env, "SYNOD_RENEWALS_WAIT").trim().toLowerCase() || "asked";
  if (text === "asked" || text === "all" || text === "never") return text;
  throw new Error("SYNOD_RENEWALS_WAIT must be asked, all or never");
}
