/** Finds the long-lived API tokens that expire soon. A short-lived token is meant to expire, so it is left out. */
import type { Consistency } from "../../../src/replica/messages.ts";
import { systemKey } from "../../../src/store/shared/key-space.ts";
import { limits } from "../../../src/support/limits.ts";
import type { TokenRecord } from "../../../src/tokens/token-record.ts";
import type { RequestContext } from "../../context.ts";
import { eachRecord } from "../../replica-client/system.ts";

export interface ExpiringToken {
  readonly name: string;
  /** In ms since 1970. */
  readonly expires: number;
}

/** Reads all tokens. @returns the earliest expiry first. @throws {Problem} like `read`. */
export async function expiringTokens(
  context: RequestContext,
  consistency?: Consistency,
): Promise<readonly ExpiringToken[]> {
  const now = context.clock();
  const found: ExpiringToken[] = [];
  for await (const { value } of eachRecord<TokenRecord>(context, systemKey("token", ""), consistency)) {
    const { name, created, expires } = value;
    if (expires === null || expires - created <= limits.tokens.longLivedMs) continue;
    if (expires > now && expires <= now + limits.tokens.expiringMs) found.push({ name, expires });
  }
  return found.toSorted((a, b) => a.expires - b.expires);
}
