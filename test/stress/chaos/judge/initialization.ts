/**
 * Judges the refusals with `founding-incomplete`. Regions that have lost their storage can make the
 * namespace look new to a caller that reaches no other one (F19). At any other time the code means that a replica or a gateway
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
