/** Requests with clocks of their own share the time of one isolate. */
import { expect, it } from "vitest";
import { IsolateTime } from "../../../../workers/isolate/isolate-time.ts";

const start = 1_800_000_000_000;
const hourMs = 3_600_000;

it.each([1, 40, 9_000])("does not run ahead if one request's clock is %i ms behind another's", (behindMs) => {
  const time = new IsolateTime();
  const [fresh, stale] = [time.reader(), time.reader()];
  stale(start);
  const readings = Array.from({ length: 100 }, (_, ms) => {
    fresh(start + behindMs + ms);
    return stale(start + ms);
  });
  expect(readings.at(-1)).toBe(start + behindMs + 99);
});

it("goes on when the clock is set back during requests, and counts that step once", () => {
  const time = new IsolateTime();
  const [one, other] = [time.reader(), time.reader()];
  const readings = [one(start), other(start), one(start - hourMs), other(start - hourMs + 7), one(start - hourMs + 9)];
  expect(readings.map((now) => now - start)).toEqual([0, 0, 1, 8, 10]);
});

it("goes on when the clock is set back between requests", () => {
  const time = new IsolateTime();
  const readings = [
    time.arrived(start),
    time.arrived(start - 1_000),
    time.arrived(start - 990),
    time.reader()(start - hourMs),
    time.reader()(start - hourMs + 5),
  ];
  expect(readings.map((now) => now - start)).toEqual([0, 1, 11, 12, 17]);
});
