/**
 * Reads several ranges at one revision: with one request if the result fits, otherwise page by page. Also returns when
 * ranges last changed.
 *
 * Once old deletions have left the history, that revision may belong to the deletion of another key. It is never below
 * the revision of the range's own last deletion.
 */
import type { Revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Consistency } from "../../../../src/replica/messages.ts";
import type { Entry } from "../../../../src/store/shared/entry.ts";
import type { KeyRange, RangeQuery } from "../../../../src/store/shared/transaction.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { read, type Read } from "../../../replica-client/reads.ts";
import { readWhole, sizeOf } from "../../../replica-client/whole-ranges.ts";
import type { RequestContext } from "../../../context.ts";
import { ConsulError } from "../errors.ts";
import { largeResponsesOf } from "../../../http/responses/large-responses.ts";

export interface Snapshot {
  /** The entries of each range, in the order of keys. */
  readonly ranges: readonly (readonly Entry[])[];
  readonly revision: Revision;
  readonly headers: Read<"range">["headers"];
}

/** @throws {ConsulError} when the result is too large for one answer. */
export async function snapshotOf(
  context: RequestContext,
  consistency: Consistency,
  queries: readonly RangeQuery[],
): Promise<Snapshot> {
  try {
    const snapshot = await atOnce(context, consistency, queries);
    if (snapshot !== null) return snapshot;
  } catch (error) {
    if (!(error instanceof Problem) || !["result-too-large", "too-many-keys"].includes(error.code)) throw error;
  }
  return pageByPage(context, consistency, queries);
}

/** Reads all ranges with one request. @returns null if the result is large, and the gateway lacks the memory for it. */
async function atOnce(
  context: RequestContext,
  consistency: Consistency,
  queries: readonly RangeQuery[],
): Promise<Snapshot | null> {
  const success = queries.map((query) => ({ type: "range", query }) as const);
  const requested = { type: "transaction", transaction: { compares: [], success, failure: [] } } as const;
  const { result, revision, headers } = await read(context, consistency, requested, "transaction");
  const ranges = result.responses.map((response) => (response.type === "range" ? response.entries : []));
  const bytes = sizeOf(ranges.flat());
  const mustWait = largeResponsesOf(context).count(context, bytes);
  return mustWait && bytes > 2 * limits.requests.pageBytes ? null : { ranges, revision, headers };
}

async function pageByPage(
  context: RequestContext,
  consistency: Consistency,
  queries: readonly RangeQuery[],
): Promise<Snapshot> {
  const atMost = { bytes: limits.compat.consulAnswerBytes, tooLarge };
  const { ranges, ...read } = await readWhole(context, consistency, queries, atMost);
  return { ...read, ranges: ranges.map(({ entries }) => entries) };
}

export const tooLarge = (): ConsulError =>
  new ConsulError(413, `the answer is too large: at most ${limits.compat.consulAnswerBytes} bytes of keys and values`);

/**
 * The revision at which each range last changed, deletions included, or 0 if unknown. A change after `asOf` counts as
 * `asOf`: a blocking query that waits with that index still sees the change.
 */
export async function lastChanges(
  context: RequestContext,
  ranges: readonly KeyRange[],
  asOf: Revision,
): Promise<readonly number[]> {
  const revisions: number[] = [];
  for (let at = 0; at < ranges.length; at += limits.requests.pageKeys) {
    const requested = { type: "last-changes", ranges: ranges.slice(at, at + limits.requests.pageKeys) } as const;
    const { result } = await read(context, { type: "session", atLeast: asOf }, requested, "last-changes");
    revisions.push(...result.revisions.map((one) => Math.min(one, asOf)));
  }
  return revisions;
}
