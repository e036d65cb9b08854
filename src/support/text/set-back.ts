/**
 * Words for clocks that were set back, shared by the error of a write and the warning of `/status`. Log time never goes
 * back (T1), and an acceptor refuses a batch that is far ahead of its clock (T2). So a namespace refuses all writes until
 * the clocks have nearly reached its last write again. Upholds T8.
 */
import { limits } from "../limits.ts";

/** @param clock the time that a majority of the regions' clocks have reached. @returns null if acceptors accept writes. */
export function setBackText(logTime: number, clock: number): string | null {
  const waitMs = logTime - limits.store.stampAheadMs - clock;
  if (waitMs <= 0) return null;
  return `the clocks were set back behind the namespace's last write, so writes fail for another ${Math.ceil(waitMs / 1000)} s`;
}
