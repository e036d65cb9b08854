/** Tells whether a process runs, independently of the code under test. */
import { spawnSync } from "node:child_process";

/** A zombie has ended, although it has an id until its parent asks for it. */
export const isRunning = (pid: number): boolean =>
  /^[^Z]/.test(spawnSync("ps", ["-o", "stat=", "-p", String(pid)], { encoding: "utf8" }).stdout.trim());
