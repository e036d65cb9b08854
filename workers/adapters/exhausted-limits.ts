/**
 * Remembers for `/status` and for errors which calls and writes failed because a disk is full, or because the account has reached a limit of
 * its plan. An object cannot remember such a failure, because the platform restarts it after a failed write. So the
 * failures are kept in variables of the isolate.
 */
import { limits } from "../../src/support/limits.ts";

/** What Cloudflare's errors say at each limit of an account. */
const accountErrors = {
  calls: /Exceeded allowed volume of requests in Durable Objects/i,
  "awake time": /Exceeded allowed duration in Durable Objects/i,
  "rows written": /Exceeded allowed rows written in Durable Objects/i,
  "rows read": /Exceeded allowed rows read in Durable Objects/i,
  "free plan":
    /Exceeded allowed (?!volume of requests|duration|rows written|rows read).* in Durable Objects free tier/i,
  spending: /Exceeded the account.s spending cap/i,
} as const;

export type AccountLimit = keyof typeof accountErrors;

/** The time since the last failure, in ms, by region or by limit. */
export type Ages = Readonly<Record<string, number>>;

const diskFullAt = new Map<string, number>();
const limitReachedAt = new Map<string, number>();

/** Called with the error of each failed event or call. Ignores errors that have other causes. */
export function noteFailure(region: string, error: unknown, now: number): void {
  const text = String(error);
  if (text.includes("SQLITE_FULL")) diskFullAt.set(region, now);
  for (const [limit, pattern] of Object.entries(accountErrors)) if (pattern.test(text)) limitReachedAt.set(limit, now);
}

function recent(failedAt: ReadonlyMap<string, number>, now: number): Ages {
  // After the clock was set back, an old failure lies far in the future.
  const near = [...failedAt].filter(([, at]) => Math.abs(now - at) <= limits.log.fullDiskMs);
  return Object.fromEntries(near.map(([name, at]) => [name, Math.max(0, now - at)]));
}

export const exhaustedLimits = (now: number): { readonly fullDisks: Ages; readonly accountLimits: Ages } => ({
  fullDisks: recent(diskFullAt, now),
  accountLimits: recent(limitReachedAt, now),
});

/**
 * A full disk or a limit of the account looks like a lost message to the protocol. So the error of a request that no
 * majority has answered also names those that this isolate has seen (G58).
 */
export function withRecentCauses(detail: string, now: number = Date.now()): string {
  const { fullDisks, accountLimits } = exhaustedLimits(now);
  const regions = Object.keys(fullDisks).toSorted().join(", ");

  const sentences = [detail];
  if (regions !== "") sentences.push(`A recent write in ${regions} failed, because its disk or its database is full`);
  if (Object.keys(accountLimits).length > 0)
    sentences.push("A recent call failed, because the Cloudflare account has reached a limit");
  return sentences.join(". ");
}
