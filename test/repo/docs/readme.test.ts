/** The README's requests in bash. `shells.test.ts` reads all pages. */
import { it } from "vitest";
import { hasProgram } from "../../support/missing.ts";
import { expectOutputsIn } from "./readme-commands.ts";

it("the README's commands print what it shows in bash", async ({ skip }) => {
  skip(!hasProgram("bash"));
  await expectOutputsIn("bash", ["--norc"]);
});
