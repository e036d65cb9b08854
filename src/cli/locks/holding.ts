/**
 * Runs a command while a lock, a leadership or a lease is held. All processes of the command end before the release,
 * and before the ttl can expire. The exit code is the command's own.
 */
import { SynodError, type Synod } from "../../client/index.ts";
import type { Invocation } from "../command.ts";
import { CommandError, UsageError } from "../../program/errors.ts";
import { readNumber } from "../flags.ts";
import { log } from "../../program/output.ts";
import { defaultGraceMs, exitCodeOf, runChild } from "../../program/processes/child.ts";
import { startWatchdog } from "../../program/processes/watchdog.ts";
import { onEndingSignals } from "../../program/signals.ts";
import { withVariableHint } from "../../program/token-advice.ts";
import { clientOf, connectionFlags, environmentOf, explained } from "../verbs/client.ts";

const defaultTtl = 15;
const notAcquiredCode = 124;
const lostCode = 125;
/** A request that takes longer than this probably waits for another holder. A free lock is usually granted sooner. */
const queuedAfterMs = 300;

export const holdingFlags = {
  ttl: { value: "SECONDS", about: `until it ends if this machine fails (${defaultTtl})` },
  grace: {
    value: "SECONDS",
    about: `from SIGTERM to SIGKILL for processes that the command leaves running (${defaultGraceMs / 1000})`,
  },
  ...connectionFlags,
};

export const holdingNotes = `Signals are passed on. After a loss, all processes of the command get SIGTERM, and SIGKILL a tenth of the ttl later.
SYNOD_TOKEN in the environment is the API token.
The exit code is the command's own, or 128 plus the number of the signal that ended it. 2: wrong usage or token.
124: not acquired in time. 125: lost, or Synod cannot be reached. 126: the command cannot run. 127: it does not exist.`;

export interface HeldEntry {
  readonly signal: AbortSignal;
  readonly deadline: number;
  release(): Promise<boolean>;
}

export interface Holding<Kind extends HeldEntry> {
  readonly acquire: (synod: Synod, options: { readonly ttl: number; readonly signal: AbortSignal }) => Promise<Kind>;
  /** Whether `acquire` waits while another client is the holder. */
  readonly mayWait?: boolean;
  /** The environment variables that are added for the command. */
  readonly variables: (held: Kind, env: NodeJS.ProcessEnv) => NodeJS.ProcessEnv;
}

/** @returns the exit code. */
export async function runHolding<Kind extends HeldEntry>(
  { values, program }: Invocation<keyof typeof holdingFlags>,
  { acquire, mayWait = false, variables }: Holding<Kind>,
): Promise<number> {
  const ttl = readNumber("--ttl", values.ttl) ?? defaultTtl;
  const leftoverGraceMs = 1000 * (readNumber("--grace", values.grace) ?? defaultGraceMs / 1000);
  const waiting = new AbortController();
  let held: Kind | undefined;
  // The listener stays until after the release, so that no signal ends this process before the release.
  const stopListening = onEndingSignals((name) => held === undefined && waiting.abort(name));
  // After a jump of the clock, only a read of `aborted` reveals the loss. So this listener stays until the last read.
  const reportLoss = (): void => {
    if (held !== undefined) log(`synod: ${withVariableHint((held.signal.reason as Error).message)}`);
  };
  // The watchdog would otherwise start while the lock is held, which delays all who wait behind this process.
  const earlyStart = mayWait ? setTimeout(startWatchdog, queuedAfterMs) : undefined;
  try {
    const acquired = await explained(async () => acquire(clientOf(values), { ttl, signal: waiting.signal }));
    held = acquired;
    waiting.signal.throwIfAborted();
    const { signal } = acquired;
    if (signal.aborted) reportLoss();
    else signal.addEventListener("abort", reportLoss);
    const env = environmentOf(values);
    // `signal` aborts at least a fifth of the ttl before expiry, so SIGKILL after a tenth of the ttl is in time.
    const abortGraceMs = (ttl * 1000) / 10;
    const { code, isOverdue } = await runChild(program, {
      env: { ...env, ...variables(acquired, env) },
      isForeground: true,
      signal,
      abortGraceMs,
      leftoverGraceMs,
      deadline: () => acquired.deadline + abortGraceMs,
    });
    if (isOverdue && !signal.aborted) log("synod: this process was stopped for too long, so it counts as lost");
    return signal.aborted || isOverdue ? lostCode : code;
  } catch (error) {
    if (waiting.signal.aborted) return exitCodeOf(waiting.signal.reason as NodeJS.Signals);
    if (held?.signal.aborted === true && error === held.signal.reason) return lostCode;
    if (held !== undefined || !(error instanceof CommandError) || error instanceof UsageError) throw error;
    const { message, cause } = error as Error;
    // A token that ends during the wait leaves the outcome unknown. The command has not run, so only the token matters.
    if (SynodError.is(cause, "unauthorized") || SynodError.is(cause, "forbidden"))
      throw new UsageError(message, { cause });
    log(`synod: ${message}`);
    return SynodError.is(cause, "lock-held") || SynodError.is(cause, "not-elected") ? notAcquiredCode : lostCode;
  } finally {
    clearTimeout(earlyStart);
    const wasHeld = held?.signal.aborted === false;
    held?.signal.removeEventListener("abort", reportLoss);
    // The release fails if another client has removed the lock by force. This may be the first sign of that loss.
    if ((await held?.release()) === false && wasHeld)
      log("synod: the release failed: it was lost already, or the release is repeated now");
    stopListening();
  }
}
