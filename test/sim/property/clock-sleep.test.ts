/** A machine sleeps at each moment of a clock's start, and of a later round. The real library runs on virtual time. */
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Synod, type RunningClock } from "../../../src/client/index.ts";
import { httpTimeSource, SynodClock, usualPlatform } from "../../../src/client/time.ts";
import { seededRandom } from "../../../src/support/random.ts";
import { Device, origin } from "../../support/time/device.ts";
import { fibre, Network } from "../../support/time/network.ts";

type Clock = Pick<RunningClock, "now">;
type Fetch = Network["fetch"];

interface Kind {
  readonly start: (fetch: Fetch) => Promise<Clock>;
  /** How long a round takes at most, in ms. */
  readonly roundMs: number;
}

async function startOwnClock(fetch: Fetch): Promise<Clock> {
  const platform = usualPlatform();
  const fetchJson = async (url: string): Promise<Response> => {
    const response = await fetch(url);
    return Object.assign(response, { json: async (): Promise<unknown> => JSON.parse(await response.text()) });
  };
  const sources = [httpTimeSource({ url: origin, fetch: fetchJson, random: platform.random })];
  const firstRound = Promise.withResolvers<unknown>();
  const settings = { spacingMs: 0, slewPpm: 50_000 };
  const clock = new SynodClock({ sources, platform, settings, onRound: firstRound.resolve });
  clock.start();
  // `waitUntilAfter` would read the clock, which makes it notice a later sleep.
  await firstRound.promise;
  return clock;
}

const kinds = {
  regions: { start: async (fetch) => new Synod(origin, { fetch }).clock(), roundMs: 350 },
  gateway: { start: async (fetch) => new Synod(origin, { fetch }).clock({ source: "gateway" }), roundMs: 150 },
  "own sources": { start: startOwnClock, roundMs: 110 },
} satisfies Readonly<Record<string, Kind>>;

interface Story {
  readonly seed: number;
  readonly isBrowser: boolean;
  readonly during: "the start" | "a later round";
  /** When the sleep begins, after the first request of that round. */
  readonly afterMs: number;
  readonly sleepMs: number;
  readonly stopsClock: boolean;
  readonly breaksConnection: boolean;
  /** How long new requests fail after the sleep. Only then do no fresh answers cover for a stale one. */
  readonly offlineMs: number;
}

/** The time after a sleep in which the clock must measure again, and correct its estimate. */
const recoveryMs = 25_000;
/** The default timeout of a client. It ends a start if `performance.now()` counts a longer sleep. */
const timeoutMs = 15_000;

/** @throws {Error} if a reading misses the true time, or if the clock does not recover. */
async function play({ start }: Kind, story: Story): Promise<void> {
  const device = new Device({ seed: story.seed, isBrowser: story.isBrowser, ppm: 0 });
  const random = seededRandom(story.seed);
  const network = new Network(device, fibre(random), random);
  network.breaksInSleep = story.breaksConnection;

  const asleep = Promise.withResolvers<void>();
  let onlineAt = 0;
  const sleepSoon = async (): Promise<void> => {
    await device.pauseOutside(story.afterMs);
    device.sleep(story.sleepMs, story.stopsClock);
    onlineAt = device.elapsedMs + story.sleepMs + story.offlineMs;
    await device.awake();
    asleep.resolve();
  };
  let isPlanned = false;
  const fetch: Fetch = async (url) => {
    if (!isPlanned && (story.during === "the start" || device.elapsedMs > 10_000)) {
      isPlanned = true;
      void sleepSoon();
    }
    if (device.elapsedMs < onlineAt) throw new TypeError("the network is down");
    return network.fetch(url);
  };

  const read = (clock: Clock): void => {
    const { status, earliest, latest } = clock.now();
    const missedMs = Math.max(earliest - device.trueMs, device.trueMs - latest);
    if (missedMs > 0) throw new Error(`[T6] the ${status} clock misses the true time by ${missedMs} ms`);
  };

  await device.run(async () => {
    const clock = await start(fetch);
    read(clock);

    await asleep.promise;
    const wokeAt = device.elapsedMs;
    for (let pauseMs = 10; device.elapsedMs < wokeAt + recoveryMs; pauseMs = Math.min(1.2 * pauseMs, 1000)) {
      read(clock);
      await device.pause(pauseMs);
    }

    const { status, estimate } = clock.now();
    expect(status, JSON.stringify(story)).not.toBe("unknown");
    // To a clock that has counted the sleep, it was only a slow response. Its bounds hold, so it starts no round.
    if (!story.stopsClock) return;

    // A very short sleep starts none either, and only widens the bounds.
    const allowedMs = story.sleepMs < 200 ? story.sleepMs + 15 : 15;
    expect(status, JSON.stringify(story)).toBe("synchronised");
    expect(Math.abs((estimate ?? 0) - device.trueMs), JSON.stringify(story)).toBeLessThan(allowedMs);
  });
}

beforeEach(() => void vi.spyOn(console, "warn").mockReturnValue());
afterEach(() => void vi.restoreAllMocks());

describe.each(Object.entries(kinds))("a clock that follows %s", (_, kind: Kind) => {
  const phases = ["the start", "a later round"] as const;

  it.each(phases)("[T6] is never wrong after a sleep at each tenth ms of %s, and recovers", async (during) => {
    const usual = { seed: 1, isBrowser: true, during, stopsClock: true, breaksConnection: false };
    for (let afterMs = 0; afterMs <= kind.roundMs; afterMs += 10) {
      await play(kind, { ...usual, afterMs, sleepMs: 150, offlineMs: 0 });
      await play(kind, { ...usual, afterMs, sleepMs: 3_600_000, offlineMs: 1000 });
    }
  });

  it("[T6] is never wrong after any sleep, and recovers", async () => {
    const stories = fc.record<Story>({
      seed: fc.nat(),
      isBrowser: fc.boolean(),
      during: fc.constantFrom(...phases),
      afterMs: fc.integer({ min: 0, max: kind.roundMs }),
      // A browser's clock does not show a sleep of 50 ms or less. The clock treats one above 5 s in another way.
      sleepMs: fc.oneof(...[300, 2000, 10_000, 86_400_000].map((max) => fc.integer({ min: 55, max }))),
      stopsClock: fc.boolean(),
      breaksConnection: fc.boolean(),
      offlineMs: fc.constantFrom(0, 1000),
    });
    const outlastsStart = ({ during, stopsClock, sleepMs }: Story): boolean =>
      during === "the start" && !stopsClock && sleepMs > timeoutMs / 2;
    const survivable = stories.filter((story) => !outlastsStart(story));
    await fc.assert(
      fc.property(survivable, async (story) => play(kind, story)),
      { numRuns: 100 },
    );
  });
});
