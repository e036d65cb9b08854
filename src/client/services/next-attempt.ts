/** What the failed attempts of one call say about the instance for its next attempt (SPEC S18, S37). Pure. */
import type { InstanceJson } from "../json-types.ts";
import type { Test } from "./balancing.ts";

export interface FailedAttempt {
  readonly instance: InstanceJson;
  readonly isLate: boolean;
  readonly mayHaveArrived: boolean;
}

/** What a call asks of an instance. A test of `anywhere` or `inRegion` counts only if some instance passes it. */
export interface Wishes {
  readonly isAllowed: Test;
  /** Tests for which the call would go to a farther region. */
  readonly anywhere: readonly Test[];
  /** Tests within the chosen region. They count more than the option `prefer`. */
  readonly inRegion: readonly Test[];
}

/** The most instances that may receive one request. A request that crashes its instance must not reach them all. */
export const mostArrivals = 3;
/** A refused connection costs little, so a call keeps its preference for this many. A large zone may have many more. */
const mostPreferredRefusals = 8;

export const arrivalsOf = (failed: readonly FailedAttempt[]): number =>
  failed.filter(({ mayHaveArrived }) => mayHaveArrived).length;

/** @param names the names in the option `prefer`, such as `version` and `zone`. */
export function wishesAfter(failed: readonly FailedAttempt[], names: readonly string[]): Wishes {
  if (failed.length === 0) return { isAllowed: () => true, anywhere: [], inRegion: [] };

  const isAllowed: Test = ({ address, port }) =>
    !failed.some(({ instance }) => instance.port === port && instance.address === address);
  // A whole region may be down. So the call leaves a region after one timeout, or after two other failures.
  const isInLiveRegion: Test = ({ region }) => {
    const there = failed.filter(({ instance }) => instance.region === region);
    return there.length < 2 && !there.some(({ isLate }) => isLate);
  };
  if (names.length === 0) return { isAllowed, anywhere: [isInLiveRegion], inRegion: [] };

  // A whole zone or version may be down too, and the library does not know which name is which. So it suspects the values
  // that all failed instances have in common. After version 2 has failed in zone a, the call tries version 2 in zone b.
  // If that fails too, it tries another version.
  const common = names.filter((name) => new Set(failed.map(({ instance }) => instance.meta[name])).size === 1);
  const suspected = common.length > 0 ? common : names;
  const isAlike: Test = ({ meta }) =>
    failed.some(({ instance }) => suspected.every((name) => instance.meta[name] === meta[name]));
  const arrivals = arrivalsOf(failed);
  const leavesAlike = arrivals > 0 || failed.length >= mostPreferredRefusals;
  const isPromising: Test = (instance) => !leavesAlike || !isAlike(instance);

  // Failures with a common value are no sign that their region is down. But the last attempt must allow for that too.
  const staysInRegion = common.length > 0 && arrivals < mostArrivals - 1;
  const isNearEnough: Test = (instance) => isInLiveRegion(instance) || (staysInRegion && isPromising(instance));
  return { isAllowed, anywhere: [isNearEnough], inRegion: [isPromising] };
}
