import { expect, it } from "vitest";
import type { AcceptorSet } from "../../../../src/paxos/membership.ts";
import { storedFloor, storeFloor } from "../../../../src/replica/consensus/stored-floor.ts";
import { Driver } from "../../../support/store/driver.ts";

const setOf = (lineage: string, epoch: number): AcceptorSet => ({ lineage, epoch }) as AcceptorSet;

it("[L5] [M12] a leader's floor survives a restart, but holds for no other acceptor set", () => {
  const driver = new Driver();
  driver.apply();
  storeFloor(driver.store.notes, setOf("a", 10), 700);
  driver.reopen();
  const sets = [setOf("a", 10), setOf("a", 1), setOf("a", 11), setOf("b", 10), null];
  expect(sets.map((set) => storedFloor(driver.store.notes, set))).toEqual([700, 0, 0, 0, 0]);
});
