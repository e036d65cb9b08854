/** Reads and changes trusts: the settings that say which JWTs may be exchanged for an API token (SPEC Z17). */
import type { TokenRecord, Trust } from "../../../src/tokens/token-record.ts";
import { anyOwnerAdvice, missingOwnerOf, wideningsOf } from "../../../src/tokens/trusts.ts";
import type { Consistency } from "../../../src/replica/messages.ts";
import { systemKey } from "../../../src/store/shared/key-space.ts";
import type { ByteString } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import type { RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { eachRecord } from "../../replica-client/system.ts";
import { digestOf } from "./credentials.ts";

/** A trust with the id and the name of its API token. */
export type ListedTrust = Pick<TokenRecord, "id" | "name"> & { readonly trust: Trust };

/** The key prefix of the trusts that name this issuer. */
export const trustsOf = async (issuer: string): Promise<ByteString> => systemKey("trust", await digestOf(issuer));

/** Yields the trusts of an issuer. @param issuer null for all. @throws {Problem} like `read`. */
export async function* eachTrust(
  context: RequestContext,
  issuer: string | null,
  consistency?: Consistency,
): AsyncGenerator<ListedTrust> {
  const prefix = issuer === null ? systemKey("trust", "") : await trustsOf(issuer);
  for await (const { value } of eachRecord<ListedTrust>(context, prefix, consistency)) yield value;
}

/**
 * If strangers share the issuer, as on GitHub, a trust must require a claim that names the JWT's owner. A stored trust
 * without such a claim may be kept or narrowed, but not widened.
 * @param before null for a new trust. @throws {Problem} if it breaks this rule, or its issuer has too many trusts.
 */
export async function requireAcceptable(
  context: RequestContext,
  id: string,
  before: Trust | null,
  trust: Trust,
): Promise<void> {
  refuseInnerStars(before, trust);
  const missing = missingOwnerOf(trust);
  if (missing !== null && (before === null || wideningsOf(before, trust).length > 0)) {
    throw new Problem("invalid-body", `trust.claims: ${missing}. ${anyOwnerAdvice}`);
  }
  if (before?.issuer === trust.issuer) return;
  let others = 0;
  for await (const one of eachTrust(context, trust.issuer)) if (one.id !== id) others += 1;
  if (others < limits.tokens.trustsPerIssuer) return;
  throw new Problem("invalid-body", `trust: at most ${limits.tokens.trustsPerIssuer} trusts may name one issuer`);
}

/** Only a final `*` is a wildcard, so a value with an earlier one would match no JWT. A stored value may be kept. */
function refuseInnerStars(before: Trust | null, { claims }: Trust): void {
  const stored = new Map(Object.entries(before?.claims ?? {}));
  for (const [claim, values] of Object.entries(claims)) {
    const starred = values.find((value) => value.slice(0, -1).includes("*") && !stored.get(claim)?.includes(value));
    if (starred === undefined) continue;
    const advice = "Require separate claims instead, such as repository=acme/* and ref=refs/heads/main";
    throw new Problem("invalid-body", `trust.claims.${claim}: ${starred} may have a * only at its end. ${advice}`);
  }
}

/** @returns `trust` with a new generation, which invalidates the secrets that were exchanged under `before`. */
export const nextGeneration = (before: Trust, trust: Trust = before): Trust => ({
  ...trust,
  generation: (before.generation ?? 0) + 1,
});

/** The trust to store after a change. Secrets issued for JWTs stay valid only if it is unchanged and not expired. */
export function changedTrust(before: Trust, given: Trust, hasExpired: boolean): Trust {
  const textOf = (trust: Trust): string => JSON.stringify({ ...trust, generation: undefined });
  return textOf(before) === textOf(given) && !hasExpired ? before : nextGeneration(before, given);
}
