/**
 * The response to a client that has waited for a lock, an election or a job. The client may have disconnected meanwhile,
 * and the runtime does not notice that while nothing is written. So the response begins with white space, which JSON
 * allows, and its text follows a moment later. If the client has disconnected, the first write fails, and the lock
 * passes to the next client.
 */
import { limits } from "../../../src/support/limits.ts";
import { isLoopback } from "../../../src/support/names/loopback.ts";
import { pause, type RequestContext } from "../../context.ts";
import { streamHeaders } from "../streams/stream-headers.ts";
import type { JsonResponse } from "./responses.ts";

const encoder = new TextEncoder();

/** The pause that reveals a disconnect. It takes one round trip, which is no time for a client on this machine. */
export const handoverPauseMs = (url: string): number =>
  isLoopback(new URL(url).hostname) ? 1 : limits.store.handoverMs;

interface Handover {
  /** Aborts if the client disconnects. */
  readonly signal: AbortSignal;
  /** Resolves with the JSON text, or with null if the client must wait longer. */
  readonly awaitText: () => Promise<string | null>;
  /** The white space that is written after each call of `awaitText`. */
  readonly blank: string;
  /** The time between the last blank and the text. */
  readonly pauseMs: number;
  /** Whether the text reports a failure, although the status said 200. The response is then aborted after the text. */
  readonly hasFailed?: () => boolean;
  /** Called at most once, if the client did not receive the text. */
  readonly refused: () => Promise<unknown>;
}

export function handoverStream(context: RequestContext, handover: Handover): ReadableStream<Uint8Array> {
  let isSettled = false;
  const giveBack = (): void => {
    if (isSettled) return;
    isSettled = true;
    context.afterwards(handover.refused().catch(() => undefined));
  };
  handover.signal.addEventListener("abort", giveBack, { once: true });

  let text: string | null = null;
  let isFailureSent = false;
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    if (text === null) {
      text = await handover.awaitText();
      controller.enqueue(encoder.encode(handover.blank));
      return;
    }

    await pause(context, handover.pauseMs);
    // A busy runtime may end that pause before it has sent the blank or seen a disconnect. Each timer lets it do I/O.
    for (let turn = 0; turn < 3; turn += 1) await pause(context, 1);
    if (isFailureSent) return controller.error(new Error("the wait has failed, and its client was told why"));
    if (isSettled) return;

    isSettled = true;
    controller.enqueue(encoder.encode(text));
    isFailureSent = handover.hasFailed?.() === true;
    if (!isFailureSent) controller.close();
  };

  // Without a queue, the pause begins only when the runtime has taken the blank.
  return new ReadableStream({ pull, cancel: giveBack }, { highWaterMark: 0 });
}

/** @param refused called at most once, if the client did not receive the response. */
export function handedOver<Body extends object, Status extends number>(
  context: RequestContext,
  signal: AbortSignal,
  body: Body,
  headers: Readonly<Record<string, string>>,
  refused: () => Promise<unknown>,
  status: Status,
  pauseMs: number,
): JsonResponse<Body, Status> {
  const text = `${JSON.stringify(body)}\n`;
  const stream = handoverStream(context, { signal, awaitText: async () => text, blank: "\n", pauseMs, refused });

  const response = new Response(stream, {
    status,
    headers: { ...headers, ...streamHeaders, "content-type": "application/json" },
  });
  return response as JsonResponse<Body, Status>;
}
