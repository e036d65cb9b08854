/** Preloaded (`node --import ./test/sim/time/mutant-hook.ts`): puts the mistake of the mutant named in the environment into its file. */
import { byUrl, requireApplied, putIn } from "../mutants/apply-edits.ts";
import { mutants } from "./mutants.ts";

const mutant = mutants.find(({ name }) => name === process.env["SYNOD_TIME_MUTANT"]);
if (mutant === undefined) throw new Error("no mutant has this name");
requireApplied(putIn(byUrl([mutant, ...(mutant.also ?? [])])));
