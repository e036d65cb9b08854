/** Each twin must fail the check that it names. This proves that the checks can fail. */
import { expect, it } from "vitest";
import { checksThatCatch } from "./run-twin.ts";
import { twins } from "./twins.ts";

it.each(twins)("$name is caught by: $check", async (twin) => {
  expect(await checksThatCatch(twin)).toContain(twin.check);
});
