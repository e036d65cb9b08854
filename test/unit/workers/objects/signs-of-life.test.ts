/** How often a replica gives signs of life. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { requestTimer } from "../../../../workers/adapters/timers.ts";
import { SignsOfLife } from "../../../../workers/objects/replica/signs-of-life.ts";

const { signGapMs, signsPerRound } = limits.gateway;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it("[L32] a held call gets signs until it ends, and then no timer is left", () => {
  const onAlive = vi.fn<(nextMs: number) => void>();
  const end = new SignsOfLife(requestTimer).begin(onAlive);
  vi.advanceTimersByTime(3 * signGapMs);
  end();
  vi.advanceTimersByTime(signGapMs);
  expect([onAlive.mock.calls, vi.getTimerCount()]).toEqual([[[signGapMs], [signGapMs], [signGapMs]], 0]);
});

it("[L32] each of many calls gets its first sign at once, and further ones as rarely as the sign says", () => {
  const [signs, began] = [new SignsOfLife(requestTimer), Date.now()];
  for (let call = 0; call < 2 * signsPerRound; call += 1) signs.begin(() => undefined);
  const given: (readonly number[])[] = [];
  signs.begin((nextMs) => given.push([Date.now() - began, nextMs]));
  vi.advanceTimersByTime(6 * signGapMs);
  expect(given).toEqual([
    [signGapMs, 3 * signGapMs],
    [4 * signGapMs, 3 * signGapMs],
  ]);
});
