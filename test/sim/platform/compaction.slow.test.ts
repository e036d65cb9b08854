/** Idle replicas free the batches of a compaction, but not those that a peer still needs. */
import { expect, it, onTestFinished } from "vitest";
import { digestAtOnce, drawUuids } from "../../support/gateway/http.ts";
import { World } from "../world.ts";
import { Stage } from "./stage.ts";

async function write(stage: Stage, keys: number): Promise<void> {
  for (let at = 0; at < keys; at += 1) await stage.call({ method: "PUT", path: `/kv/${at}`, body: {} }, "wnam");
  await stage.pass(5_000);
}

async function filled(): Promise<Stage> {
  for (const putBack of [digestAtOnce(), drawUuids(1)]) onTestFinished(putBack);
  const stage = new Stage(new World(1));
  await write(stage, 20);
  return stage;
}

/** @returns the slot of the compacted revision. */
async function compact(stage: Stage): Promise<number> {
  const { revision, appliedSlot } = stage.foremost.store;
  await stage.call({ method: "POST", path: "/compaction", body: { revision } }, "wnam");
  await stage.pass(5_000);
  return appliedSlot;
}

it("[O5] all replicas free the compacted batches without a further write", async () => {
  const stage = await filled();
  const compacted = await compact(stage);
  for (const { store } of stage.replicas) expect(store.firstKeptSlot).toBe(compacted);
});

it("[O5] a region that misses three puts and a compaction needs no snapshot", async () => {
  const stage = await filled();
  const absent = stage.cluster.replica("weur");
  const firstMissed = absent.store.appliedSlot + 1;
  absent.setUp(false);
  await write(stage, 3);
  const compacted = await compact(stage);
  for (const region of ["wnam", "enam"]) {
    expect(stage.cluster.replica(region).store.firstKeptSlot, "[O5] the missed batches stay").toBe(firstMissed);
  }
  absent.setUp(true);
  await stage.pass(60_000);
  expect(absent.store.digest()).toBe(stage.foremost.store.digest());
  // A snapshot has no batches, so its loader would lack the one of the compacted revision.
  for (const { store } of stage.replicas) expect(store.firstKeptSlot).toBe(compacted);
});
