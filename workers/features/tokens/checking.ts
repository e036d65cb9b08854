/**
 * Runs a check of an API token: reads the stored token, and updates the gateway's cached record of it. `lookup.ts` calls
 * this file when a check is due. `src/tokens/check-results.ts` computes each new record.
 *
 * The problem: a check needs a majority of regions, which may be slow or unreachable. Requests that only read or renew
 * should work even then. So a request waits only for a limited time, and ends in one of three cases:
 *
 * 1. The majority answers in time. The request uses that answer.
 * 2. It does not, but the cache or the nearest replica knows the secret. The request uses the newer of their records.
 *    Without a confirmation, that record permits only reads and renewals.
 * 3. Neither knows the secret. The request waits for the majority after all, and is refused if the check fails.
 *
 * This file never cancels a check, so a late answer still updates the cache. Upholds Z12, Z13, Z36 and Z38.
 */
import { afterAnswer, afterStart, afterTimeout, isConfirmedSince } from "../../../src/tokens/check-results.ts";
import type { CachedRecord, CheckKind, Occasion } from "../../../src/tokens/checks.ts";
import { formOf } from "../../../src/tokens/secrets.ts";
import type { Consistency } from "../../../src/replica/messages.ts";
import { limits } from "../../../src/support/limits.ts";
import { within, type RequestContext } from "../../context.ts";
import { SharedWork } from "../../http/permissions/shared-work.ts";
import { tokenMemoryOf } from "../../http/permissions/token-memory.ts";
import { Problem, problemOf } from "../../http/responses/problems.ts";
import { estimatedRoundTripMs } from "../../replica-client/regions.ts";
import { digestOf, readCredential, storeLastUse, type StoredSecret } from "./credentials.ts";
import { admitLogin, countFailedLogin } from "./failed-logins.ts";
import { emptyRevision, searchMissingSystem } from "./missing-system.ts";

/**
 * If a replica is silent for this long, the read of a token is also sent to the next replica (a hedged request). The
 * whole request waits for that read, and a second read is harmless. So this is only as long as a replica needs
 * to send a sign of life, plus the round trip to the nearest region (L38).
 */
export const firstCopyMsOf = (context: RequestContext): number =>
  limits.gateway.signGapMs + limits.log.silenceMarginMs + estimatedRoundTripMs(context);

/** The three ways to read a token. */
const consistencies = {
  /** A first check: a majority confirms the present state. */
  first: { type: "linearizable" },
  /** A routine check of a known token: a majority has confirmed the state very recently. */
  routine: { type: "local", maxAgeMs: limits.tokens.routineCheckAgeMs, needsBothClocks: true },
  /** The fallback without a majority: the state of the nearest replica, of any age. */
  nearest: { type: "local", maxAgeMs: null },
} as const satisfies Record<string, Consistency>;

/** Reads the token of one secret, in one of these ways. */
type ReadSecret = (how: keyof typeof consistencies) => Promise<StoredSecret>;

/**
 * Starts a check, and returns the best record that can be had in time.
 * @param waitMs how long to wait for the majority.
 */
export async function awaitCheck(
  context: RequestContext,
  secret: string,
  kind: CheckKind,
  waitMs: number,
  occasion: Occasion = "request",
): Promise<CachedRecord> {
  const tokens = tokenMemoryOf(context);
  const cached = tokens.get(secret);
  const sentAt = context.now();
  if (cached !== null) tokens.set(secret, afterStart(cached, sentAt));

  // A secret that is not known to be valid may be a guess, so an address with too many failures is refused here.
  const credential = cached?.credential ?? null;
  if (credential === null) admitLogin(context);

  const digest = credential?.digest ?? (await digestOf(secret));
  const tokenId = credential?.token.id ?? formOf(secret).id;
  const firstCopyMs = firstCopyMsOf(context);
  const readSecret: ReadSecret = async (how) =>
    readCredential(context, digest, tokenId, consistencies[how], firstCopyMs);

  // Case 1: the majority answers in time. A check that fails is treated like one that times out.
  const check = shareCheck(context, secret, async () => runCheck(context, secret, kind, readSecret));
  const answer = await within(context, waitMs, check).catch(() => null);
  if (answer !== null) return answer;

  // Case 2: fall back on the nearest replica or the cache. That replica may hang too, so a request that has a cached
  // record waits for it only briefly.
  const nearestUntil = context.now() + limits.tokens.tokenWaitMs;
  const nearestRead = readNearest(readSecret, check);
  const nearest = await (cached === null ? nearestRead : within(context, limits.tokens.tokenWaitMs, nearestRead));
  const fallbackNow = (): CachedRecord | null =>
    afterTimeout(tokens.get(secret), { sentAt, waitMs, nearest }, context.now());

  // That record could only renew. So if the replica has failed at once, a slow majority gets the rest of its time.
  if (occasion !== "renewal" && fallbackNow()?.outage?.isBlind === true && context.now() < nearestUntil)
    await within(context, nearestUntil - context.now(), check).catch(() => null);
  const fallback = fallbackNow();
  if (fallback !== null) {
    tokens.set(secret, fallback);
    return fallback;
  }

  // Case 3: there is nothing to fall back on. The secret may be wrong, or so new that the nearest replica lacks it, or
  // that replica has not answered. Only the majority can tell which.
  return check.catch(throwCannotCheck);
}

