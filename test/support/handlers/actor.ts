/** What the programs of the workload need from the simulation or the chaos run that hosts them. */
import { SynodError, type Synod } from "../../../src/client/index.ts";
import type { RandomStream } from "../random-stream.ts";
import type { Observation } from "./evidence.ts";

export interface Actor {
  readonly synod: Synod;
  readonly rng: RandomStream;
  /** In ms, by one clock that all processes share. */
  now(): number;
  sleep(ms: number): Promise<void>;
  record(observation: Observation): void;
}

/** @returns null if Synod refused the call, or did not respond. */
export async function orNull<Result>(call: Promise<Result>): Promise<Result | null> {
  return call.catch((error: unknown) => {
    // A wrong request is a mistake of the workload.
    if (!SynodError.is(error) || error.code === "invalid-argument" || error.code === "invalid-body") throw error;
    return null;
  });
}

export async function untilDone<Result>(actor: Actor, call: () => Promise<Result>): Promise<Result> {
  for (; ; await actor.sleep(500)) {
    const result = await orNull(call());
    if (result !== null) return result;
  }
}
