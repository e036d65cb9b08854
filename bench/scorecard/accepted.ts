/** The losses against the last release that were accepted in return for a gain. A new release empties this list. */
import type { Trade } from "./comparison.ts";

const slowCommits = {
  release: "0.11.0",
  scenario: "slow platform, commits of 1 s",
  reason: "Puts and renewals succeed now. In the release, all puts failed, and every holder lost.",
};

const slowSystem = {
  release: "0.11.0",
  scenario: "slow platform, the acceptors of _system are 3 s late",
  reason: "Renewals go on now. The release refused them, and every holder lost.",
};

export const acceptedTrades: readonly Trade[] = [
  { ...slowCommits, figure: "calls", atMost: 2_800 },
  { ...slowCommits, figure: "rows", atMost: 2_500 },
  { ...slowSystem, figure: "calls", atMost: 1_750 },
  { ...slowSystem, figure: "rows", atMost: 1_500 },
];
