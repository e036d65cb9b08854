/** F1, F2, F4, F5: an acceptor whose rows were lost or replaced never takes part in the protocol again. */
import type { CheckerOf } from "../checker.ts";
import { violated } from "../../violated.ts";

export const identity: CheckerOf = ({ cluster }) => ({
  onAcceptorStep({ acceptor: { region, amnesia }, request, reply }) {
    if (amnesia === null) return;
    if (!("counter" in reply)) return cluster.world.count("amnesiac-refused", region);
    const rule = amnesia === "emptied" ? "F2" : "F5";
    violated(rule, `the acceptor in ${region} was ${amnesia}, and answered ${request.body.type}`);
  },
});
