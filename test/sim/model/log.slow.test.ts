/** A further budget of `log.test.ts`. */
import { checkReduction } from "./log/reduction.ts";

checkReduction({ ballots: [2, 0], proposerCrashes: 1 });
