/** `synod.clock()` on virtual time, after its timers have stopped, its machine has slept or its token has expired. */
import { expect, it, vi } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { httpTimeSource, SynodClock, usualPlatform } from "../../../src/client/time.ts";
import { problemOf, useVirtualTime, within } from "./scripted-server.ts";
import { TimeGateway } from "./time-gateway.ts";

const url = "http://127.0.0.1:8787";
const hourMs = 3_600_000;
let day = 0;

useVirtualTime();

const offline = async (): Promise<Response> => Promise.reject(new TypeError("the network is down"));
const hanging = async (): Promise<Response> => new Promise(() => undefined);
const expired = async (): Promise<Response> =>
  Response.json(problemOf(401, "unauthorized", { detail: "the token has expired" }), { status: 401 });

/** The monotonic clock stands still meanwhile. */
const sleepAnHour = (): void => void vi.setSystemTime(Date.now() + hourMs);

async function startedClock() {
  // Equal warnings within a minute are printed once, so each test has its own day.
  day += 1;
  vi.setSystemTime(Date.UTC(2027, 0, day));
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  const online = new TimeGateway().fetch;
  const fetch = vi.fn<typeof online>(online);
  const starting = new Synod(url, { fetch }).clock();
  await vi.advanceTimersByTimeAsync(10_000);
  const clock = await starting;
  const readFor = async (seconds: number): Promise<void> => {
    for (let step = 0; step < 2 * seconds; step += 1) {
      const { earliest, latest } = clock.now();
      expect(earliest <= Date.now() && Date.now() <= latest).toBe(true);
      await vi.advanceTimersByTimeAsync(500);
    }
  };
  return { clock, fetch, online, readFor, warnings: () => warn.mock.calls.map(String) };
}

it.each([
  [6, "the network is down", offline],
  [6, "did not answer within 4 s", hanging],
  [140, "the network is down", offline],
])(
  "[G38] a clock that wakes is right soon after %d s without a network, and warns: %s",
  async (seconds, cause, fault) => {
    const { clock, fetch, online, readFor, warnings } = await startedClock();
    fetch.mockImplementation(fault);
    sleepAnHour();
    await readFor(seconds);
    expect(clock.now().status).toBe("unknown");
    fetch.mockImplementation(online);
    await readFor(9);
    expect(clock.now().status).toBe("synchronised");
    expect(Math.abs((clock.now().estimate ?? 0) - Date.now())).toBeLessThan(5);
    expect(warnings()).toEqual([expect.stringContaining(cause)]);
  },
);

it("[G38] a clock that nobody reads retries soon after a sleep", async () => {
  const { clock, fetch, online } = await startedClock();
  fetch.mockImplementation(offline);
  sleepAnHour();
  await vi.advanceTimersByTimeAsync(6000);
  fetch.mockImplementation(online);
  await vi.advanceTimersByTimeAsync(3000);
  expect(clock.now().status).toBe("synchronised");
});

it("[G38] an expired token gives one warning in each outage, and few requests", async () => {
  const { fetch, online, readFor, warnings } = await startedClock();
  fetch.mockImplementation(offline);
  sleepAnHour();
  await readFor(6);
  fetch.mockClear().mockImplementation(expired);
  await readFor(120);
  expect(fetch.mock.calls.length).toBeLessThanOrEqual(30);
  fetch.mockClear();
  await vi.advanceTimersByTimeAsync(300_000);
  expect(fetch.mock.calls.length).toBeLessThanOrEqual(5);
  expect(warnings()).toEqual([expect.stringContaining("network"), expect.stringContaining("the token has expired")]);
  fetch.mockImplementation(online);
  await readFor(5);
  fetch.mockImplementation(expired);
  await readFor(70);
  expect(warnings()).toHaveLength(3);
});

it.each([
  ["periodic", "synchronised"],
  ["once", "unknown"],
] as const)("[G38] with the plan %s, a reading after two idle hours leaves the clock %s", async (type, status) => {
  let idleMs = 0;
  const platform = { ...usualPlatform(), base: () => performance.now() + idleMs };
  const sources = [httpTimeSource({ url, fetch: new TimeGateway().fetch, random: platform.random })];
  const clock = new SynodClock({ sources, platform, plan: { type } });
  clock.start();
  expect(await within(2000, clock.waitUntilAfter(0))).not.toBe("pending");
  idleMs = 2 * hourMs;
  vi.setSystemTime(Date.now() + idleMs);
  expect(clock.now().status).toBe("unknown");
  await vi.advanceTimersByTimeAsync(450);
  expect(clock.now().status).toBe(status);
});

it("[G38] without timers, a reading replaces an abandoned round at once", () => {
  const ask = vi.fn<() => Promise<never>>(async () => new Promise(() => undefined));
  const platform = { ...usualPlatform(), after: () => () => undefined };
  const settings = { firstBurst: 1, burst: 1, spacingMs: 0 };
  const clock = new SynodClock({ sources: [{ name: "silent", ask }], platform, settings });
  clock.start();
  vi.advanceTimersByTime(60_000);
  clock.now();
  expect(ask).toHaveBeenCalledTimes(2);
});
