/**
 * The time sources of `synod.clock()`.
 *
 * A `SynodClock` puts several questions to each source in a round, as if each source were a server of its own. But one
 * response of Synod has the times of all regions. So these sources share their requests. With three regions and two
 * questions each, a round sends two requests instead of six, and the nth question to a source is answered from the nth
 * response. Upholds SPEC T6 and T7.
 */
import type { ClockKind } from "./clock-kinds.ts";
import type { ClockWarnings } from "./clock-warnings.ts";
import { SynodError } from "../error.ts";
import { limited } from "../lifetime/limited.ts";
import type { ClockTime, TimeExchanges } from "./time-exchanges.ts";
import type { TimeSource } from "./time-source.ts";
import type { Transport } from "../transport/transport.ts";

/** What is needed to ask Synod for the time. */
export interface TimeConnection {
  readonly kind: ClockKind;
  readonly transport: Transport;
  readonly exchanges: TimeExchanges;
}

/** The times from one response, one for each source. */
type Times = readonly ClockTime[];

/** The response that was fetched before the `SynodClock` existed. */
export interface FirstResponse {
  readonly times: Times;
  /** Whether the machine has slept since the request was sent, or its clock was set. */
  readonly hasSlept: () => boolean;
}

/**
 * The timeout of each request of a round. A gateway waits up to 1.5 s for the regions. A round that has lasted this
 * long sends no further request.
 */
export const requestTimeoutMs = 4000;

/**
 * Creates one source for each time in the first response. A source stands for a position in the list, and not for a
 * region's name. So the clock keeps working if an operator replaces a region.
 */
export function sharedSources(
  connection: TimeConnection,
  first: FirstResponse,
  warnings: ClockWarnings,
): readonly TimeSource[] {
  const requestsPerRound = connection.kind.requests;

  let isFirstRound = true;
  const fetchRound = async (signal: AbortSignal): Promise<readonly Times[]> => {
    // The first response saves the first round a request. But if the machine has slept since, the response is stale,
    // and the `SynodClock` cannot know that, because it did not exist yet. The response is then left out (T6).
    const reused = isFirstRound && !first.hasSlept() ? [first.times] : [];
    isFirstRound = false;
    return [...reused, ...(await sendRequests(connection, requestsPerRound - reused.length, signal, warnings))];
  };

  // The clock asks all questions of a round synchronously. The first one starts the requests, and the others join it.
  // The promise is forgotten right afterwards: in a Worker it may never settle, and a later round must not wait for it.
  let currentRound: Promise<readonly Times[]> | null = null;
  const joinRound = async (signal: AbortSignal): Promise<readonly Times[]> => {
    currentRound ??= fetchRound(signal);
    void Promise.resolve().then(() => (currentRound = null));
    return currentRound;
  };

  return first.times.map((_, position) => {
    // With the settings of `running-clock.ts`, a source gets either `requestsPerRound` questions in a round or none, and
    // none between the rounds. So the remainder of this count is a question's index in its round.
    let questionsAsked = 0;
    // The clock gets every response, and not just the fastest. One request may have the fastest way there and another
    // the fastest way back, and each narrows one bound.
    const ask: TimeSource["ask"] = async (_base, signal) => {
      const indexInRound = questionsAsked % requestsPerRound;
      questionsAsked += 1;
      const responses = await joinRound(signal);
      const answer = responses[indexInRound]?.[position]?.answer;
      return answer ? { type: "answer", answer } : { type: "lost" };
    };
    return { name: String(position), ask };
  });
}

/** Sends up to `count` requests, one after the other. @returns the times from those that have succeeded. */
async function sendRequests(
  { transport, exchanges }: TimeConnection,
  count: number,
  signal: AbortSignal,
  warnings: ClockWarnings,
): Promise<readonly Times[]> {
  // The transport must send each request only once, because every copy counts against the rate limit. With a short
  // timeout, it would send copies of a slow request. So the transport gets no timeout, and `limited` aborts the request
  // instead. `final` lists the errors after which the transport would otherwise retry.
  const request = { timeoutMs: Infinity, final: ["rate-limited", "network"] } as const;
  const late = () => transport.late(requestTimeoutMs);
  const limits = { lifetime: transport.lifetime, signal, ms: requestTimeoutMs, late };

  const responses: Times[] = [];
  const sendUntil = performance.now() + requestTimeoutMs;
  for (let sent = 0; sent < count && performance.now() <= sendUntil; sent += 1) {
    try {
      responses.push(await limited(limits, (timeout) => exchanges.exchangeNext({ ...request, signal: timeout })));
    } catch (error) {
      if (SynodError.is(error)) warnings.requestFailed(error);
      // An idle connection may have broken, and the next request opens a new one. Any other error ends the round.
      if (!SynodError.is(error, "network")) break;
    }
  }
  return responses;
}
