/**
 * Judges the refusals with `founding-incomplete`. A region that has lost its storage and reaches no other one cannot tell the
 * namespace from a new one, so it refuses writes with this code. At any other time the code means that a replica or a gateway
 * has forgotten the namespace.
 */
import type { Period } from "../faults/ledger.ts";
import type { Refusal } from "../recording.ts";

/** @param emptied from each loss of a region's storage until its acceptor was replaced. */
export function unexplainedRefusals(refusals: readonly Refusal[], emptied: readonly Period[]): readonly string[] {
  return refusals
    .filter(({ calledAt, returnedAt }) => !emptied.some(({ from, to }) => from <= returnedAt && calledAt <= to))
    .map(({ region, what }) => `${region} refused ${what} with founding-incomplete, although no region was empty`);
}
