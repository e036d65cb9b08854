/**
 * Exchanges a JWT for a short-lived secret of the API token whose trust (accepted issuer, audience and claims) matches.
 * The secret has the token's rules. It expires, and ends early if the trust is changed, rotated or revoked (SPEC Z17).
 */
import { decodeProtectedHeader } from "jose/decode/protected_header";
import { decodeJwt } from "jose/jwt/decode";
import { jwtVerify } from "jose/jwt/verify";
import type { JWTPayload } from "jose";
import { drawSecret, type SecretFormat } from "../../../src/tokens/secrets.ts";
import type { SecretRecord, TokenRecord, Trust } from "../../../src/tokens/token-record.ts";
import { fitsPattern } from "../../../src/tokens/trusts.ts";
import { systemKey } from "../../../src/store/shared/key-space.ts";
import type { Revision } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import type { RequestContext } from "../../context.ts";
import { audit, auditRefusal } from "../../http/permissions/audit.ts";
import { unauthorized } from "../../http/permissions/auth.ts";
import { tooOften } from "../../http/permissions/rates.ts";
import { checkAddress } from "../../http/permissions/token-limits.ts";
import { tokenMemoryOf } from "../../http/permissions/token-memory.ts";
import { freshIdentity } from "../../http/identity.ts";
import { Problem } from "../../http/responses/problems.ts";
import { jsonBytes, readRecord, systemContext } from "../../replica-client/system.ts";
import { writeAs } from "../../replica-client/writes.ts";
import { drawLeaseId } from "../locks/lease-ids.ts";
import { admitLogin, countFailedLogin } from "./failed-logins.ts";
import { keysOf } from "./issuers.ts";
import { digestOf } from "./credentials.ts";
import { eachTrust, type ListedTrust } from "./trusts.ts";

/** Only asymmetric algorithms. With `none`, or HMAC and the public key as its secret, anyone could forge a JWT. */
const algorithms = [
  "RS256",
  "RS384",
  "RS512",
  "PS256",
  "PS384",
  "PS512",
  "ES256",
  "ES384",
  "ES512",
  "EdDSA",
  "Ed25519",
];

const exchangeRate = { perSecond: limits.tokens.exchangesPerSecond, burst: limits.tokens.exchangeBurst };

interface Wanted {
  /** The name of the API token whose trust to use, if the JWT matches several. */
  readonly name?: string | undefined;
  /** The lifetime of the secret, in seconds. */
  readonly ttl: number;
  readonly format: SecretFormat;
}

export interface Exchanged {
  readonly token: TokenRecord;
  readonly secret: string;
  readonly subject: string;
  readonly created: number;
  readonly ends: number;
  readonly revision: Revision;
}

export async function exchangeJwt(context: RequestContext, jwt: string, wanted: Wanted): Promise<Exchanged> {
  try {
    refuseExpired(context, jwt.trim());
    admitLogin(context);
    const accepted = await trusted(context, jwt.trim(), wanted.name).catch((error: unknown) => {
      const code = error instanceof Problem ? error.code : null;
      if (code === "unauthorized" || code === "issuer-unavailable") countFailedLogin(context, code === "unauthorized");
      throw error;
    });
    return await issue(context, accepted, wanted);
  } catch (error) {
    if (!(error instanceof Problem) || !["unauthorized", "forbidden", "rate-limited"].includes(error.code)) throw error;
    throw auditRefusal(context, error);
  }
}

/** Formats a claim for an error message. The JWT is not verified yet, so the claim may have any type. */
const shown = (claim: unknown): string =>
  [claim]
    .flat()
    .map((one) => (typeof one === "string" ? JSON.stringify(one) : "(no text)"))
    .join(", ");

const noTrust = ({ iss, aud }: JWTPayload): Problem =>
  unauthorized(`no trust fits this JWT: compare its issuer ${shown(iss)}, its audience ${shown(aud)} and its claims`);

function decoded(jwt: string): { readonly claims: JWTPayload; readonly keyId: unknown } {
  if (jwt.length > limits.tokens.jwtCharacters)
    throw unauthorized(`a JWT may have ${limits.tokens.jwtCharacters} characters`);
  try {
    return { claims: decodeJwt(jwt), keyId: decodeProtectedHeader(jwt).kid };
  } catch {
    throw unauthorized("this is not a JWT");
  }
}

/** Refuses an expired JWT early. That costs no read, so it does not count as a failed login. */
function refuseExpired(context: RequestContext, jwt: string): void {
  let exp: unknown;
  try {
    ({ exp } = decoded(jwt).claims);
  } catch {
    return;
  }
  if (typeof exp !== "number" || context.clock() / 1000 < exp + limits.tokens.jwtSkewSeconds) return;
  throw unauthorized(`the JWT expired ${Math.round(context.clock() / 1000 - exp)} s ago: get a new one`);
}

