/** The clocks that `npm run bench -- clock` compares. Each function resolves when its clock first shows a time. */
import { Synod, type Interval } from "../../src/client/index.ts";
import type { TimeJson } from "../../src/client/json-types.ts";
import { origin } from "../../test/support/time/device.ts";

type Fetch = (url: string) => Promise<Response>;

export interface Clock {
  now(): Interval & { readonly estimate: number | null };
}

interface Sample {
  readonly tripMs: number;
  readonly offsetMs: number;
  readonly radiusMs: number;
}

async function sampleOnce(fetch: Fetch): Promise<Sample> {
  const sent = performance.now();
  const response = await fetch(`${origin}/time`);
  const tripMs = performance.now() - sent;
  const time = JSON.parse(await response.text()) as TimeJson;
  const serverMs = time.t2 + time.tick_ms / 2 + tripMs / 2;
  return { tripMs, offsetMs: serverMs - Date.now(), radiusMs: time.radius_ms + tripMs / 2 };
}

async function bestOfFive(fetch: Fetch): Promise<Sample> {
  let best = await sampleOnce(fetch);
  for (let count = 1; count < 5; count += 1) {
    const sample = await sampleOnce(fetch);
    if (sample.tripMs < best.tripMs) best = sample;
  }
  return best;
}

/** Cristian's method: the request with the shortest round trip of five, again every ten minutes. */
async function cristian(fetch: Fetch): Promise<Clock> {
  let best: Sample;
  const measure = async (): Promise<void> => {
    best = await bestOfFive(fetch);
    setTimeout(() => void measure(), 600_000);
  };
  await measure();

  return {
    now() {
      const estimate = Date.now() + best.offsetMs;
      return { estimate, earliest: estimate - best.radiusMs, latest: estimate + best.radiusMs };
    },
  };
}

export const clients = {
  cristian,
  regions: async (fetch) => new Synod(origin, { fetch }).clock(),
  gateway: async (fetch) => new Synod(origin, { fetch }).clock({ source: "gateway" }),
} satisfies Readonly<Record<string, (fetch: Fetch) => Promise<Clock>>>;

export type ClientName = keyof typeof clients;
