/** Every state of initializations during a deployment of new regions (`change/lists.ts`). */
import { checkModel } from "./change/check.ts";
import { initializingWithLists } from "./change/lists.ts";

checkModel("[M13] an older and a newer gateway initialize at once", initializingWithLists, [
  { bounds: { gateways: ["abc", "cde;abc"], failures: 1, inOrder: true }, states: 23_361, large: true },
  { bounds: { gateways: ["abc", "def;abc"], failures: 1, inOrder: true }, states: 42_479 },
  { bounds: { gateways: ["abc", "abd;abc"], failures: 0, inOrder: false }, states: 38_517, large: true },
]);
