/** One whole run with Cloudflare's behaviour. It fails by itself if it has not exercised each fault. */
import { expect, it } from "vitest";
import { runSeed } from "../exercise.ts";

it("[E2] [E4] [E6] [T5] hold with the platform's faults", async () => {
  expect((await runSeed(2, { platform: true })).slots).toBeGreaterThan(0);
});
