/** How `/status` evaluates the regions' clocks. */
import { describe, expect, it } from "vitest";
import { messagesOf } from "../../../../../src/support/text/warnings.ts";
import { leadsOf, setBackWarnings } from "../../../../../workers/features/status/routes/clocks.ts";

const clock = (region: string, offsetMs: number, delayMs = 10) => ({ region, reachable: true, offsetMs, delayMs });
const silent = { region: "oc", reachable: false };

describe("the clocks of regions and gateway", () => {
  it("are compared with the median, and cause a warning above 500 ms", () => {
    const { gateway, clocks, warnings } = leadsOf([clock("wnam", 0), clock("enam", 60_000), clock("weur", 60_100)]);
    expect(gateway).toEqual({ clockLeadMs: -60_000 });
    expect(clocks).toMatchObject([{ leadMs: -60_000 }, { leadMs: 0 }, { leadMs: 100 }]);
    expect(warnings).toMatchObject([{ kind: "wrong-clock", region: "wnam" }, { region: null }]);
    expect(messagesOf(warnings)).toEqual([
      "the clock in wnam is 60.0 s behind the median of the regions",
      "this gateway's clock is 60.0 s behind the median of the regions",
    ]);
  });

  it("cause no warning for a difference that network delay can explain", () => {
    expect(leadsOf([clock("wnam", 0), clock("enam", 0), clock("weur", 900, 1_000)]).warnings).toEqual([]);
    expect(leadsOf([clock("wnam", 0), clock("enam", 0), clock("weur", 900)]).warnings).toHaveLength(1);
  });

  it("are not evaluated without a majority", () => {
    const clocks = [clock("wnam", 5_000), silent, silent];
    expect(leadsOf(clocks)).toEqual({ gateway: null, clocks, warnings: [] });
  });
});

it.each([
  { behind: [60_000, 60_000, 60_000], wait: "50 s" },
  { behind: [60_000, 60_000, 0], wait: "50 s" },
  { behind: [10_001, 10_001, 10_001], wait: "1 s" },
  { behind: [10_000, 10_000, 10_000], wait: null },
  { behind: [60_000, 0, 0], wait: null },
  { behind: [60_000, null, null], wait: null },
])("[T8] clocks that are $behind ms behind the last write give the wait $wait", ({ behind, wait }) => {
  const logTime = 1_800_000_000_000;
  // The gateway's own clock is wrong by a day, which must not matter.
  const dayMs = 86_400_000;
  const clocks = behind.map((ms, at) => ({
    region: `r${at}`,
    reachable: ms !== null,
    ...(ms !== null && { offsetMs: dayMs - ms }),
  }));
  const warnings = messagesOf(
    setBackWarnings([{ logTime: 0 }, null, { logTime }], leadsOf(clocks).gateway, logTime - dayMs),
  );
  expect(warnings).toEqual(wait === null ? [] : [expect.stringContaining(`writes fail for another ${wait}`)]);
});
