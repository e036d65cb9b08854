/** The twin of `twins.test.ts` with the largest budget. */
import { checkTwins, isCostly } from "./single-decree/check-twins.ts";
import { twins } from "./twins/all.ts";

checkTwins(twins.filter(isCostly));
