/** Waits for a program's start, however slow the machine is. */
import type { ChildProcess } from "node:child_process";
import { setTimeout as pause } from "node:timers/promises";

/** Only a program that hangs needs this long. It is below Vitest's timeouts, so the caller can report the output. */
export const hangMs = 120_000;

/** Polls the condition. @returns false if the program has ended or hangs before the condition holds. */
export async function whileRunning(child: ChildProcess, isReady: () => boolean | Promise<boolean>): Promise<boolean> {
  const end = performance.now() + hangMs;
  while (!(await isReady())) {
    const hasEnded = child.exitCode !== null || child.signalCode !== null;
    if (hasEnded || performance.now() > end) return false;
    await pause(50);
  }
  return true;
}
