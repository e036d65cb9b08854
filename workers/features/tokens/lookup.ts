/**
 * Finds the principal (the API token and its rules) of a secret. A cached secret needs no await. Otherwise the token's
 * record is read from the system namespace, in one of three ways:
 * - `firstCheck` is a linearizable read.
 * - `routineCheck` repeats a check, and accepts a slightly old state. So many gateways share one barrier.
 * - `checkWithoutMajority` follows if either fails. It takes the last known record, which then permits only reads.
 *
 * Upholds Z11, Z12 and Z36-Z39.
 */
import { formOf } from "../../../src/tokens/secrets.ts";
import { endOf, type Credential, type SecretRecord, type TokenRecord } from "../../../src/tokens/token-record.ts";
import type { Consistency } from "../../../src/replica/messages.ts";
import { systemKey } from "../../../src/store/shared/key-space.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import { within, type RequestContext } from "../../context.ts";
import { EndedToken } from "../../http/permissions/auth.ts";
import { SharedWork } from "../../http/permissions/shared-work.ts";
import { checkAddress } from "../../http/permissions/token-limits.ts";
import {
  tokenMemoryOf,
  type KnownSecret,
  type SeenRecord,
  type TokenPrincipal,
} from "../../http/permissions/token-memory.ts";
import { hexDigest } from "../../http/identity.ts";
import { Problem, problemOf } from "../../http/responses/problems.ts";
import { changeRecords, putRecord, readRecords, unchanged } from "../../replica-client/system.ts";
import { admitLogin, countFailedLogin } from "./failed-logins.ts";
import { refuseMissingSystem, searchMissingSystem } from "./missing-system.ts";

/**
 * L38: the whole request waits for the lookup, and a copy of a read is harmless. So a replica gets only the time that
 * its first sign of life needs to reach a nearby gateway.
 */
export const firstCopyMs = limits.gateway.signGapMs + limits.log.silenceMarginMs;

/** The revision of a namespace in which nothing was written. */
const emptyRevision = 1;

export const digestOf = async (secret: string): Promise<string> => hexDigest(utf8(secret));

/** Why a token is checked: for a renewal, for any other new request, ahead of time, or for a request that goes on. */
type Occasion = "renewal" | "request" | "background" | "open-request";

/**
 * @param waitMs how long to wait for a majority before the last known record is used.
 * @throws {Problem} if the secret is not valid for this client, or if that cannot be determined.
 */
export function findPrincipal(
  context: RequestContext,
  secret: string,
  waitMs: number = limits.gateway.gatewayMs,
  occasion: "renewal" | "request" = "request",
): TokenPrincipal | Promise<TokenPrincipal> {
  const known = tokenMemoryOf(context).get(secret);
  const now = context.now();
  if (known === null || now >= known.goodUntil) {
    return lookUp(context, secret, known, waitMs, occasion).then((found) => requireValid(context, found));
  }
  if (now >= known.renewAt) {
    known.renewAt = Infinity;
    context.afterwards(lookUp(context, secret, known, limits.tokens.tokenWaitMs, "background").catch(() => undefined));
  }
  return requireValid(context, known);
}

function requireValid(context: RequestContext, { principal, revision }: KnownSecret): TokenPrincipal {
  if (principal === null) {
    if (revision === emptyRevision) refuseMissingSystem(context);
    throw new EndedToken("the token is wrong, or was revoked");
  }
  if (context.clock() >= principal.ends) {
    throw new EndedToken(`the token ${principal.name} expired at ${new Date(principal.ends).toISOString()}`);
  }
  checkAddress(context, principal.credential.token);
  return principal;
}

export interface Found extends SeenRecord {
  /** True if the secret has a record, even if its token is gone or no longer accepts it. */
  readonly wasIssued: boolean;
}

/** @param id the token's id, if it is known. That saves a read. */
export async function readCredential(
  context: RequestContext,
  digest: string,
  id: string | undefined,
  consistency?: Consistency,
): Promise<Found> {
  const secretKey = systemKey("secret", digest);
  if (id === undefined) {
    const { records, revision } = await readRecords<[SecretRecord]>(context, [secretKey], consistency);
    const [found] = records;
    return found === null
      ? { credential: null, revision, wasIssued: false }
      : readCredential(context, digest, found.value.id, consistency);
  }
  const keys = [secretKey, systemKey("token", id)] as const;
  const { records, revision } = await readRecords<[SecretRecord, TokenRecord]>(context, keys, consistency);
  const [secret, token] = records;
  if (secret === null || token === null) return { credential: null, revision, wasIssued: secret !== null };
  const credential = {
    digest,
    secret: secret.value,
    secretRevision: secret.modRevision,
    token: token.value,
    tokenRevision: token.modRevision,
  };
  return { credential: endOf(credential) === 0 ? null : credential, revision, wasIssued: true };
}

