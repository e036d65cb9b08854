/** Five sources at a fixed poll interval, with asymmetric paths, coarse ticks or wrong clocks. */
import { exponential } from "./clocks.ts";
import type { Scenario, SourceSpec } from "./scenario.ts";
import { scenario, sources } from "./scenarios.ts";

const ways = (out: number, back: number, jitter: number): Partial<SourceSpec> => ({
  out: (random) => out + exponential(random, jitter),
  back: (random) => back + exponential(random, jitter),
});

const world = (name: string, specs: readonly SourceSpec[], ppm = 0): Scenario =>
  scenario(name, "", {
    sources: specs,
    base: { ppm, wander: 1e-9 },
    settings: { pollMin: 6, pollMax: 6, burst: 8 },
    limits: null,
  });

export const worlds: readonly Scenario[] = [
  world(
    "5 ms ways, 1 ms jitter",
    sources(5, () => ways(5, 5, 1)),
  ),
  world(
    "40 ms ways, 5 ms jitter",
    sources(5, () => ways(40, 40, 5)),
  ),
  world(
    "5 ms ways, 3 ms tick",
    sources(5, () => ({ ...ways(5, 5, 1), tickMs: 3 })),
  ),
  world(
    "6 ms out, 4 ms back",
    sources(5, () => ways(6, 4, 1)),
  ),
  world(
    "4 ms out, 6 ms back",
    sources(5, () => ways(4, 6, 1)),
  ),
  world(
    "base off by 100 ppm",
    sources(5, () => ways(5, 5, 1)),
    100,
  ),
  world(
    "1 liar of 5, by 300 ms",
    sources(5, (position) => ({ ...ways(5, 5, 1), error: () => (position === 0 ? 300 : 0) })),
  ),
  world(
    "2 liars of 5, nearest",
    sources(5, (position) => ({
      ...(position < 2 ? ways(1, 1, 0.2) : ways(5, 5, 1)),
      error: () => (position < 2 ? 300 * (position + 1) : 0),
    })),
  ),
];
