/** A further size of `early-sizes.test.ts`. */
import { checkSizes } from "./early-sizes/model.ts";

checkSizes([7]);
