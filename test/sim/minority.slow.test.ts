/** Runs in which one lasting fault is the only one, so that each of its variants occurs. */
import { expect, it } from "vitest";
import { runSeed } from "./exercise.ts";
import { brokenMinority } from "./faults/minority.ts";
import { faultFree } from "./swarm.ts";

/** A slow network keeps the runs short. */
const networkConditions = { ...faultFree.networkConditions, delayMs: 100 };

it.each(["paused", "cut-off", "down", "hung"])(
  "[L32] [L35] [L42] each gateway serves reads, writes and watches while a region stays %s",
  async (variant) => {
    const swarm = { ...faultFree, networkConditions, clients: 1, faults: new Set([brokenMinority]), variant };
    const { counts } = await runSeed(1, { swarm });
    expect(counts[`stays-${variant}`]).toBe(1);
    expect(counts["probe-checked"]).toBeGreaterThanOrEqual(swarm.regions.length);
  },
);
