/** Tests how CI chooses its share of the upgrades. */
import { expect, it } from "vitest";
import { released } from "../../released/versions.ts";
import { scenarios } from "../../upgrade/scenarios.ts";
import { shareOf } from "../../upgrade/share.ts";

const shares = Array.from({ length: 40 }, (_, commit) => shareOf(scenarios, String(commit)));

it("each share begins at every release, and has all scenarios of the latest one", () => {
  const ofLatest = scenarios.filter(({ from }) => from === released.at(-1));
  for (const share of shares) {
    expect(new Set(share.map(({ from }) => from))).toEqual(new Set(released));
    expect(share).toEqual(expect.arrayContaining(ofLatest));
    expect(share.length).toBeLessThan(scenarios.length);
  }
});

it("in time the shares cover all scenarios", () => {
  expect(new Set(shares.flat())).toEqual(new Set(scenarios));
});
