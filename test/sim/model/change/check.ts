/** Declares the tests of one model of changes. A changed number of states means different behaviour: find its cause first. */
import { expect, test } from "vitest";
import { explore, type Model } from "../explorer.ts";

const isLarge = process.env["SYNOD_MODEL"] === "large";

/** @param cases those with `large` run only with `SYNOD_MODEL=large`. */
export function checkModel<Bounds, State>(
  title: string,
  modelOf: (bounds: Bounds) => Model<State> | Promise<Model<State>>,
  cases: readonly { readonly bounds: Bounds; readonly states: number; readonly large?: true }[],
): void {
  for (const { bounds, states, large } of cases) {
    test.skipIf(large === true && !isLarge)(`${title}: ${JSON.stringify(bounds)}`, { timeout: 1_800_000 }, async () => {
      const model = await modelOf(bounds);
      const { violation, reached, states: visited } = explore(model);
      if (violation !== null)
        throw new Error(`${violation.invariant}: ${[...violation.trace, violation.detail].join(", ")}`);
      expect(reached.toSorted()).toEqual(Object.keys(model.landmarks).toSorted());
      expect(visited).toBe(states);
    });
  }
}