/** Reads the record of one secret. */
type ReadAt = (consistency: Consistency) => Promise<Found>;

async function lookUp(
  context: RequestContext,
  secret: string,
  known: KnownSecret | null,
  waitMs: number,
  occasion: Occasion,
): Promise<KnownSecret> {
  const before = known?.principal?.credential;
  if (before === undefined) admitLogin(context);
  const digest = before?.digest ?? (await digestOf(secret));
  const readAt: ReadAt = async (consistency) =>
    readCredential({ ...context, firstCopyMs }, digest, before?.token.id ?? formOf(secret).id, consistency);

  const check = async (): Promise<Found> =>
    isRoutine(known, occasion) ? routineCheck(context, secret, readAt) : firstCheck(readAt);
  const confirming = shareRead(context, secret, async () => confirm(context, secret, check));
  const confirmed = await within(context, waitMs, confirming).catch(() => null);
  if (confirmed !== null) return confirmed;

  return (await checkWithoutMajority(context, secret, readAt, occasion)) ?? (await confirming.catch(throwCannotCheck));
}

/**
 * Z36: an ordinary request never gets the faster check. The proposals of a crowd would then reach the acceptors
 * together with its waking calls (L37), and overload them.
 */
function isRoutine(known: KnownSecret | null, occasion: Occasion): boolean {
  const principal = known?.principal ?? null;
  return occasion !== "request" && principal !== null && principal.unconfirmed !== true;
}

const firstCheck = async (readAt: ReadAt): Promise<Found> => readAt({ type: "linearizable" });

/** Z38: an old state can only let a token go on. In any other case, a first check decides. */
async function routineCheck(context: RequestContext, secret: string, readAt: ReadAt): Promise<Found> {
  const recent = await readAt({ type: "local", maxAgeMs: limits.tokens.routineCheckAgeMs, needsBothClocks: true });

  // A token that would end while this record is in use may just have been extended.
  const goesOn = recent.credential !== null && endOf(recent.credential) > context.clock() + limits.tokens.tokenRecordMs;
  // A lower revision comes from a replica that is behind, or from a restore. Another check may have ended meanwhile.
  const known = tokenMemoryOf(context).get(secret);
  if (known === null || recent.revision < (known.reported ?? known).revision) return firstCheck(readAt);
  if (goesOn) return recent;

  // Z39: the first check may find no majority in time, and the nearest replica may lack this state.
  known.reported = newer(known.reported, recent);
  return firstCheck(readAt);
}

function newer(first: SeenRecord | null, second: SeenRecord | null): SeenRecord | null {
  return first === null || (second !== null && second.revision > first.revision) ? second : first;
}

/** Takes the newest record that this gateway has seen, or the nearest replica's. @returns null if there is none. */
async function checkWithoutMajority(
  context: RequestContext,
  secret: string,
  readAt: ReadAt,
  occasion: Occasion,
): Promise<KnownSecret | null> {
  const local = await readAt({ type: "local", maxAgeMs: null }).catch(() => null);
  const tokens = tokenMemoryOf(context);
  const [known, now] = [tokens.get(secret), context.now()];
  const reported = newer(known?.reported ?? null, local);

  // Z12: the majority may only be slow. So a check that no request waits for does not make a token read-only.
  const isUnawaited = occasion === "background" && isRoutine(known, occasion);
  // Z39: a change counts at once, because the next check of an open request could end after the promised 10 s.
  if (known !== null && (isUnawaited || isConfirmed(known, now)) && !showsChange(reported, known)) return known;

  const remembered = known && { credential: known.principal?.credential ?? null, revision: known.revision };
  const newest = newer(remembered, reported);
  // A replica that is behind may lack a new token, so its "not found" does not prove that the secret is wrong.
  if (newest === null || (known === null && newest.credential === null)) return null;

  const goodUntil = now + limits.tokens.unconfirmedGoodMs;
  const { credential, revision } = newest;
  const unconfirmed: KnownSecret = {
    principal: credential && { ...principalFor(context, secret, credential, goodUntil), unconfirmed: true },
    revision,
    confirmedAt: known?.confirmedAt ?? -Infinity,
    goodUntil,
    renewAt: now + limits.tokens.unconfirmedRenewMs,
    reported: null,
  };
  tokens.set(secret, unconfirmed);
  return unconfirmed;
}

const isConfirmed = ({ principal, confirmedAt }: KnownSecret, now: number): boolean =>
  principal?.unconfirmed !== true && now < confirmedAt + limits.tokens.tokenRecordMs;

/** True if the token was changed or revoked after the gateway's record. */
function showsChange(found: SeenRecord | null, known: KnownSecret): boolean {
  if (found === null || found.revision <= known.revision) return false;
  return found.credential?.tokenRevision !== known.principal?.credential.tokenRevision;
}

