/** Shortens the stack of a failed attempt at a job. The library and the gateway both call it. Pure. */
import { jobLimits } from "../limits/jobs.ts";

const gap = "\n… (shortened) …\n";

/** Keeps both ends, because JavaScript prints the failing line first, and Python and logs print it last. */
export function clippedStack(stack: string): string {
  const half = Math.floor((jobLimits.jobStackCharacters - gap.length) / 2);
  const fits = stack.length <= jobLimits.jobStackCharacters;
  return (fits ? stack : `${stack.slice(0, half)}${gap}${stack.slice(-half)}`).toWellFormed();
}
