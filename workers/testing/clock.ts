/** The clock of an isolate under test. It runs at the real speed, ahead of the real time by all that was skipped. */

export const realNow = Date.now;
let skippedMs = 0;

export const skip = (ms: number): void => void (skippedMs += ms);
export const rewind = (): void => void (skippedMs = 0);

/** Makes `Date.now()` and `new Date()` show this clock. */
export function replaceDate(): void {
  Date.now = () => realNow() + skippedMs;
  globalThis.Date = new Proxy(Date, {
    construct: (real, given, target) =>
      Reflect.construct(real, given.length === 0 ? [Date.now()] : given, target) as Date,
  });
}
