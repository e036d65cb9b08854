/** The clock of an isolate under test. It runs at the real speed, at a distance from the real time that tests change. */

export const realNow = Date.now;
let aheadMs = 0;
let totalSkippedMs = 0;

const now = (): number => realNow() + aheadMs;
const TestDate = new Proxy(Date, {
  construct: (real, given, target) =>
    Reflect.construct(real, given.length === 0 ? [Date.now()] : given, target) as Date,
});

export function skip(ms: number): void {
  aheadMs += ms;
  totalSkippedMs += ms;
}

export const skippedMs = (): number => totalSkippedMs;
/** @param at undefined: the real time. */
export const setClock = (at: number | undefined): void => void (aheadMs = at === undefined ? 0 : at - realNow());

/** Makes `Date.now()` and `new Date()` show this clock. */
export function replaceDate(): void {
  Date.now = now;
  globalThis.Date = TestDate;
}

/** @throws {Error} if the test runner has replaced the clock or the timers that Synod uses. */
export function requireOwnClock(method: string): void {
  // Fake timers have the member `clock`.
  if (Date.now !== now || "clock" in setTimeout) {
    const remedy = "Call vi.useRealTimers(), and choose the time at which the test starts with reset({ now })";
    throw new Error(`${method}: the test has replaced Date or the timers, which Synod in this Worker uses. ${remedy}`);
  }
  // `vi.useRealTimers` puts back the class that Vitest saw first.
  replaceDate();
}
