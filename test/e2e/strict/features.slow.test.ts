/** All features at once, with the platform's limits, late alarms, evictions and a replica that hangs for a while. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { startStrict, type Strict } from "../../support/strict/launcher.ts";
import { documented } from "../../support/strict/switches.ts";
import { Client, startTarget, type Target } from "./client.ts";
import { beforeFullMinute, workloads } from "./workloads.ts";

let strict: Strict;
let target: Target;

beforeAll(async () => {
  [strict, target] = await Promise.all([startStrict(), startTarget()]);
  await strict.set({
    ...documented,
    alarmLateMs: { "*": 2_000 },
    evictEveryMs: 300,
    hung: ["replica weur keys"],
    delayMs: { enam: 3, weur: 7 },
    clockOffsetMs: { "*": beforeFullMinute(5_000) },
  });
});
afterAll(async () => {
  await strict.stop();
  await target.stop();
});

describe("with all switches on", () => {
  it.concurrent.each(Object.entries(workloads))("%s work", async (name, workload) => {
    await workload(new Client(strict, name), target);
  });

  it("no call was refused, and objects were evicted", async () => {
    const { refused, alarmsGivenUp, evictions, alarms } = await strict.report();
    expect({ refused, alarmsGivenUp }).toEqual({ refused: [], alarmsGivenUp: [] });
    expect(Math.min(evictions, alarms)).toBeGreaterThan(0);
  });
});
