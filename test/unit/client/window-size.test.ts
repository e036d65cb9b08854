/** How the end of an attempt changes the size of its window, in virtual time. */
import { expect, it, vi } from "vitest";
import { SendWindows, type Place } from "../../../src/client/transport/send-window.ts";
import { useVirtualTime } from "./scripted-server.ts";

useVirtualTime();

const fullWindow = 256;
const timeoutMs = 6_000;

/** Starts small requests until the window is full, or `atMost` have started. */
function start(windows: SendWindows, atMost = Infinity): readonly Place[] {
  const began = performance.now();
  const started: Place[] = [];
  while (started.length < atMost) {
    const place = windows.placeOf("/batch", { size: 1, calls: 1, began, deadline: began + timeoutMs });
    if (place.enter() !== null) {
      place.leave(false);
      break;
    }
    started.push(place);
  }
  return started;
}

/** @returns how many requests fit into a window after `count` requests have reached their deadline. */
function sizeAfterTimeouts(count: number): number {
  const windows = new SendWindows();
  const lost = start(windows, count);
  vi.advanceTimersByTime(timeoutMs);
  for (const place of lost) place.leave(false);
  return start(windows).length;
}

it("[G40] a few lost requests cost only a part of their own room", () => {
  expect(sizeAfterTimeouts(4)).toBe(fullWindow - 3);
});

it("[G40] a busy window whose requests all time out keeps at most a quarter of the room that they used", () => {
  expect(sizeAfterTimeouts(100)).toBeLessThanOrEqual(25);
});

it("[G40] attempts that fail quickly do not shrink the window", () => {
  const windows = new SendWindows();
  const refused = start(windows, 100);
  vi.advanceTimersByTime(100);
  for (const place of refused) expect(place.enter()).toBeNull();
  expect(start(windows)).toHaveLength(fullWindow - refused.length);
});
