/**
 * Logs calls that the platform has refused because of one of its limits. The protocol treats them like lost messages,
 * so nothing else would show the cause.
 */
import { limits } from "../../src/support/limits.ts";
import { exhaustedLimits } from "./exhausted-limits.ts";

const texts = {
  "call depth": /subrequest depth limit|recursed through Workers/i,
  subrequests: /too many (subrequests|API requests)/i,
  overload: /is overloaded/i,
} as const;

type PlatformLimit = keyof typeof texts;

/** @returns the limit that the error names, or null. */
const limitIn = (error: unknown): PlatformLimit | null =>
  (Object.keys(texts) as PlatformLimit[]).find((limit) => texts[limit].test(String(error))) ?? null;

/** Whether the call was refused because of a limit whose count starts again in the next invocation. */
export const endsWithInvocation = (error: unknown): boolean => (limitIn(error) ?? "overload") !== "overload";

export const isTooDeep = (error: unknown): boolean => limitIn(error) === "call depth";

/** When this isolate last logged each limit. Repeated lines are skipped, because the platform bills each line. */
const loggedAt = new Map<PlatformLimit, number>();

/** Whether a limit of the platform or of the account has failed a call of this isolate in the last seconds. */
export const hasMetLimit = (now: number): boolean =>
  [...loggedAt.values()].some((at) => Math.abs(now - at) < 2 * limits.gateway.refusalLogMs) ||
  Object.keys(exhaustedLimits(now).accountLimits).length > 0;

/** Called with the error of each failed call. Ignores other errors than those of limits. */
export function logRefusal(error: unknown, call: object, now: number): void {
  const limit = limitIn(error);
  if (limit === null || Math.abs(now - (loggedAt.get(limit) ?? -Infinity)) < limits.gateway.refusalLogMs) return;
  loggedAt.set(limit, now);
  console.error(JSON.stringify({ message: "the platform refused a call", limit, ...call, error: String(error) }));
}
