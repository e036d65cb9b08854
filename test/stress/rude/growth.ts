/**
 * Tells a leak from a heap that warms up. Objects start and caches fill early in a run, and then their growth slows down.
 * A leak grows with each client. So the second half of a run must add much less than the first, which has as many rounds.
 */
import type { Heap } from "./heap.ts";

/** The live heap of one process, at three points of a run. */
export interface Course {
  readonly start: Heap;
  readonly middle: Heap;
  readonly end: Heap;
}

interface Rule {
  /** The second half may add this share of the first half's growth. */
  readonly share: number;
  /** It may always add this much, because the heap also varies with the requests that are still open. */
  readonly noise: number;
  readonly show: (amount: number) => string;
}

/** All objects have started by the middle, but a cache may still fill. So bytes get the larger share. */
const rules: Readonly<Record<keyof Heap, Rule>> = {
  handles: { share: 1 / 4, noise: 500, show: (count) => `${Math.round(count)} handles` },
  bytes: { share: 1 / 2, noise: 8e6, show: (bytes) => `${(bytes / 1e6).toFixed(1)} MB` },
};

export interface Growth {
  readonly isLeak: boolean;
  /** The figures, for the run's output. */
  readonly text: string;
}

export function compareHalves({ start, middle, end }: Course): readonly Growth[] {
  return (["handles", "bytes"] as const).map((measure) => {
    const { share, noise, show } = rules[measure];
    const [first, second] = [middle[measure] - start[measure], end[measure] - middle[measure]];
    const allowed = Math.max(noise, share * first);
    const halves = `the first half has added ${show(first)}, and the second ${show(second)}`;
    return { isLeak: second > allowed, text: `from ${show(start[measure])}, ${halves} (at most ${show(allowed)})` };
  });
}
