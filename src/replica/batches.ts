/** Splits a `batch` message into its requests, and returns their replies together. A handle is a request's number. */
import { limits } from "../support/limits.ts";
import type { BatchRequest, ClientReply, ClientRequest, ReadRequest, WriteRequest } from "./messages.ts";
import type { Step } from "./step.ts";

/** The number of handles reserved for one batch. It exceeds the number of requests that a batch can have. */
const handlesOfOne = 2 * limits.log.batchCommands;

interface Open {
  readonly handle: number;
  readonly replies: (ClientReply | null)[];
  missing: number;
  /** The total size of the read results that this batch has got so far. */
  bytes: number;
  /** True once a result has not fitted. */
  hasOverflowed: boolean;
}

/** True for a write, and for a batch that begins with one. */
export const isWrite = (request: ClientRequest): boolean =>
  (request.type === "batch" ? request.requests[0] : request)?.type === "write";

/** The reason for the failure of a read whose result does not fit its batch's reply. */
export const replyIsFull = `the answers to the reads of one batch may have at most ${limits.store.batchResultBytes} bytes: send several batches`;

const numberOf = (handle: number): number => Math.floor((-1 - handle) / handlesOfOne);

export class Batches {
  /**
   * Open batches by number. Their requests get negative handles, because the replica's caller assigns the positive
   * ones. The first batch uses the handles from -1 down, and each later one begins `handlesOfOne` below.
   */
  readonly #open = new Map<number, Open>();
  #next = 0;

  open(handle: number, { requests }: BatchRequest): readonly (readonly [number, WriteRequest | ReadRequest])[] {
    const batch: Open = {
      handle,
      replies: requests.map(() => null),
      missing: requests.length,
      bytes: 0,
      hasOverflowed: false,
    };
    const first = -1 - this.#next * handlesOfOne;
    this.#open.set(this.#next, batch);
    this.#next += 1;
    return requests.map((request, at) => [first - at, request] as const);
  }

  /** True if the request's batch has a result already, which stays in memory until all its requests are answered. */
  hasResults(handle: number): boolean {
    return (this.#open.get(numberOf(handle))?.bytes ?? 0) > 0;
  }

  /** The bytes that a result may still have, once another result of its batch has not fitted. Otherwise null. */
  remainingRoom(handle: number): number | null {
    const batch = this.#open.get(numberOf(handle));
    return batch?.hasOverflowed === true ? limits.store.batchResultBytes - batch.bytes : null;
  }

  /** Counts a read's result. @returns false if its batch's reply would get too large. Outcomes of writes always fit. */
  admitResult(handle: number, bytes: number): boolean {
    const batch = this.#open.get(numberOf(handle));
    if (batch === undefined) return true;
    const fits = batch.bytes + bytes <= limits.store.batchResultBytes;
    if (fits) batch.bytes += bytes;
    else batch.hasOverflowed = true;
    return fits;
  }

  /** Collects the answers of this step. A batch is answered when all its requests are. */
  collect(step: Step): void {
    if (this.#open.size === 0) return;
    for (const { handle, body } of step.takeReplies()) {
      const number = numberOf(handle);
      const batch = this.#open.get(number);
      if (batch === undefined) {
        step.reply(handle, body);
        continue;
      }
      const at = -1 - handle - number * handlesOfOne;
      // Only the first answer counts (Q2).
      if (batch.replies[at] !== null) continue;
      batch.replies[at] = body as ClientReply;
      batch.missing -= 1;
      if (batch.missing > 0) continue;
      this.#open.delete(number);
      step.reply(batch.handle, { type: "batch", replies: batch.replies.filter((reply) => reply !== null) });
    }
  }
}
