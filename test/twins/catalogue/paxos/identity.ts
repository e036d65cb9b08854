/** Twins of an acceptor's identity. */
import type { Twin } from "../../twin.ts";

const area = "identity";

export const identity: readonly Twin[] = [
  {
    name: "tells-no-counters",
    area,
    rule: "F5",
    wrong: "A restored acceptor receives no counter from which it could detect the restore.",
    file: "src/replica/consensus/acceptor-group.ts",
    find: "seen: this.#seen.get(region) ?? 0,",
    replace: "seen: 0,",
    check: "simulation",
    expected: /\[F5\]/,
  },
];
