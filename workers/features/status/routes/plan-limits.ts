/** The warnings of `/status` about full disks and the limits of Cloudflare's plans. Pure. */
import { limits } from "../../../../src/support/limits.ts";
import type { AccountLimit, Ages } from "../../../adapters/exhausted-limits.ts";
import { warning, type Warning } from "../../../../src/support/text/warnings.ts";

/** For each region or limit, the seconds since its latest failure. @param seen the ages that isolates report. */
function newestOf(seen: readonly Ages[]): readonly (readonly [name: string, seconds: number])[] {
  const names = [...new Set(seen.flatMap((ages) => Object.keys(ages)))].toSorted();
  return names.map((name) => [name, Math.round(Math.min(...seen.map((ages) => ages[name] ?? Infinity)) / 1000)]);
}

export const fullDiskWarnings = (seen: readonly Ages[]): readonly Warning[] =>
  newestOf(seen).map(([region, seconds]) => {
    const message =
      `a write in ${region} failed ${seconds} s ago, because its disk or its database is full. ` +
      "Cloudflare allows an object 10 GB, or on the free plan 1 GB, and 5 GB for the whole account";
    return warning("full-disk", message, { region });
  });

const daily = (amount: string): string =>
  `the free plan allows ${amount} a day. Calls fail until midnight UTC, or until you change to the paid plan`;

const explanations: Readonly<Record<AccountLimit, string>> = {
  calls: daily("100,000 calls of objects"),
  "awake time": daily("objects to be awake for 28 hours in all (13,000 GB-s)"),
  "rows written": daily("100,000 written rows"),
  "rows read": daily("5 million read rows"),
  "free plan": "the free plan does not allow more. See the usage in Cloudflare's dashboard, or change to the paid plan",
  spending:
    "its spending limit for Durable Objects stops all calls until you raise it, or until the next billing period begins",
};

export const accountWarnings = (seen: readonly Ages[]): readonly Warning[] =>
  newestOf(seen).map(([limit, seconds]) => {
    // A newer replica may report a limit that this gateway does not know.
    const explanation = Object.hasOwn(explanations, limit) ? explanations[limit as AccountLimit] : limit;
    const message = `a call failed ${seconds} s ago, because the Cloudflare account has reached a limit: ${explanation}`;
    return warning("account-limit", message);
  });

/**
 * Warns near the free plan's limit of storage, which is below the default quota. Synod cannot see the account's plan,
 * but a replica above that limit proves that the plan is paid.
 */
export function freePlanWarnings(
  storage: { readonly usedBytes: number; readonly quotaBytes: number } | null,
): readonly Warning[] {
  if (storage === null || storage.quotaBytes !== limits.store.defaultQuotaBytes) return [];
  if (storage.usedBytes < 0.8 * limits.store.freeObjectBytes || storage.usedBytes > limits.store.freeObjectBytes)
    return [];
  const message =
    "a replica stores more than 800 MB: on Cloudflare's free plan, writes fail at 1 GB. " +
    "On the paid plan, this warning ends above 1 GB, or when you set a quota with synod quota";
  return [warning("little-room", message, { command: "synod quota" })];
}
