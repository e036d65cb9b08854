/**
 * What a token with `tokens:read` or `tokens:write` may do with another token. It needs that permission in every
 * namespace of the other's rules. It cannot grant more than its own rules, lifetime, addresses or limits (SPEC Z16).
 * A token with the stored mark `shared` changes no token (Z34).
 */
import { covers, firstRuleBeyond, type Holder } from "../../../src/tokens/coverage.ts";
import { onAll } from "../../../src/tokens/needs.ts";
import { isPattern } from "../../../src/tokens/rules.ts";
import { endOf, type Credential, type TokenRecord, type TokenSettings } from "../../../src/tokens/token-record.ts";
import { systemKey } from "../../../src/store/shared/key-space.ts";
import type { Compare } from "../../../src/store/shared/transaction.ts";
import { limits } from "../../../src/support/limits.ts";
import type { Principal, RequestContext } from "../../context.ts";
import { isInRanges } from "../../http/permissions/addresses.ts";
import { auditRefusal } from "../../http/permissions/audit.ts";
import { unauthorized } from "../../http/permissions/auth.ts";
import { isStored } from "../../http/permissions/token-memory.ts";
import { Problem } from "../../http/responses/problems.ts";
import { readRecords, unchanged } from "../../replica-client/system.ts";
import { readCredential } from "./credentials.ts";

type TokenAction = "tokens:read" | "tokens:write";

export const reaches = (holder: Holder, action: TokenAction, { rules }: Pick<TokenSettings, "rules">): boolean =>
  rules.every(({ ns }) => covers(holder, ns, onAll(action)));

/** The caller that changes a token. */
export interface Manager {
  readonly holder: Holder;
  /** The caller's stored token and secret. Null for the root token, which is not stored. */
  readonly credential: Credential | null;
  /** Comparisons that are true while the caller's own token is unchanged. */
  readonly compares: readonly Compare[];
}

/**
 * Reads the caller's token without the cache. Otherwise a token could undo its own recent revocation or restriction.
 * @throws {Problem} if the token is not valid any more, or is shared.
 */
export async function managerOf(context: RequestContext): Promise<Manager> {
  const { principal } = context;
  if (!isStored(principal)) return { holder: principal, credential: null, compares: [] };
  const { credential } = await readCredential(context, principal.credential.digest, principal.id);
  if (credential === null || context.clock() >= endOf(credential)) throw unauthorized("the token was revoked");
  const { token, tokenRevision } = credential;
  // Z34: it is not enough to protect the token itself. A token that a holder creates could revoke it, or outlive it.
  if (token.shared === true) {
    const refused = `the token ${token.name} is shared, so it cannot create, change, rotate or revoke a token, not even itself`;
    throw auditRefusal(
      context,
      new Problem("forbidden", `${refused}. Use the root token, or another with tokens:write`),
    );
  }
  const compares = [unchanged(systemKey("token", token.id), tokenRevision)];
  return { holder: { root: false, number: token.number, rules: token.rules }, credential, compares };
}

/**
 * A secret records all tokens through which it was obtained, so a leak can be traced even if they were revoked since.
 * @returns that chain, for `issuedBy` of a new secret. @throws {Problem} if the chain is too long.
 */
export function issuersOf(context: RequestContext, { credential }: Manager): readonly string[] {
  if (credential === null) return [];
  const { token, digest } = credential;
  const earlier = token.secrets.find((one) => one.digest === digest)?.issuedBy ?? [];
  const chain = [...earlier.filter((id) => id !== token.id), token.id];
  if (chain.length <= limits.tokens.tokenIssuers) return chain;
  const detail = `a secret may be obtained through at most ${limits.tokens.tokenIssuers} tokens: let root rotate this one`;
  throw auditRefusal(context, new Problem("forbidden", detail));
}

