/** The networks of `npm run bench -- clock`. Each function draws the conditions of one page. */
import type { Random } from "../../src/support/random.ts";
import { exponential, fibre, type Conditions, type Delay } from "../../test/support/time/network.ts";

export interface PageConditions extends Conditions {
  /** How much too fast the device's clocks run. */
  readonly ppm?: number;
}

const normal = (random: Random): number =>
  Math.sqrt(2 * exponential(random, 1)) * Math.cos(2 * Math.PI * random.next());

/** 40 ms in each direction. The jitter's median is 8 ms, and its 99th percentile 165 ms. */
function mobile(random: Random): Conditions {
  const delay = (): number => 40 + 8 * Math.exp(1.3 * normal(random));
  return { ...fibre(random), up: delay, down: delay };
}

/** The page opens during a transfer of 20 s. TCP fills a buffer every 4 s, which adds 50 to 400 ms. */
function duringTransfer(random: Random, way: "up" | "down"): Conditions {
  const idle = fibre(random);
  const phase = random.next();
  const queueMs: Delay = (elapsedMs) => (elapsedMs < 20_000 ? 50 + 350 * ((elapsedMs / 4000 + phase) % 1) : 0);
  const busy: Delay = (elapsedMs) => idle[way](elapsedMs) + queueMs(elapsedMs);
  return { ...idle, [way]: busy };
}

const regionsAt = (trips: readonly number[], ahead: readonly number[] = []): Conditions["regions"] =>
  trips.map((tripMs, at) => ({ tripMs, aheadMs: ahead[at] ?? 0 }));

export const networks = {
  phone: (random) => ({ ...mobile(random), isCold: true, loss: 0.02, ppm: 100 * random.next() - 50 }),
  fibre,
  mobile,
  asymmetric: (random) => ({
    ...fibre(random),
    up: () => 60 + exponential(random, 1),
    down: () => 20 + exponential(random, 1),
  }),
  upload: (random) => duringTransfer(random, "up"),
  download: (random) => duringTransfer(random, "down"),
  loss: (random) => ({ ...fibre(random), loss: 0.02 }),
  tls: (random) => ({ ...fibre(random), isCold: true }),
  drift: (random) => ({ ...fibre(random), ppm: 50 }),
  coarse: (random) => ({
    ...fibre(random),
    stepMs: 4,
    gatewayAheadMs: 8 * random.next() - 4,
    regions: regionsAt([140, 84, 5], [4, -3, 1]),
  }),
  sydney: (random) => ({ ...fibre(random), regions: regionsAt([140, 200, 256]) }),
} satisfies Readonly<Record<string, (random: Random) => PageConditions>>;

export type NetworkName = keyof typeof networks;
