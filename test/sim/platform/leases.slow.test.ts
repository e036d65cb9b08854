/** Episodes with exact times: holders of every kind die while alarms are late, or live through an outage. */
import { expect, it, onTestFinished } from "vitest";
import { digestAtOnce, drawUuids } from "../../support/gateway/http.ts";
import { World } from "../world.ts";
import { readAfterPause, renewalAfterPause } from "./clock-episodes.ts";
import { deathWhileIdle, deathWhileServing, deathWithoutAlarms, outage } from "./lease-episodes.ts";
import { acquire, kindsFor } from "./owners.ts";
import { Stage } from "./stage.ts";

function staged(): Stage {
  for (const putBack of [digestAtOnce(), drawUuids(1)]) onTestFinished(putBack);
  return new Stage(new World(1));
}

it.each(["reads", "local reads", "a watch"] as const)(
  "[E4] [E6] a dead holder's lock of 6 s ends in time although alarms are late, with %s",
  async (use) => {
    const stage = staged();
    for (const lateMs of [2_000, 60_000]) await deathWhileServing(stage, { kind: "lock", ttl: 6 }, lateMs, use);
    expect(stage.world.counts["alarm-late"]).toBeGreaterThan(0);
  },
);

it("[E4] a dead holder of any kind gets one grace if alarms are late and no request arrives", async () => {
  const stage = staged();
  for (const kind of kindsFor(21)) await deathWhileIdle(stage, { kind, ttl: 21 }, 60_000);
  expect(stage.world.counts["grace-checked"]).toBeGreaterThan(3);
});

it("[E4] a lease of 21 s of any kind outlives an outage from 5 s until 1 s after its ttl", async () => {
  const stage = staged();
  const interval = { outage: "all regions are down", fromMs: 5_000, forMs: 17_000 } as const;
  for (const kind of kindsFor(21)) await outage(stage, { kind, ttl: 21 }, interval);
  expect(stage.world.counts["grace-checked"]).toBe(6);
});

it.each([1, 2, 9])("[E4] a lease of %i s outlives outages of every length", async (ttl) => {
  const stage = staged();
  for (const ttls of [0.4, 0.6, 0.75, 0.9, 1.1, 1.25, 1.5, 4]) {
    const interval = { outage: "all regions are down", fromMs: 250 * ttl, forMs: ttls * ttl * 1000 } as const;
    await outage(stage, { kind: "plain", ttl }, interval);
  }
  expect(stage.world.counts["outage-survived"]).toBe(8);
});

it.each([true, false])("[E6] one request restarts alarms that were given up (evicted: %s)", async (isEvicted) => {
  const stage = staged();
  await deathWithoutAlarms(stage, { kind: "lock", ttl: 21 }, isEvicted);
  expect(stage.world.counts["alarm-given-up"]).toBe(3);
});

it("[E6] the alarms end after the last lease, although the replicas were evicted before they rang", async () => {
  const stage = staged();
  const { renewal } = await acquire(stage, "lock", 40);
  await stage.call({ ...renewal, method: "DELETE" });
  await stage.pass(10_000);
  for (const replica of stage.replicas) replica.restart();
  await stage.pass(60_000);
  const alarms = stage.world.counts["alarm"];
  await stage.pass(120_000);
  expect(alarms).toBeGreaterThan(0);
  expect(stage.world.counts["alarm"]).toBe(alarms);
});

it.each([
  ["[E2] [T5] the stamp of a renewal", renewalAfterPause],
  ["[R4] [T5] the age of a local read", readAfterPause],
])("%s is right after a pause", async (_, play) => {
  const stage = staged();
  for (let round = 0; round < 12; round += 1) await play(stage, 5_000);
  expect(stage.world.counts["clock-clamped"]).toBeGreaterThan(0);
});