/** Finds the trust that accepts the JWT. Checks the signature first, so a forged JWT cannot probe accepted claims. */
async function trusted(context: RequestContext, jwt: string, name: string | undefined): Promise<Accepted> {
  const { claims, keyId } = decoded(jwt);
  if (typeof claims.iss !== "string") throw noTrust(claims);
  const audiences = [claims.aud].flat();
  const fitting: ListedTrust[] = [];
  let ofAudience: ListedTrust | undefined;
  for await (const one of eachTrust(context, claims.iss)) {
    if (!audiences.includes(one.trust.audience)) continue;
    ofAudience ??= one;
    if ((name ?? one.name) === one.name && fitsClaims(one.trust, claims)) fitting.push(one);
  }
  const [chosen, other] = fitting;
  const { trust } = chosen ?? ofAudience ?? {};
  if (trust === undefined) throw noTrust(claims);
  await verify(context, jwt, trust, keyId);
  if (chosen === undefined) throw noTrust(claims);
  if (other !== undefined) {
    throw new Problem(
      "invalid-body",
      `name: the JWT fits several trusts: ${fitting.map((one) => one.name).join(", ")}`,
    );
  }
  const token = (await readRecord<TokenRecord>(context, systemKey("token", chosen.id)))?.value;
  if (token === undefined) throw noTrust(claims);
  // Cloudflare Access leaves `sub` empty for an identity that is not a person, so fall back to `common_name`.
  const subject = [claims["email"], claims.sub, claims["common_name"]].find(
    (one): one is string => typeof one === "string" && one !== "",
  );
  return { token, trust, subject: (subject ?? "").slice(0, limits.tokens.auditTextCharacters) };
}

async function verify(context: RequestContext, jwt: string, trust: Trust, keyId: unknown): Promise<void> {
  const keys = await keysOf(context, trust, keyId);
  await jwtVerify(jwt, keys, {
    algorithms,
    issuer: trust.issuer,
    audience: trust.audience,
    requiredClaims: ["exp"],
    clockTolerance: limits.tokens.jwtSkewSeconds,
    currentDate: new Date(context.clock()),
  }).catch((error: unknown) => {
    throw unauthorized(`the JWT is not valid: ${error instanceof Error ? error.message : String(error)}`);
  });
}

/** Whether each claim that the trust names has an accepted value in the JWT. In an array, one element is enough. */
const fitsClaims = ({ claims: accepted }: Trust, claims: JWTPayload): boolean =>
  Object.entries(accepted).every(([claim, patterns]) =>
    [claims[claim]].flat().some((value) => {
      if (typeof value !== "string" && typeof value !== "number" && typeof value !== "boolean") return false;
      return patterns.some((pattern) => fitsPattern(pattern, String(value)));
    }),
  );

interface Accepted {
  readonly token: TokenRecord;
  /** The trust that the JWT was checked against. */
  readonly trust: Trust;
  readonly subject: string;
}

async function issue(context: RequestContext, { token, trust, subject }: Accepted, wanted: Wanted): Promise<Exchanged> {
  const { id, name, expires } = token;
  const created = context.clock();
  if (created >= (expires ?? Infinity)) throw unauthorized(`the trust ${name} has expired`);
  checkAddress(context, token);
  const { exchanges } = tokenMemoryOf(context);
  const waitMs = exchanges.waitMs(id, exchangeRate, context.now());
  if (waitMs > 0) throw tooOften(`too many JWTs were exchanged under the trust ${name}`, waitMs);
  exchanges.charge(id, exchangeRate, context.now());
  const secret = drawSecret(context.random, id, wanted.format);
  const ttlMs = wanted.ttl * 1000;
  const ends = Math.min(created + ttlMs, expires ?? Infinity);
  const record: SecretRecord = { id, exchanged: { created, ends, subject, trust: JSON.stringify(trust) } };
  const operation = {
    type: "put",
    key: systemKey("secret", await digestOf(secret)),
    value: jsonBytes(record),
    condition: { type: "absent" },
    lease: { id: drawLeaseId(systemContext(context)), ttlMs: ttlMs + limits.tokens.expiredSecretMs },
  } as const;
  const intent = { identity: freshIdentity(context.random), guard: null, operation };
  const { revision } = (await writeAs(systemContext(context), intent, "put")).outcome;
  const target = { target: id, targetName: name, targetSubject: subject };
  audit(context, { audit: "token", operation: "exchange", ...target, outcome: "applied" });
  return { token, secret, subject, created, ends, revision };
}
