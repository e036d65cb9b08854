/** The pauses of tests that poll. A fixed short pause would keep a core busy while a test waits for a timer. */

/** @returns the pause in ms before the next attempt: a quarter of the time so far, from 20 to 250. */
export const pollPauseMs = (waitedMs: number): number => Math.min(250, Math.max(20, waitedMs / 4));
