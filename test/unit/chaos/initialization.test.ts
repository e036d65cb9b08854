/** Which refusals with `founding-incomplete` the chaos test accepts. */
import { expect, it } from "vitest";
import { unexplainedRefusals } from "../../stress/chaos/judge/initialization.ts";

it("accepts a refusal only if a region was empty during the request", () => {
  const isAccepted = (calledAt: number, returnedAt: number): boolean =>
    unexplainedRefusals([{ region: "weur", what: "/kv/a", calledAt, returnedAt }], [{ from: 10, to: 20 }]).length === 0;
  expect([isAccepted(5, 9), isAccepted(5, 11), isAccepted(19, 25), isAccepted(21, 25)]).toEqual([
    false,
    true,
    true,
    false,
  ]);
});
