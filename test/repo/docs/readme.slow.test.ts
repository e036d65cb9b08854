/** The README's requests in zsh. */
import { it } from "vitest";
import { hasProgram } from "../../support/missing.ts";
import { expectOutputsIn } from "./readme-commands.ts";

// An interactive zsh without a configuration takes `#` as an argument, and refuses a pattern that matches no file.
it("the README's commands print what it shows in zsh", async ({ skip }) => {
  skip(!hasProgram("zsh"));
  await expectOutputsIn("zsh", ["-f", "-i"]);
});
