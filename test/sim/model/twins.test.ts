/**
 * Tests the model checker. Every twin must first violate its expected invariant, and must be able to reach two chosen
 * values. An undetected twin reveals a gap in the model or its invariants.
 */
import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { checkTwins, isCostly } from "./single-decree/check-twins.ts";
import { twins } from "./twins/all.ts";

checkTwins(twins.filter((twin) => !isCostly(twin)));

test("every twin on file is listed", () => {
  const files = readdirSync(new URL("twins", import.meta.url)).filter((f) => f !== "twin.ts" && f !== "all.ts");
  expect(twins.length).toBe(files.length);
});
