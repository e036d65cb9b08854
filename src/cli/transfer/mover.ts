/**
 * Moves a prefix to another namespace: copies the keys, follows their changes, freezes writes in the source, follows
 * the last changes, and marks the prefix as moved. A `synod move` process (a mover) that was paused does no harm. Its
 * writes in the destination need a lock, and it changes the move's record in the source only conditionally. A second
 * mover that takes over leaves a record in the state `copying` unchanged, so the first cannot see the takeover there. A
 * mover therefore checks its lock again after the freeze. Upholds O7 and O8.
 */
import { SynodError } from "../../client/index.ts";
import { CommandError, UsageError } from "../../program/errors.ts";
import { log } from "../../program/output.ts";
import { clearProgress } from "../progress.ts";
import { onEndingSignals } from "../../program/signals.ts";
import { Copy, type Ends } from "./copy.ts";
import type { MoveRecord } from "./move-record.ts";
import { probe } from "./source.ts";

export interface RunningMove extends Ends {
  readonly record: MoveRecord;
}

export interface Moved {
  readonly keys: number;
  readonly changes: number;
  readonly leftOut: number;
  readonly frozenMs: number;
}

/** Writes are frozen once a round of catching up with the source takes at most this long, or after `rounds` rounds. */
const shortRoundMs = 500;
const rounds = 10;
/** In seconds. `wait` exceeds `ttl`, so the lock of a killed mover expires while the next mover waits for it. */
const lockOptions = { ttl: 15, wait: 20, owner: "synod move" } as const;

/** @returns null if the prefix had already moved. */
export async function movePrefix(move: RunningMove): Promise<Moved | null> {
  const lock = await move.client.lock("synod-move", lockOptions).catch((error: unknown) => {
    throw SynodError.is(error, "lock-held") ? new CommandError(`another move into ${move.to} is running`) : error;
  });
  const interrupted = new AbortController();
  const stopListening = onEndingSignals((name) => interrupted.abort(new CommandError(`the move was ended by ${name}`)));
  try {
    return await moveLocked(move, new Copy(move, lock, AbortSignal.any([lock.signal, interrupted.signal])));
  } finally {
    stopListening();
    await lock.release();
  }
}

async function checkDestination({ destination, prefix, to, overwrites }: RunningMove, copy: Copy): Promise<void> {
  if (!overwrites && !(await probe(destination, prefix)).isEmpty) {
    throw new UsageError(
      `${to} already has keys with this prefix, perhaps of an interrupted move: --overwrite deletes them`,
    );
  }
  await copy.confirm();
}

async function moveLocked(move: RunningMove, copy: Copy): Promise<Moved | null> {
  const { record, prefix, to, source } = move;
  const earlier = await record.read();
  if (earlier !== null && earlier.to !== to) {
    throw new CommandError(
      `the prefix has a move to ${earlier.to}, which is in the state ${earlier.state}: see --cancel`,
    );
  }
  if (earlier?.state === "moved") return null;
  await checkDestination(move, copy).catch((error: unknown) => {
    if (!SynodError.is(error, "prefix-moved")) throw error;
    throw new CommandError(`${to} has moved such keys away itself: first --cancel that move with --namespace ${to}`);
  });
  await record.write(to, "copying");
  let frozenAt: number;
  try {
    await copy.copyAll();
    for (let [round, tookMs] = [0, Infinity]; round < rounds && tookMs > shortRoundMs; round += 1) {
      const began = performance.now();
      await copy.follow((await probe(source, prefix)).revision);
      tookMs = performance.now() - began;
    }
    frozenAt = performance.now();
    await copy.follow(await record.write(to, "frozen"));
    await copy.finish();
    await copy.confirm();
  } catch (error) {
    const isLifted = await record.remove().then(
      () => true,
      () => false,
    );
    clearProgress();
    log(
      `synod: the prefix has not moved. ${isLifted ? "It accepts writes as before" : "It may refuse writes: see --list and --cancel"}`,
    );
    throw error;
  }
  await record.write(to, "moved").catch((error: unknown) => {
    clearProgress();
    log("synod: the prefix may not have moved, and may refuse writes: see --list, and run the move again");
    throw error;
  });
  const { keys, changes, leftOut } = copy;
  return { keys, changes, leftOut, frozenMs: Math.round(performance.now() - frozenAt) };
}
