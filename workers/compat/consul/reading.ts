/**
 * Reads of Consul's API: consistency modes, the `X-Consul-*` headers, and blocking queries. If nothing is newer than
 * the client's index, a blocking query waits at a replica for a change in its own key ranges, and then reads again.
 * Changes in other ranges do not end it.
 */
import type { Revision } from "../../../src/support/brand.ts";
import { integerBetween } from "../../../src/support/random.ts";
import type { Consistency } from "../../../src/replica/messages.ts";
import type { KeyRange } from "../../../src/store/shared/transaction.ts";
import { durationOf, millisecondsOf } from "./durations.ts";
import { ConsulError } from "./errors.ts";
import { LookupReads } from "./services/lookup-reads.ts";
import type { ReadResult } from "./read-result.ts";
import { filterHeaders, type Call } from "./call.ts";
import { rulesOf } from "../../http/permissions/supervision.ts";
import { changesIn, readUntil } from "../../replica-client/watching/read-until.ts";
import { isSpent } from "../../context.ts";
import { largeResponsesOf } from "../../http/responses/large-responses.ts";

export type Ask = (consistency: Consistency) => Promise<ReadResult>;

/**
 * Answers a read that may block (`?index=`).
 * @param ranges the key ranges whose changes end the wait, unless the result names others. `index` must cover them.
 * @throws {ConsulError} for invalid parameters, before anything is read.
 */
export async function answerBlocking(call: Call, ranges: readonly KeyRange[], ask: Ask): Promise<Response> {
  const { first, later } = consistencyIn(call);
  const wait = waitIn(call);
  const { context, signal } = call;
  const until = context.now() + wait.ms;
  const largeResponses = largeResponsesOf(context);
  let rules = rulesOf(context);
  let found = await ask(first);
  while (wait.index > 0 && indexOf(found) <= wait.index && !signal.aborted && context.now() < until) {
    // L17: a large result does not stay in memory during the wait. It is read again afterwards, also without a change.
    const isDropped = largeResponses.has(context);
    if (isDropped) found = withoutContent(found);
    largeResponses.release(context);
    const change = await readUntil(context, changesIn(found.ranges ?? ranges), found.revision, {
      until,
      signal,
      rules,
    });
    const [before, hasOtherRules] = [found, rulesOf(context) !== rules];
    if (!change.isChanged && !hasOtherRules && (!isDropped || signal.aborted)) break;
    rules = rulesOf(context);
    found = await ask(later(change.isChanged ? change.revision : found.revision));
    if (hasOtherRules && JSON.stringify(found.body) !== JSON.stringify(before.body)) {
      return answerRead(call, { ...found, index: indexBeside(wait.index, found) }, first);
    }
    // Ends the wait near the platform's limit of subrequests. This is checked only after a wait, because otherwise a
    // query whose first read uses up its subrequests would never block.
    if (isSpent(context)) break;
  }
  return answerRead(call, found, first);
}

const withoutContent = ({ body: _body, raw: _raw, ...basis }: ReadResult): ReadResult => ({ ...basis, status: 503 });

/**
 * An index for a response that changed only because the token's permissions did. It differs from `known`, because
 * clients ignore a response with that index. It is at most the store's revision: a higher one would hide the next
 * change.
 */
const indexBeside = (known: number, { revision: at }: ReadResult): number => (at === known ? at - 1 : at);

/** Answers a blocking query about services, nodes or checks. `ask` returns the body. */
export async function answerLookup(call: Call, ask: (reads: LookupReads) => Promise<unknown>): Promise<Response> {
  return answerBlocking(call, [], async (consistency) => {
    const reads = new LookupReads(call.context, consistency);
    const body = await ask(reads);
    return { ...reads.basis, body, isFiltered: reads.isFiltered };
  });
}

/** At least 1. With an index of 0, a client's next query would not block, so it would poll without pause. */
const indexOf = ({ index }: ReadResult): number => Math.max(1, index);

export function answerRead(call: Call, found: ReadResult, consistency: Consistency): Response {
  const headers = { ...readHeaders(found, consistency), ...found.raw?.headers };
  const status = found.status ?? 200;
  if (found.raw !== undefined) return new Response(found.raw.bytes, { status, headers });
  return found.body === undefined ? call.empty({ status, headers }) : call.json(found.body, { status, headers });
}

function readHeaders(found: ReadResult, consistency: Consistency): Readonly<Record<string, string>> {
  const stale = consistency.type === "local";
  const age = Number(found.headers["synod-age"] ?? "unknown");
  const knownAge = Number.isFinite(age);
  return {
    "cache-control": "no-store",
    vary: "Accept-Encoding",
    "x-consul-index": String(indexOf(found)),
    "x-consul-knownleader": String(!stale || knownAge),
    "x-consul-lastcontact": stale && knownAge ? String(Math.round(age)) : "0",
    "x-consul-query-backend": "blocking-query",
    "x-consul-effective-consistency": stale ? "stale" : "consistent",
    "x-consul-default-acl-policy": "allow",
    ...filterHeaders(found.isFiltered === true),
    ...(found.headers["synod-region"] === undefined ? {} : { "synod-region": found.headers["synod-region"] }),
  };
}

// --- what the client asked for ---

interface Modes {
  readonly first: Consistency;
  /** The consistency of a read after a wait: at least as new as the change that ended the wait. */
  readonly later: (changed: Revision) => Consistency;
}

/** The default mode is linearizable, like `consistent`, because Synod's leader has no lease for its reads. */
export function consistencyIn(call: Call): Modes {
  const stale = call.has("stale");
  const requested = call.parameter("max_stale");
  const bound = requested === null || requested === "" ? null : durationOf(requested);
  if (requested !== null && requested !== "" && (bound === null || bound < 0n)) {
    throw new ConsulError(400, `Invalid max_stale value ${JSON.stringify(requested.slice(0, 80))}`);
  }
  if ((stale || bound !== null) && call.has("consistent")) {
    throw new ConsulError(400, "Cannot specify ?stale with ?consistent, conflicting semantics.");
  }
  if (!stale && bound === null) {
    return { first: { type: "linearizable" }, later: () => ({ type: "linearizable" }) };
  }
  const maxAgeMs = bound === null ? null : Math.min(millisecondsOf(bound), Number.MAX_SAFE_INTEGER);
  return {
    first: { type: "local", maxAgeMs },
    later: (changed) => ({ type: "session", atLeast: changed }),
  };
}

const defaultWaitMs = 300_000;
const longestWaitMs = 600_000;

interface Wait {
  /** The index that the client already knows. 0: do not wait. */
  readonly index: number;
  readonly ms: number;
}

/** As in Consul, a wait lasts 5 minutes by default and at most 10. Up to 1/16 is added at random to spread clients. */
export function waitIn(call: Call): Wait {
  const text = call.parameter("index") ?? "";
  const index = text === "" ? 0 : Number(text);
  if (text !== "" && !/^[0-9]{1,20}$/.test(text)) throw new ConsulError(400, "Invalid index");
  const requested = call.parameter("wait") ?? "";
  const wait = requested === "" ? 0n : durationOf(requested);
  if (wait === null) throw new ConsulError(400, "Invalid wait time");
  const ms = wait <= 0n ? defaultWaitMs : Math.min(millisecondsOf(wait), longestWaitMs);
  return { index, ms: ms + integerBetween(call.context.random, 0, Math.floor(ms / 16)) };
}
