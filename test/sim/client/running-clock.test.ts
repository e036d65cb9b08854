/** `synod.clock()` and the HTTP time source on virtual time: many clocks, wrong and hanging regions, browsers, caches. */
import { beforeEach, describe, expect, it, vi } from "vitest";
import { Synod, type RunningClock } from "../../../src/client/index.ts";
import { httpTimeSource, regionsAt, SynodClock, usualPlatform } from "../../../src/client/time.ts";
import { seededRandom } from "../../../src/support/random.ts";
import { Device } from "../../support/time/device.ts";
import { fibre, Network, type Delay } from "../../support/time/network.ts";
import { refuse, scripted, useVirtualTime, within } from "../../unit/client/scripted-server.ts";
import { TimeGateway } from "../../unit/client/time-gateway.ts";

type Send = (url: string) => Promise<Response>;
type Readable = Pick<RunningClock, "now">;

const url = "http://synod.test";

useVirtualTime();
// At the start of a minute, so that all first requests count for the same one.
beforeEach(() => void vi.setSystemTime(Date.UTC(2026, 10, 23, 12)));

const ofClient = async (fetch: Send): Promise<RunningClock> => new Synod(url, { fetch }).clock();

async function ofSources(fetch: Send): Promise<SynodClock> {
  const platform = usualPlatform();
  const regions = await regionsAt(url, fetch, new AbortController().signal);
  const sources = regions.map((region) => httpTimeSource({ url, region, fetch, random: platform.random }));
  const clock = new SynodClock({ sources, platform });
  clock.start();
  await clock.waitUntilAfter(0);
  return clock;
}

async function started<Result>(starting: Promise<Result>, ms = 4000): Promise<Result> {
  expect(await within(ms, starting)).not.toBe("pending");
  return starting;
}

function expectRight(clock: Readable): void {
  const { status, earliest, latest } = clock.now();
  expect([status, earliest <= Date.now(), Date.now() <= latest]).toEqual(["synchronised", true, true]);
}

/** Checks the clocks every 10 s. */
async function expectRightFor(minutes: number, clocks: readonly Readable[]): Promise<void> {
  for (let step = 0; step < 6 * minutes; step += 1) {
    clocks.forEach(expectRight);
    await vi.advanceTimersByTimeAsync(10_000);
  }
}

describe("clocks behind one address", () => {
  it.each([
    ["by Cloudflare", true, 0],
    ["by the gateway", false, 0],
    ["by Cloudflare, while a region hangs", true, null],
  ])("50 synchronise and stay so, if requests are counted %s", async (_, byMinute, weur) => {
    const gateway = new TimeGateway(byMinute);
    gateway.ahead["weur"] = weur;
    const clocks = await started(Promise.all(Array.from({ length: 50 }, async () => ofClient(gateway.fetch))));
    await expectRightFor(6, clocks);
    expect(gateway.refusals).toBe(0);
  });

  it("30 with their own sources all get the time, if they start one after the other", async () => {
    const gateway = new TimeGateway();
    const starting: Promise<Readable>[] = [];
    for (let count = 0; count < 30; count += 1) {
      starting.push(ofSources(gateway.fetch));
      await vi.advanceTimersByTimeAsync(400);
    }
    (await started(Promise.all(starting), 2000)).forEach(expectRight);
    expect(gateway.refusals).toBe(0);
  });
});