async function shareRead(
  context: RequestContext,
  secret: string,
  read: () => Promise<KnownSecret>,
): Promise<KnownSecret> {
  const { reads } = tokenMemoryOf(context);
  const running = context.coalesces ? reads.get(secret) : null;
  if (running !== null && context.now() < running.sentAt + limits.tokens.tokenReadSharedMs) {
    const answered = await running.work.join(context, limits.tokens.tokenReadSharedMs);
    if (answered !== null) return answered;
  }
  const result = read().finally(() => reads.delete(secret));
  reads.set(secret, { sentAt: context.now(), work: new SharedWork(context, result) });
  return result;
}

function throwCannotCheck(error: unknown): never {
  const detail = `the API token cannot be checked: ${problemOf(error).message}`;
  throw new Problem("no-quorum", detail, { outcome: "not-applied" });
}

/** Runs a first or routine check, and remembers its result. */
async function confirm(context: RequestContext, secret: string, check: () => Promise<Found>): Promise<KnownSecret> {
  // The token may be revoked right after the read, so the cache's lifetime counts from before the read. The state's
  // reported age does not count, or all gateways that have shared a barrier would return at the same moment.
  const confirmedAt = context.now();
  const tokens = tokenMemoryOf(context);
  const reportedBefore = tokens.get(secret)?.reported;
  const { credential, revision, wasIssued } = await check();
  if (revision === emptyRevision) await searchMissingSystem(context);
  const other = tokens.get(secret);
  if (other !== null && other.confirmedAt > confirmedAt) return other;

  // Z39: this check replaces what was reported before it began, but not a later state that was reported meanwhile.
  const reportedSince = other === null || other.reported === reportedBefore ? null : other.reported;
  const reported = reportedSince !== null && reportedSince.revision > revision ? reportedSince : null;

  const goodUntil = confirmedAt + limits.tokens.tokenRecordMs;
  const renewAt = credential === null ? Infinity : confirmedAt + limits.tokens.tokenRenewMs;
  const recheckAt = confirmedAt + limits.tokens.tokenRecheckMs;
  const principal = credential && {
    ...principalFor(context, secret, credential, recheckAt),
    confirmedUntil: goodUntil,
  };
  const known = { principal, revision, confirmedAt, goodUntil, renewAt, reported };
  tokens.set(secret, known);

  // A secret that was once valid, or that was already tried, is not counted as a guess.
  if (credential === null) countFailedLogin(context, !wasIssued && other === null);
  else context.afterwards(noteUse(context, credential));
  return known;
}

/** Builds `principal.current`, which checks the token again. It outlives the request, so it captures no context. */
const currentOf =
  (secret: string) =>
  async (context: RequestContext, waitMs?: number): Promise<TokenPrincipal> => {
    const known = tokenMemoryOf(context).get(secret);
    const isFresh = known !== null && context.now() < (known.principal?.recheckAt ?? known.goodUntil);
    // With `waitMs`, a write waits for the confirmation of its token.
    const occasion = waitMs === undefined ? "open-request" : "request";
    const found =
      isFresh && waitMs === undefined
        ? known
        : await lookUp(context, secret, known, waitMs ?? limits.tokens.tokenWaitMs, occasion);
    const principal = requireValid(context, found);
    const now = context.now();
    // If no majority has answered but the cached record is still valid, check again a little later.
    return principal.recheckAt > now ? principal : { ...principal, recheckAt: now + limits.tokens.unconfirmedRenewMs };
  };

function principalFor(context: RequestContext, secret: string, credential: Credential, until: number): TokenPrincipal {
  const { id, name, number } = credential.token;
  const before = tokenMemoryOf(context).get(secret)?.principal;
  // Reuse the `rules` array of an unchanged token, because the lookup table for rules is cached by array identity.
  const { rules } = before?.credential.tokenRevision === credential.tokenRevision ? before : credential.token;
  const subject = credential.secret.exchanged && { subject: credential.secret.exchanged.subject };
  const ends = endOf(credential);
  const recheckAt = Math.min(until, context.now() + (ends - context.clock()));
  return { id, name, ...subject, number, root: false, rules, credential, ends, recheckAt, current: currentOf(secret) };
}

/** Writes `lastUsed`. The comparison keeps it from restoring a secret that was deleted meanwhile. Never rejects. */
async function noteUse(context: RequestContext, credential: Credential): Promise<void> {
  const { digest, secret, secretRevision } = credential;
  const lastUsed = context.clock();
  const isNoted = lastUsed < (secret.lastUsed ?? -Infinity) + limits.tokens.lastUsedMs;
  if (isNoted || secret.exchanged !== undefined || lastUsed >= endOf(credential)) return;
  const key = systemKey("secret", digest);
  await changeRecords(context, [unchanged(key, secretRevision)], [putRecord(key, { ...secret, lastUsed })]).catch(
    () => null,
  );
}
