/**
 * Enforces an API token's allowed addresses, size limit and rate. The root token has no limits. Each gateway counts the
 * rate by itself, in buckets that refill with time (`rates.ts`). Upholds Z14 and Z15.
 */
import { limits } from "../../../src/support/limits.ts";
import type { TokenRecord } from "../../../src/tokens/token-record.ts";
import type { RequestContext, Traffic } from "../../context.ts";
import { Problem } from "../responses/problems.ts";
import { isInRanges } from "./addresses.ts";
import { auditRefusal } from "./audit.ts";
import { tooOften, type Rate } from "./rates.ts";
import { isStored, tokenMemoryOf } from "./token-memory.ts";

/** @throws {Problem} if the token does not allow the client's address, or if that is unknown. */
export function checkAddress({ client }: RequestContext, { addresses }: TokenRecord): void {
  if (addresses.length === 0) return;
  const address = client?.address() ?? null;
  if (address !== null && isInRanges(address, addresses)) return;
  throw new Problem("forbidden", `this API token is not allowed from ${address ?? "an unknown address"}`);
}

/**
 * Counts an HTTP request or a message of a stream against the token's limits, even if the token lacks the permission
 * for it. All secrets of a token share its rate.
 * @returns its refusal, or null.
 */
export function charge(context: RequestContext, bytes: number): Problem | null {
  const tooLarge = refusalOfSize(context, bytes);
  if (tooLarge !== null) return tooLarge;

  const { id = "", rate = null } = tokenOf(context) ?? {};
  if (rate === null) return null;

  const waitMs = tokenMemoryOf(context).rates.waitMs(bucketOf(context, id), rateOf(rate), context.now());
  if (waitMs > 0) return auditRefusal(context, tooOften(`this API token may send ${rate} requests per second`, waitMs));

  chargeMore(context, 1);
  return null;
}

export function refusalOfSize(context: RequestContext, bytes: number): Problem | null {
  const maxBytes = tokenOf(context)?.maxBytes ?? Infinity;
  if (bytes <= maxBytes) return null;
  const detail = `this API token may send at most ${maxBytes} bytes in one request`;
  return auditRefusal(context, new Problem("body-too-large", detail, { extra: { maxBytes } }));
}

/**
 * Counts further operations of an accepted request against the token's rate: those of a batch, and the instances, rate
 * limits, proposals or check results in one body. A transaction counts once, and the events of a watch do not count.
 */
export function chargeMore(context: RequestContext, operations: number): void {
  const { id = "", rate = null } = tokenOf(context) ?? {};
  if (rate === null) return;
  tokenMemoryOf(context).rates.charge(bucketOf(context, id), rateOf(rate), context.now(), operations);
}

/**
 * A bucket holds the requests of one second. A large batch is accepted whole, and may take the bucket below zero. That
 * debt is limited, so that the token's next request, which needs one unit, is accepted after `rateDebtSeconds` (Z15).
 */
const rateOf = (rate: number): Rate => ({
  perSecond: rate,
  burst: rate,
  debt: rate * limits.tokens.rateDebtSeconds - 1,
});

/**
 * If a burst of ordinary requests used up the rate, the token's renewals would be refused, and its leases would expire.
 * So each kind of renewal has a separate bucket with the full rate. This table gives the bucket's name (Z15).
 */
const renewalBuckets: Readonly<Partial<Record<Traffic, string>>> = {
  leases: "leases",
  attempts: "attempts",
  services: "instances",
  nodes: "instances",
};

function bucketOf({ traffic }: RequestContext, id: string): string {
  const bucket = traffic && renewalBuckets[traffic];
  return bucket === undefined ? id : `${id} ${bucket}`;
}

/** The most recently read record of the request's API token, so that changed limits apply to open WebSockets too. */
function tokenOf({ access }: RequestContext): TokenRecord | null {
  const principal = access?.token.principal;
  return principal !== undefined && isStored(principal) ? principal.credential.token : null;
}
