/** A replica's database size against the namespace's quota. Replicas differ, so no command may read it (SPEC L3). */
import { limits } from "../../support/limits.ts";

export interface Usage {
  readonly usedBytes: number;
  readonly quotaBytes: number;
  /** The quota also bounds the decisions, which are counted apart (SPEC O10). */
  readonly boundsDecisions?: true;
}

export const usageStates = ["ok", "near", "exceeded"] as const;

export function stateOf({ usedBytes, quotaBytes }: Usage): (typeof usageStates)[number] {
  if (usedBytes >= quotaBytes) return "exceeded";
  return 100 * usedBytes >= limits.store.quotaWarningPercent * quotaBytes ? "near" : "ok";
}

/** Such as `1.5 GB`, for messages. */
export function sizeText(bytes: number): string {
  const [size, unit] = bytes >= 1e9 ? [bytes / 1e9, "GB"] : [bytes / 1e6, "MB"];
  return `${Number(size.toFixed(2))} ${unit}`;
}

export const usageText = ({ usedBytes, quotaBytes }: Usage): string =>
  `the namespace stores ${sizeText(usedBytes)}, and its quota is ${sizeText(quotaBytes)}`;