/** @param what names the token in the error message. @throws {Problem} if `settings` exceed the manager's token. */
export async function requireWithin(
  context: RequestContext,
  { holder, credential }: Manager,
  settings: TokenSettings,
  what: string,
): Promise<void> {
  if (credential === null) return;
  const names = [...new Set(settings.rules.map(({ ns }) => ns).filter((ns) => !isPattern(ns)))];
  const { records } = await readRecords(
    context,
    names.map((name) => systemKey("namespace", name)),
  );
  const exists = (ns: string): boolean => (records[names.indexOf(ns)] ?? null) !== null;
  const excess = excessOf(holder, credential, settings, exists);
  if (excess === null) return;
  const detail = refusalOfOldSecret(credential, settings) ?? `${what} exceeds the token of this request: ${excess}`;
  throw auditRefusal(context, new Problem("forbidden", detail));
}

/** A secret that a rotation has replaced ends before its token. @returns null unless that is why a change is refused. */
function refusalOfOldSecret(credential: Credential, { expires }: TokenSettings): string | null {
  const [{ token, secret }, ends] = [credential, endOf(credential)];
  if (secret.exchanged !== undefined || !exceeds(expires, ends) || exceeds(expires, token.expires)) return null;
  const cause = `the token ${token.name} was rotated, and its old secret cannot create, change or rotate a token that lasts beyond ${new Date(ends).toISOString()}`;
  return `${cause}. Use the new secret. If that is lost, rotate ${token.name} with the root token`;
}

/**
 * A manager may act only on a token that does not exceed its own, with two exceptions. A revocation ignores limits such
 * as expiry and rate. And a manager can always change or revoke, but not rotate, a token with a secret that was
 * obtained through the manager. @throws {Problem} if the manager may not apply `action` to the token.
 */
export async function requireManageable(
  context: RequestContext,
  manager: Manager,
  action: "change" | "rotate" | "revoke",
  token: TokenRecord,
): Promise<void> {
  if (manager.credential === null) return;
  const own = manager.credential.token;
  if (action !== "rotate" && token.secrets.some(({ issuedBy }) => issuedBy.includes(own.id))) return;
  const narrowest: TokenLimits = { expires: 0, addresses: own.addresses, rate: 0, maxBytes: 0 };
  await requireWithin(
    context,
    manager,
    action === "revoke" ? { ...token, ...narrowest } : token,
    `the token ${token.name}`,
  );
}

export type TokenLimits = Pick<TokenSettings, "expires" | "addresses" | "rate" | "maxBytes">;

/** The caller's own limits, which are the defaults of the tokens that it creates or changes. */
export function limitsOf(principal: Principal): TokenLimits {
  if (!isStored(principal)) return { expires: null, addresses: [], rate: null, maxBytes: null };
  const { token, secret } = principal.credential;
  // Use the token's expiry, not the secret's. Otherwise a secret about to be replaced would make short-lived tokens.
  return { ...token, expires: secret.exchanged === undefined ? token.expires : endOf(principal.credential) };
}

const exceeds = (value: number | null, most: number | null): boolean => (value ?? Infinity) > (most ?? Infinity);

function excessOf(
  holder: Holder,
  credential: Credential,
  { rules, expires, addresses, rate, maxBytes, trust }: TokenSettings,
  exists: (ns: string) => boolean,
): string | null {
  const own = credential.token;
  // Only root may manage a trust (a rule for exchanging JWTs): it makes Synod call a URL, and may match others' JWTs.
  if (trust !== null) return "only root may manage a trust";
  const foreign = rules.find((rule) => !reaches(holder, "tokens:write", { rules: [rule] }));
  if (foreign !== undefined) return `it lacks tokens:write in the namespace ${foreign.ns}`;
  const beyond = firstRuleBeyond(holder, rules, exists);
  if (beyond !== null) return `its rules do not cover ${JSON.stringify(beyond)}`;
  const ends = endOf(credential);
  if (exceeds(expires, ends)) return `expires must not be after ${new Date(ends).toISOString()}`;
  const isInside = addresses.length > 0 && addresses.every((range) => isInRanges(range, own.addresses));
  if (own.addresses.length > 0 && !isInside) return `addresses must lie inside ${own.addresses.join(", ")}`;
  if (exceeds(rate, own.rate)) return `rate must be at most ${own.rate}`;
  return exceeds(maxBytes, own.maxBytes) ? `maxBytes must be at most ${own.maxBytes}` : null;
}