describe.each([
  ["synod.clock()", ofClient],
  ["a clock with HTTP sources", ofSources],
])("%s", (_, start: (fetch: Send) => Promise<Readable>) => {
  it("follows the majority, if the gateway's region is 500 ms fast", async () => {
    const gateway = new TimeGateway();
    gateway.ahead["wnam"] = 500;
    const clock = await started(start(gateway.fetch));
    expect(Math.abs((clock.now().estimate ?? 0) - Date.now())).toBeLessThan(3);
    await expectRightFor(3, [clock]);
  });

  it.each([50, 200])("has no bias from preflights, with %d ms in each direction", async (linkMs) => {
    const gateway = Object.assign(new TimeGateway(), { linkMs });
    const clock = await started(start(gateway.browser()));
    for (let minute = 0; minute < 15; minute += 1) {
      expect(Math.abs((clock.now().estimate ?? 0) - Date.now())).toBeLessThan(3);
      await vi.advanceTimersByTimeAsync(60_000);
    }
  });

  it.each([0, 100, 200, 300])(
    "has the true time in its bounds, if it starts %d ms into a tick of 400 ms",
    async (ms) => {
      const gateway = new TimeGateway();
      Object.assign(gateway.quality, { tick_ms: 400, root_dispersion_ms: 0 });
      await vi.advanceTimersByTimeAsync(ms);
      await expectRightFor(2, [await started(start(gateway.fetch))]);
    },
  );

  it.each(["wnam", "enam", "weur"])("is right while %s hangs", async (region) => {
    const gateway = new TimeGateway();
    gateway.ahead[region] = null;
    await expectRightFor(2, [await started(start(gateway.fetch), 20_000)]);
  });

  it("takes no response from a cache", async () => {
    await expectRightFor(4, [await started(start(new TimeGateway().cached()))]);
  });

  it("takes no response that a cache has kept after it was lost", async () => {
    const [cached, lost] = [new TimeGateway().cached(), new Set<string | null>()];
    const losingFirst: Send = async (address) => {
      const [response, { searchParams }] = [await cached(address), new URL(address)];
      if (!searchParams.has("t1") || lost.has(searchParams.get("region"))) return response;
      lost.add(searchParams.get("region"));
      await new Promise((resolve) => setTimeout(resolve, 500));
      throw new TypeError("the connection was reset");
    };
    await expectRightFor(1, [await started(start(losingFirst), 20_000)]);
  });
});

it("an HTTP source sends another t1 after a failed request", async () => {
  const fetch = vi.fn<Send>().mockRejectedValue(new TypeError("the connection was reset"));
  const { base, random } = usualPlatform();
  const source = httpTimeSource({ url, fetch, random });
  for (let count = 0; count < 2; count += 1) await source.ask(base, new AbortController().signal);
  expect(new Set(fetch.mock.calls.map(([address]) => address)).size).toBe(2);
});

