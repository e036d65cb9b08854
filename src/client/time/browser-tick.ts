/**
 * Measures how coarse a browser's `performance.now()` is. Browsers round it to between 0.1 and 1 ms, and Firefox with
 * `resistFingerprinting` to 16.67 ms. A clock that assumed a finer tick could miss the true time. To assume the coarsest
 * tick everywhere would double the width of the bounds in all other browsers.
 */

/** The process may be suspended during one step, which then looks too long. */
const mostSteps = 2;
/** Enough for a step of 100 ms. The limit ends the measurement if a test has stopped the clock. */
const mostReadings = 2_000_000;
/** The step that is assumed for a stopped clock, in ms. */
const assumedStepMs = 17;

/** Reads the clock in a loop, for at most two of its steps. @returns the range of a reading's error, in ms. */
export function measureBrowserTickMs(): number {
  const steps: number[] = [];
  let last = performance.now();
  for (let readings = 0; readings < mostReadings && steps.length < mostSteps; readings += 1) {
    const now = performance.now();
    if (now > last) steps.push(now - last);
    last = now;
  }
  const stepMs = steps.length === 0 ? assumedStepMs : Math.min(...steps);
  // Browsers round up or down at random, so a reading can be one step ahead or behind.
  return Math.max(1, 2 * stepMs);
}
