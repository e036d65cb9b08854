/**
 * What the weights of a service's instance mean (SPEC S38). Lookups, the library, DNS, Consul's API and the console share
 * this file, so that an instance has the same share of calls in each of them.
 */

interface Weights {
  readonly passing: number;
  readonly warning: number;
}

interface Weighted {
  readonly status: "passing" | "warning" | "critical";
  readonly weights: Weights;
}

/** An operator who makes a standby sets only the weight for `passing`. So that weight alone decides. */
export const isStandby = ({ weights }: Pick<Weighted, "weights">): boolean => weights.passing === 0;

/** The instance's share of calls now. With 0, it gets calls only if no other instance remains. */
export function weightInUse(instance: Weighted): number {
  const { status, weights } = instance;
  if (status === "critical" || isStandby(instance)) return 0;
  return status === "warning" ? weights.warning : weights.passing;
}
