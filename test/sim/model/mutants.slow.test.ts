/** The mutant of `mutants.test.ts` with the largest budget. */
import { checkMutants, isCostly } from "./single-decree/check-mutants.ts";
import { mutants } from "./mutants/all.ts";

checkMutants(mutants.filter(isCostly));
