/**
 * Sends a request that gives something up: a lock, a place in a wait list, a lease or a registration. The caller waits
 * only for a short first try. After a fault, a second try runs in the background (SPEC G54).
 */
import { SynodError } from "../error.ts";
import { warnOfFailure } from "../errors/warning.ts";
import { Lifetime } from "../lifetime/limited.ts";
import { keepRunning } from "../transport/runtime.ts";
import type { Request, Transport } from "../transport/transport.ts";

export type Limits = Required<Pick<Request, "lifetime" | "timeoutMs">>;

interface Held {
  /** Names it in the warning after the last failure, such as `the lock deploy`. Null: no warning. */
  readonly title: string | null;
  /** The second try gets at most this time, in ms. */
  readonly retryMs: number;
}

/** The timeout of the first try, in ms. It is short, because the caller's work is done. */
export const releaseMs = 2_000;

/** Synod's statuses for something that has ended already, or that belongs to another client by now. */
const endedStatuses: readonly number[] = [404, 409, 410];

/** @returns the result of the first try, which outlasts `close`. The caller need not handle its error. */
export function giveUp<Result>(
  transport: Transport,
  { title, retryMs }: Held,
  send: (limits: Limits, isRetry: boolean) => Promise<Result>,
): Promise<Result> {
  const retry = async (error: unknown): Promise<Result> => {
    const timeoutMs = Math.min(retryMs, transport.timeoutMs);
    if (!transport.mayRetry(error) || timeoutMs === 0) throw error;
    return send({ lifetime: transport.cleanUps, timeoutMs }, true);
  };
  const warn = (error: unknown): void => {
    const hasEnded = SynodError.is(error) && !error.retryable && endedStatuses.includes(error.status);
    if (title !== null && !hasEnded)
      warnOfFailure(`${title} may stay until its ttl ends, as its release has failed`, error);
  };

  const first = send({ lifetime: new Lifetime(), timeoutMs: releaseMs }, false);
  keepRunning(transport.track(first.catch(retry).catch(warn)), transport.waitUntil);
  return first;
}
