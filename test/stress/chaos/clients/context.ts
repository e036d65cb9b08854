/** The context and the main loop that all clients of a chaos run share. */
import type { Random } from "../../../../src/support/random.ts";
import type { Recording } from "../recording.ts";
import type { Mutant } from "../mutants.ts";
import type { KeyPool } from "./key-pool.ts";
import { pause } from "./pause.ts";

export interface ClientContext {
  /** Each region's gateway. A restarted region comes back on the same port. */
  readonly gateways: ReadonlyMap<string, string>;
  readonly recording: Recording;
  readonly keys: KeyPool;
  /** The deliberate mistake of the clients, or null. */
  readonly mutant: Mutant | null;
  /** True when clients must stop after their current operation. */
  readonly ending: () => boolean;
}

/** The pause between operations. It leaves processor time to the cluster, and is short enough for conflicts. */
const thinkMs = 40;

export async function keepGoing(
  { ending }: ClientContext,
  random: Random,
  act: () => Promise<void>,
  meanPauseMs = thinkMs,
): Promise<void> {
  while (!ending()) {
    await act();
    await pause(2 * meanPauseMs * random.next());
  }
}
