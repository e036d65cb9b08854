/** Acceptors delete votes although the leader is evicted after each write. */
import { expect, it } from "vitest";
import { World } from "../world.ts";
import { Stage } from "./stage.ts";

it("[L5] [L17] a restarted leader sends the floor that it had reached, and no higher one", async () => {
  const trimming = { keptSlots: 5, step: 2 };
  const stage = new Stage(new World(1), { trimming });
  for (let write = 0; write < 20; write += 1) {
    await stage.call({ method: "PUT", path: "/kv/a", body: {} }, "wnam");
    await stage.pass(10_000);
    for (const replica of stage.replicas) replica.restart();
    const { acceptors } = await stage.call({ method: "GET", path: "/status" }, "wnam");
    const floor = Math.max(...(acceptors as readonly { readonly floor: number }[]).map((one) => one.floor));
    const highest = Math.max(0, stage.foremost.store.appliedSlot - trimming.keptSlots);
    expect(floor).toBeLessThanOrEqual(highest);
    expect(floor).toBeGreaterThanOrEqual(highest - trimming.step);
  }
});
