/** Changes of the acceptor set in simulated clusters, with faults at every crash point. */
import { expect, it } from "vitest";
import { exercise } from "../exercise.ts";
import { restartPoints } from "./lineages.ts";
import { crashPoints } from "./sets.ts";

const cases = [
  "lost-acceptor-replaced",
  "from-3-to-5",
  "from-5-to-3",
  "moved-to-other-regions",
  "chosen-among-plans",
  "lost-plan-replaced",
  "change-regions-changed",
  "change-driver-died",
  "different-majorities",
  "planned-while-one-inherits",
  "emptied-before-inheriting",
  "old-accept-after-opening",
  "message-after-two-changes",
  "short-lease-across-seal",
  "snapshot-across-seal",
];

it("[M1-M12] [M14-M16] [M27, M28] all rules hold while the set changes, and changes complete without an operator", async () => {
  const kinds = [...crashPoints.map((point) => `struck-${point}`), ...cases];
  const { missing } = await exercise([5, 7, 8], kinds, () => ({ changes: true }), 60);
  expect(missing).toEqual([]);
});

it("[M17, M23, Y1, Y2] a restore after a lost majority ends in one lineage, with faults after each of its steps", async () => {
  const kinds = [
    ...restartPoints.map((point) => `struck-${point}`),
    "restart-of-the-first-set",
    "restart-of-a-later-set",
    "restored-under-faults",
  ];
  const { missing } = await exercise(
    [2, 4, 6],
    kinds,
    () => ({ restart: true }),
    40,
    (seed) => seed % 2 === 0,
  );
  expect(missing).toEqual([]);
});