/**
 * Reads the token from the nearest replica, while the check that has timed out may still be running.
 *
 * - The replica answers first: the result is its read, or null if the read has failed.
 * - The check is answered first: the result is null at once. The check has put its answer into the cache, where the
 *   caller finds it. Waiting on would make the request pay twice for one slow replica.
 * - The check fails: that changes nothing, and the wait for the replica goes on.
 */
function readNearest(readSecret: ReadSecret, check: Promise<CachedRecord>): Promise<StoredSecret | null> {
  const replicaAnswer = readSecret("nearest").catch(() => null);

  const stopWaiting = (): null => null;
  const keepWaiting = async (): Promise<StoredSecret | null> => replicaAnswer;
  return Promise.race([replicaAnswer, check.then(stopWaiting).catch(keepWaiting)]);
}

/**
 * Many requests with one secret may need a check at the same time, and one read can serve them all. If another request
 * has started a check in the last second, this one waits up to a second for its answer. Otherwise it starts its own
 * check, which later requests can join.
 *
 * If no answer comes, the check may be lost, or wait in a long queue. So only the first of its waiting requests starts
 * another one, and the others wait for that one until its end (Z36).
 */
async function shareCheck(
  context: RequestContext,
  secret: string,
  startCheck: () => Promise<CachedRecord>,
): Promise<CachedRecord> {
  const { reads } = tokenMemoryOf(context);
  for (const waitMs of [limits.tokens.tokenReadSharedMs, limits.gateway.sharedResultWaitMs]) {
    const running = context.coalesces ? reads.get(secret) : null;
    if (running === null || context.now() >= running.sentAt + limits.tokens.tokenReadSharedMs) break;
    const answered = await running.work.join(context, waitMs);
    if (answered !== null) return answered;
  }

  const result = startCheck().finally(() => reads.delete(secret));
  reads.set(secret, { sentAt: context.now(), work: new SharedWork(context, result) });
  return result;
}

/** Reads the token, and stores the answer in the cache. */
async function runCheck(
  context: RequestContext,
  secret: string,
  kind: CheckKind,
  readSecret: ReadSecret,
): Promise<CachedRecord> {
  const sentAt = context.now();
  const read = await readSecret(kind);

  // An empty system namespace can mean that `SYNOD_REGIONS` is wrong, and that the tokens lie in other regions.
  if (read.revision === emptyRevision) await searchMissingSystem(context);

  const tokens = tokenMemoryOf(context);
  const before = tokens.get(secret);
  const record = afterAnswer(before, { kind, sentAt, read }, context.now());
  tokens.set(secret, record);

  // A routine check may return an older state than the cached one. Then only a first check can confirm the record (Z38).
  if (kind === "routine" && !isConfirmedSince(record, sentAt, context.now())) {
    return runCheck(context, secret, "first", readSecret);
  }

  if (read.credential === null) {
    // An honest client may keep sending an old or a wrong secret. So only a secret that was never issued, and that this
    // gateway sees for the first time, counts fully against the address's limit of guesses (Z13).
    const mayBeGuess = !read.wasIssued && before === null;
    countFailedLogin(context, mayBeGuess);
  } else {
    context.afterwards(storeLastUse(context, read.credential));
  }
  return record;
}

function throwCannotCheck(error: unknown): never {
  const detail = `the API token cannot be checked: ${problemOf(error).message}`;
  throw new Problem("no-quorum", detail, { outcome: "not-applied" });
}
