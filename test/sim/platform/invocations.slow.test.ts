/** Episodes at the limits of an invocation: a long snapshot, and an outage that outlasts a gateway's work. */
import { expect, it, onTestFinished } from "vitest";
import { digestAtOnce, drawUuids } from "../../support/gateway/http.ts";
import type { Tuning } from "../nodes/replica-instance.ts";
import { World } from "../world.ts";
import { failedLockInOutage } from "./clean-up-episode.ts";
import { Stage } from "./stage.ts";

function staged(tuning: Tuning = {}): Stage {
  for (const putBack of [digestAtOnce(), drawUuids(1)]) onTestFinished(putBack);
  return new Stage(new World(1), tuning);
}

it.each([true, false])("[W2] a snapshot of many pages makes no long chain (alarms fail: %s)", async (alarmsFail) => {
  const limits = { historyMs: 500, historyRevisions: 5, keptSlots: 5, snapshotPageRows: 1 };
  const stage = staged({ trimming: { keptSlots: 5, step: 5 }, limits });
  const { world, cluster } = stage;
  const put = async (at: number): Promise<unknown> =>
    stage.call({ method: "PUT", path: `/kv/${at}`, body: {} }, "wnam");
  await put(0);
  cluster.replica("weur").setUp(false);
  for (let at = 1; at < 50; at += 1) {
    await put(at);
    await stage.pass(1_000);
  }
  for (const { alarm } of stage.replicas) alarm.fails = alarmsFail;
  cluster.network.slow("weur", 40 / cluster.swarm.networkConditions.delayMs);
  cluster.replica("weur").setUp(true);
  await stage.passUntil(() => world.counts["snapshot-loaded"] !== undefined, 120_000);
  expect(world.counts["snapshot-loaded"]).toBe(1);
  expect(cluster.replica("weur").store.revision).toBe(51);
});

it("[K2] the entry of a failed request is removed after an outage of a minute", async () => {
  const stage = staged();
  await failedLockInOutage(stage, 60_000);
  expect(stage.world.counts["wait-until-ended"]).toBeGreaterThan(0);
});
