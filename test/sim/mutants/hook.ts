/**
 * Preloaded (`node --import ./test/sim/mutants/hook.ts`): puts a mutant's mistake into its file as Node loads it. Ends the process
 * with an error when the text to replace is not there exactly once, or when the file was never loaded.
 */
import { editsByUrl } from "./chosen.ts";
import { requireApplied, putIn } from "./apply-edits.ts";

requireApplied(putIn(editsByUrl()));
