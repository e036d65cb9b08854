/** The verdicts of `GET /time/regions` on the regions' clocks. */
import { expect, it } from "vitest";
import { compareClocks } from "../../../../workers/features/time/comparison.ts";
import { contextWith } from "../../contexts.ts";

it("the regions that agree are truechimers, also if the first region is silent", () => {
  const reading = { t1: 0, t2: 0, t3: 0, t4: 0, dataCentre: "local" };
  const best = { reading, offset: { low: -1, high: 1 }, readings: 1 };
  const { regions } = compareClocks(
    contextWith((real) => real),
    [
      { region: "wnam", best: null },
      { region: "enam", best },
      { region: "weur", best },
    ],
  );
  expect(regions).toMatchObject([{ reachable: false }, { truechimer: true }, { truechimer: true }]);
});
