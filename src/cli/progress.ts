/** Shows the progress of a long command as one line on standard error, if that is a terminal. */
import { printErrors } from "../program/output.ts";

const intervalMs = 100;
const clearLine = "\r\u001b[K";
let shownAt = -Infinity;

export function showProgress(text: string): void {
  if (!process.stderr.isTTY || performance.now() - shownAt < intervalMs) return;
  shownAt = performance.now();
  printErrors(`${clearLine}${text.slice(0, (process.stderr.columns || 80) - 1)}`);
}

/** Erases the progress line. Call this before printing anything else. */
export function clearProgress(): void {
  if (shownAt !== -Infinity) printErrors(clearLine);
  shownAt = -Infinity;
}

/** Formats a count with its noun: `1 key`, `12,000 keys`. */
export const counted = (count: number, noun: string): string =>
  `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;
