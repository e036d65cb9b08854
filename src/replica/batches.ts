/** Splits a `batch` message into its requests, and returns their replies together. A handle is a request's number. */
import { limits } from "../support/limits.ts";
import { bytesRead } from "./entries.ts";
import type { BatchRequest, ClientReply, ClientRequest, ReadRequest, WriteRequest } from "./messages.ts";
import type { Step } from "./step.ts";

/** The number of handles reserved for one batch. It exceeds the number of requests that a batch can have. */
const handlesOfOne = 2 * limits.log.batchCommands;

interface Open {
  readonly handle: number;
  readonly replies: (ClientReply | null)[];
  missing: number;
  /** The total size of the read results that this batch has collected so far. `bounded` limits it. */
  bytes: number;
}

/** True for a write, and for a batch that begins with one. */
export const isWrite = (request: ClientRequest): boolean =>
  (request.type === "batch" ? request.requests[0] : request)?.type === "write";

/** Whether a handle belongs to a request of a batch. */
export const isInBatch = (handle: number): boolean => handle < 0;

export class Batches {
  /**
   * Open batches by number. Their requests get negative handles, because the replica's caller assigns the positive
   * ones. The first batch uses the handles from -1 down, and each later one begins `handlesOfOne` below.
   */
  readonly #open = new Map<number, Open>();
  #next = 0;

  open(handle: number, { requests }: BatchRequest): readonly (readonly [number, WriteRequest | ReadRequest])[] {
    const batch: Open = { handle, replies: requests.map(() => null), missing: requests.length, bytes: 0 };
    const first = -1 - this.#next * handlesOfOne;
    this.#open.set(this.#next, batch);
    this.#next += 1;
    return requests.map((request, at) => [first - at, request] as const);
  }

  /** Collects the answers of this step. A batch is answered when all its requests are. */
  collect(step: Step): void {
    if (this.#open.size === 0) return;
    for (const { handle, body } of step.takeReplies()) {
      const number = Math.floor((-1 - handle) / handlesOfOne);
      const batch = this.#open.get(number);
      if (batch === undefined) {
        step.reply(handle, body);
        continue;
      }
      const at = -1 - handle - number * handlesOfOne;
      // Only the first answer counts (Q2).
      if (batch.replies[at] !== null) continue;
      batch.replies[at] = bounded(batch, body as ClientReply);
      batch.missing -= 1;
      if (batch.missing > 0) continue;
      this.#open.delete(number);
      step.reply(batch.handle, { type: "batch", replies: batch.replies.filter((reply) => reply !== null) });
    }
  }
}

/** Replaces a read's result by a failure if the batch's reply would get too large. Outcomes of writes always pass. */
function bounded(batch: Open, reply: ClientReply): ClientReply {
  if (reply.type !== "result") return reply;
  const bytes = bytesRead(reply.result);
  if (batch.bytes + bytes > limits.store.batchResultBytes) {
    const detail = `the answers to the reads of one batch may have at most ${limits.store.batchResultBytes} bytes: send several batches`;
    return { type: "failed", failure: "too-large", outcome: "not-applied", detail };
  }
  batch.bytes += bytes;
  return reply;
}
