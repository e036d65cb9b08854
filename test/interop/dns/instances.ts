/** Runs `programs/instance.ts`. Each instance gets a loopback address that no earlier one has had. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { manual } from "./recipes.ts";

export interface Instance {
  readonly address: string;
  readonly hasEnded: () => boolean;
  /** Resolves when the instance has drained and ended. */
  readonly drain: () => Promise<void>;
}

let lastHost = 10;

/** Resolves when the instance is registered. */
export async function launchInstance(synodUrl: string): Promise<Instance> {
  lastHost += 1;
  const address = `127.0.0.${lastHost}`;
  const program = [join(import.meta.dirname, "programs/instance.ts"), synodUrl, address, manual.drainSeconds];
  const child = spawn(process.execPath, program, { stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(child, "exit");
  const hasEnded = (): boolean => child.exitCode !== null || child.signalCode !== null;

  await Promise.race([once(child.stdout, "data"), exited]);
  assert.ok(!hasEnded(), `the instance ${address} has not started`);

  return {
    address,
    hasEnded,
    async drain() {
      child.kill("SIGTERM");
      await exited;
      assert.equal(child.exitCode, 0);
    },
  };
}
