/** What the failed attempts of one call say about the instance for its next attempt (SPEC S18, S37). Pure. */
import type { InstanceJson } from "../json-types.ts";
import type { Test } from "./balancing.ts";

/** The pairs of the option `prefer`, the most important first. */
export type Preferred = readonly (readonly [name: string, value: string])[];

export interface FailedAttempt {
  readonly instance: InstanceJson;
  readonly isLate: boolean;
  readonly mayHaveArrived: boolean;
  /** True if the instance had failed before this call. */
  readonly isTrial?: boolean;
}

/** What a call asks of an instance. A test of `anywhere` or `inRegion` counts only if some instance passes it. */
export interface Wishes {
  readonly isAllowed: Test;
  /** Tests for which the call would go to a farther region. */
  readonly anywhere: readonly Test[];
  /** Tests within the chosen region. They count more than the option `prefer`. */
  readonly inRegion: readonly Test[];
}

/** A refused connection costs little, so a call keeps its preference for this many. A large zone may have many more. */
const mostPreferredRefusals = 8;

/**
 * The most instances that may receive one request. A request that crashes its instance must not reach them all. With a
 * preference, a call needs two preferred instances, another one of their region, and one of another region.
 */
export const mostArrivalsWith = (preferred: Preferred): number => (preferred.length === 0 ? 3 : 4);

export const arrivalsOf = (failed: readonly FailedAttempt[]): number =>
  failed.filter(({ mayHaveArrived }) => mayHaveArrived).length;

export function wishesAfter(failed: readonly FailedAttempt[], preferred: Preferred): Wishes {
  if (failed.length === 0) return { isAllowed: () => true, anywhere: [], inRegion: [] };

  const isAllowed: Test = ({ address, port }) =>
    !failed.some(({ instance }) => instance.port === port && instance.address === address);
  // A whole region may be down. So the call leaves a region after one timeout, or after two other failures.
  const isInLiveRegion: Test = ({ region }) => {
    const there = failed.filter(({ instance }) => instance.region === region);
    return there.length < 2 && !there.some(({ isLate }) => isLate);
  };
  const [first] = preferred;
  if (first === undefined) return { isAllowed, anywhere: [isInLiveRegion], inRegion: [] };

  // A whole zone or version may be down too, and the library does not know which name is which. So it suspects the values
  // that all new failures have in common. After version 2 has failed in zone a, the call tries version 2 in zone b. If
  // that fails too, it tries another version.
  const news = failed.filter(({ isTrial }) => isTrial !== true);
  const names = preferred.map(([name]) => name);
  const common = names.filter((name) => new Set(news.map(({ instance }) => instance.meta[name])).size <= 1);
  const suspected = common.length > 0 ? common : names;
  const isAlike: Test = ({ meta }) =>
    news.some(({ instance }) => suspected.every((name) => instance.meta[name] === meta[name]));
  const hasManyRefusals = news.length >= mostPreferredRefusals;
  const leavesAlike = arrivalsOf(news) > 0 || hasManyRefusals;
  const isPromising: Test = (instance) => !leavesAlike || !isAlike(instance);

  // One crashed instance must not cost a user the version.
  const keepsFirst = arrivalsOf(news) < 2 && !hasManyRefusals;
  const isKept: Test = ({ meta }) => keepsFirst && meta[first[0]] === first[1];

  // Failures with a common value are no sign that their region is down. But the last attempt must allow for that too.
  const staysInRegion = common.length > 0 && arrivalsOf(failed) < mostArrivalsWith(preferred) - 1;
  const isNearEnough: Test = (instance) =>
    isInLiveRegion(instance) || (staysInRegion && (isKept(instance) || isPromising(instance)));
  return { isAllowed, anywhere: [isNearEnough], inRegion: [isKept, isPromising] };
}