describe("synod.clock()", () => {
  it.each([
    ["close", (clock: RunningClock) => clock.close()],
    ["await using", async (clock: RunningClock) => clock[Symbol.asyncDispose]()],
    ["closing the client", (_: RunningClock, synod: Synod) => synod.close()],
  ])("stops with %s", async (_, stop) => {
    const synod = new Synod(url, { fetch: new TimeGateway().fetch });
    const clock = await started(synod.clock());
    await Promise.resolve(stop(clock, synod));
    expect(vi.getTimerCount()).toBe(0);
    expectRight(clock);
  });

  it.each([10, 250])(
    "rejects with the signal's reason %d ms after the call, and leaves nothing running",
    async (ms) => {
      const [gateway, giveUp] = [new TimeGateway(), new AbortController()];
      const starting = new Synod(url, { fetch: gateway.fetch }).clock({ signal: giveUp.signal });
      expect(await within(ms, starting)).toBe("pending");
      giveUp.abort("enough");
      expect(await within(1000, starting)).toBe("enough");
      expect(vi.getTimerCount()).toBe(0);
    },
  );

  it("names the status of a refusal", async () => {
    const { client } = scripted(refuse(401, "unauthorized"));
    expect(await within(100, client.clock())).toMatchObject({ code: "unauthorized", status: 401 });
  });

  it("refuses the response to another request", async () => {
    const starting = ofClient(async () => new TimeGateway().fetch(`${url}/time/regions?t1=other`));
    expect(await within(1000, starting)).toMatchObject({ code: "not-synod" });
  });

  it("takes no cached response to a failed attempt that has reached the gateway after its retry", async () => {
    const cached = new TimeGateway().cached();
    const addresses: string[] = [];
    const fetch: Send = async (address) => {
      addresses.push(address);
      if (addresses.length === 1) throw new TypeError("the connection was reset");
      const response = await cached(address);
      if (addresses.length === 2) {
        await cached(addresses[0] ?? "");
        await new Promise((resolve) => setTimeout(resolve, 500));
      }
      return response;
    };
    const clock = await started(ofClient(fetch));
    expect(Math.abs((clock.now().estimate ?? 0) - Date.now())).toBeLessThan(3);
  });

  it("waits for a majority of the regions", async () => {
    const gateway = new TimeGateway();
    Object.assign(gateway.ahead, { enam: null, weur: null });
    const starting = ofClient(gateway.fetch);
    expect(await within(5000, starting)).toBe("pending");
    gateway.ahead["enam"] = 0;
    expectRight(await started(starting, 9000));
  });

  it("measures again if the round trips were too long, until the timeout", async () => {
    const gateway = Object.assign(new TimeGateway(), { linkMs: 1200 });
    expect(await within(20_000, ofClient(gateway.fetch))).toMatchObject({ code: "deadline" });
    const starting = ofClient(gateway.fetch);
    expect(await within(7000, starting)).toBe("pending");
    gateway.linkMs = 10;
    expectRight(await started(starting));
  });

  it.each([950, 1000, 1200, 1900, 2500])("advises no longer timeout with %d ms in each direction", async (linkMs) => {
    const gateway = Object.assign(new TimeGateway(), { linkMs });
    const { message } = (await within(30_000, ofClient(gateway.fetch))) as Error;
    expect(message).toContain("needs round trips below");
    expect(message).not.toContain("raise");
  });

  it("starts with round trips of 1.8 s", async () => {
    const gateway = Object.assign(new TimeGateway(), { linkMs: 900 });
    await expectRightFor(3, [await started(ofClient(gateway.fetch))]);
  });

  it("corrects an estimate that is ahead in its second round", async () => {
    vi.useRealTimers();
    const device = new Device({ seed: 1, isBrowser: true, ppm: 0 });
    const random = seededRandom(1);
    const idle = fibre(random);
    const up: Delay = (elapsedMs) => idle.up(elapsedMs) + (elapsedMs < 5000 ? 160 : 0);
    const network = new Network(device, { ...idle, up }, random);

    await device.run(async () => {
      const clock = await ofClient(network.fetch);
      const errorMs = (): number => Math.abs((clock.now().estimate ?? 0) - device.trueMs);
      expect(errorMs()).toBeGreaterThan(70);

      await device.pause(75_000);
      expect(errorMs()).toBeLessThan(20);
      clock.close();
    });
  });

  it("combines the fast way there of one request with the fast way back of the other", async () => {
    const gateway = new TimeGateway();
    const lopsided: Send = async (address) => {
      const isFirst = gateway.requests === 0;
      await new Promise((resolve) => setTimeout(resolve, isFirst ? 300 : 0));
      const response = await gateway.fetch(address);
      await new Promise((resolve) => setTimeout(resolve, isFirst ? 0 : 200));
      return response;
    };
    const clock = await started(ofClient(lopsided));
    expect(Math.abs((clock.now().estimate ?? 0) - Date.now())).toBeLessThan(3);
  });

  it("starts while a test has stopped the system clock", async () => {
    vi.spyOn(Date, "now").mockReturnValue(Date.now());
    const status = ofClient(new TimeGateway().fetch).then((clock) => clock.now().status);
    expect(await within(1000, status)).toBe("synchronised");
  });

  it("fails if the regions disagree, and leaves nothing running", async () => {
    const gateway = new TimeGateway();
    Object.assign(gateway.ahead, { enam: 1000, weur: 2000 });
    expect(await within(1000, ofClient(gateway.fetch))).toMatchObject({ code: "clock-unsynchronised" });
    expect(vi.getTimerCount()).toBe(0);
  });

  it("does not repeat the first round after a sleep if the regions disagree", async () => {
    const gateway = new TimeGateway();
    Object.assign(gateway.ahead, { enam: 1000, weur: 2000 });
    const starting = ofClient(gateway.fetch);
    expect(await within(5, starting)).toBe("pending");
    vi.setSystemTime(Date.now() + 600_000);

    expect(await within(2000, starting)).toMatchObject({ code: "clock-unsynchronised" });
    // The request that the sleep has spoilt, and the two of one round.
    expect(gateway.requests).toBe(3);
  });
});
