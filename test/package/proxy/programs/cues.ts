/** How a program and its scenario take turns. The program prints a cue, and the scenario answers with a file. */
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

/** Prints `cue NAME`, and waits until the scenario has acted on it. */
export async function cue(name: string): Promise<void> {
  console.log(`cue ${name}`);
  while (!existsSync(`${process.env["CUES"]}-${name}`)) await sleep(20);
}

/** Prints how long the work takes. @throws {Error} if that is longer than `mostSeconds`. */
export async function timed(what: string, mostSeconds: number, work: Promise<unknown>): Promise<void> {
  const began = performance.now();
  const over = new AbortController();
  const late = sleep(mostSeconds * 1000, undefined, { signal: over.signal }).then(() => {
    throw new Error(`${what} takes more than ${mostSeconds} s`);
  });

  await Promise.race([work, late]).finally(() => over.abort());
  console.log(`${what}: ${((performance.now() - began) / 1000).toFixed(1)} s`);
}
