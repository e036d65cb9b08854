/** Checks that a running gateway answers before the client's timeout, at least with 503. */
import { defaultTimeoutMs } from "../clients/http.ts";
import type { ClusterState } from "../faults/ledger.ts";
import type { Recording } from "../recording.ts";
import { finding, type Finding } from "./finding.ts";

export function judgeSilences({ silences }: Recording, entries: readonly ClusterState[], requests: number): Finding {
  const complaints = silences
    .filter(({ calledAt, returnedAt }) => returnedAt - calledAt >= defaultTimeoutMs)
    .filter(({ region, calledAt, returnedAt }) => !wasAway(region, calledAt, returnedAt))
    .map(({ region, what, calledAt }) => `${region} said nothing to ${what}, sent at ${calledAt.toFixed(1)}`);
  return finding(`a region that is up answers within ${defaultTimeoutMs / 1_000} s`, requests, complaints);

  function wasAway(region: string, from: number, to: number): boolean {
    return entries.some(({ since, away }, index) => {
      const until = entries[index + 1]?.since ?? Infinity;
      return away.has(region) && since < to && until > from;
    });
  }
}
