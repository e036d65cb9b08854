/** The checker of L1 and M22, for a replica that deletes its rows and joins the next set before the next confirmation. */
import { expect, it } from "vitest";
import type { RunState } from "../checkers/checker.ts";
import { application } from "../checkers/log/application.ts";
import type { Deletion } from "../nodes/replica-instance.ts";
import type { ReplicaStepRecord } from "../nodes/replica-node.ts";
import { World } from "../world.ts";

/** The replicas in wnam, enam and weur have slot 5. Then wnam is empty. */
function judge(ofWnam: readonly Deletion[]): void {
  const checker = application({ cluster: { world: new World(1) } } as RunState);
  const confirm = (region: string, slot: number, deletions: Deletion[]): void => {
    const instance = { isStarted: true, durableSlot: slot, store: { appliedSlot: slot, logTime: slot }, deletions };
    checker.onReplicaStep?.({ replica: { region, rowsReplaced: 0 }, instance } as ReplicaStepRecord);
  };
  for (const region of ["wnam", "enam", "weur"]) confirm(region, 5, []);
  confirm("wnam", 0, [...ofWnam]);
}

it("[M22] a deletion is judged by the set and the slot of its own moment", () => {
  expect(() => judge([{ applied: 5, members: ["enam", "weur", "oc"] }])).not.toThrow();
  expect(() => judge([{ applied: 6, members: ["enam", "weur", "oc"] }])).toThrow("M22");
  expect(() => judge([{ applied: 0, members: ["enam", "apac", "oc"] }])).toThrow("M22");
});

it("[L1] no member may delete its rows, and no replica may lose them otherwise", () => {
  expect(() => judge([{ applied: 5, members: ["wnam", "enam", "weur"] }])).toThrow("L1");
  expect(() => judge([])).toThrow("L1");
});
