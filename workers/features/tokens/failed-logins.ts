/**
 * Rate-limits the unknown secrets and refused JWTs of one IP address, because each costs a read of the stored tokens
 * (SPEC Z13). Secrets that the gateway has cached are not affected. For IPv6, a /64 network counts as one address.
 * A repeated unknown secret, and a secret whose trust has changed, count little. So one misconfigured client does not
 * lock out the other clients at its address.
 */
import { limits } from "../../../src/support/limits.ts";
import type { RequestContext } from "../../context.ts";
import { networkOf } from "../../http/permissions/addresses.ts";
import { tooOften } from "../../http/permissions/rates.ts";
import { tokenMemoryOf } from "../../http/permissions/token-memory.ts";

/** The budget of failures. Concurrent ones can overdraw it, but only by `debt`: other clients may share the address. */
const rate = {
  perSecond: limits.tokens.failedLoginsPerSecond,
  burst: limits.tokens.failedLoginBurst,
  debt: limits.tokens.failedLoginBurst,
};

const nameOf = ({ client }: RequestContext): string => networkOf(client?.address() ?? null);

/** @throws {Problem} if the client's address has failed too often. */
export function admitLogin(context: RequestContext): void {
  const waitMs = tokenMemoryOf(context).failedLogins.waitMs(nameOf(context), rate, context.now());
  if (waitMs > 0) throw tooOften("too many wrong tokens were sent from this address", waitMs);
}

/** @param mayBeGuess false for a failure that is common among honest clients, such as an expired secret. */
export function countFailedLogin(context: RequestContext, mayBeGuess: boolean): void {
  const units = mayBeGuess ? 1 : 1 / limits.tokens.honestFailuresPerGuess;
  tokenMemoryOf(context).failedLogins.charge(nameOf(context), rate, context.now(), units);
}
