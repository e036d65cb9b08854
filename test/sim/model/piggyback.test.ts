/** Every state of new gateways that piggyback their prepares (`piggyback/model.ts`). */
import { checkModel } from "./change/check.ts";
import { piggybacking } from "./piggyback/model.ts";

checkModel("[F14] piggybacked prepares choose one value, and count only in their own set", piggybacking, [
  { bounds: { during: "use", gateways: ["misconfigured", "plain"] }, states: 120 },
  { bounds: { during: "use", gateways: ["new"], loss: "retired" }, states: 218 },
  { bounds: { during: "founding", gateways: ["new"], loss: "emptied" }, states: 728 },
  { bounds: { during: "change", gateways: ["new"], loss: "emptied" }, states: 4_810 },
  { bounds: { during: "change", gateways: ["new", "plain"], loss: "before" }, states: 9_272 },
  { bounds: { during: "use", gateways: ["new", "new"] }, states: 15_499 },
  { bounds: { during: "founding", gateways: ["new", "plain"] }, states: 21_395 },
  // A late promise of the lost set meets a second founding in the same regions.
  { bounds: { during: "use", gateways: ["new", "plain"], loss: "all" }, states: 43_362 },
  { bounds: { during: "founding", gateways: ["new", "plain"], loss: "emptied" }, states: 149_477, large: true },
  { bounds: { during: "change", gateways: ["new", "plain"], loss: "emptied" }, states: 184_627, large: true },
]);
