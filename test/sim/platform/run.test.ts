/** One whole run with Cloudflare's behaviour. It fails by itself if it has not exercised each fault. */
import { expect, it } from "vitest";
import { runSeed } from "../exercise.ts";

it("[E2] [E4] [E6] [T5] hold with the platform's faults", async () => {
  expect((await runSeed(1, { platform: true })).slots).toBeGreaterThan(0);
});

it("[L10] registrations go on in parts while a region has been silent since the first batch", async () => {
  const { counts } = await runSeed(103_892_789, { platform: true });
  expect(counts["stays-hung"]).toBe(1);
});
