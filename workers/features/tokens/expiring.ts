/** Finds the long-lived API tokens that expire soon, or have just expired. A short-lived one is meant to expire. */
import type { Consistency } from "../../../src/replica/messages.ts";
import { systemKey } from "../../../src/store/shared/key-space.ts";
import { limits } from "../../../src/support/limits.ts";
import type { TokenRecord } from "../../../src/tokens/token-record.ts";
import { memoryPart, type RequestContext } from "../../context.ts";
import { RecentResults } from "../../isolate/recent-results.ts";
import { eachRecord, readRecords, systemContext } from "../../replica-client/system.ts";

export interface ExpiringToken {
  readonly id: string;
  readonly name: string;
  /** In ms since 1970. */
  readonly expires: number;
}

/** The warning outlasts the expiry. Otherwise a monitor would turn green just when the token's clients begin to fail. */
const isNear = (expires: number, now: number): boolean => Math.abs(expires - now) <= limits.tokens.expiringMs;

/** Reads all tokens. @returns the earliest expiry first. @throws {Problem} like `read`. */
export async function expiringTokens(
  context: RequestContext,
  consistency?: Consistency,
): Promise<readonly ExpiringToken[]> {
  const now = context.clock();
  const found: ExpiringToken[] = [];
  for await (const { value } of eachRecord<TokenRecord>(context, systemKey("token", ""), consistency)) {
    const { id, name, created, expires } = value;
    if (expires === null || expires - created <= limits.tokens.longLivedMs) continue;
    if (isNear(expires, now)) found.push({ id, name, expires });
  }
  return found.toSorted((a, b) => a.expires - b.expires);
}

const recentSearchesOf = memoryPart(() => new RecentResults<readonly ExpiringToken[]>(limits.tokens.expiringReusedMs));

/**
 * Z33: `expiringTokens` for polls. The list may be an hour old, but its first token is read again. So a warning that
 * names this token ends as soon as the token is renewed or revoked.
 */
export async function recentExpiringTokens(
  context: RequestContext,
  consistency: Consistency,
): Promise<readonly ExpiringToken[]> {
  const system = systemContext(context);
  const searches = recentSearchesOf(context);
  const search = async () => searches.get(system, "", async () => expiringTokens(context, consistency));
  const found = await search();
  if (found[0] === undefined || (await isStillExpiring(context, found[0], consistency))) return found;
  searches.forget(system, "", found);
  return search();
}

async function isStillExpiring(
  context: RequestContext,
  { id, name, expires }: ExpiringToken,
  consistency: Consistency,
): Promise<boolean> {
  const { records } = await readRecords<[TokenRecord]>(context, [systemKey("token", id)], consistency);
  const token = records[0]?.value;
  return token?.name === name && token.expires === expires && isNear(expires, context.clock());
}
