/**
 * Limits the memory for the large responses that one gateway builds and sends at once (SPEC L17). A request that reads
 * a range page by page waits before its next page while other responses fill the budget. It polls with its own timer,
 * so it depends on no promise of another request.
 */
import { limits } from "../../../src/support/limits.ts";
import type { GatewayShare } from "../../../src/support/memory/memory-budget.ts";
import { memoryPart } from "../../context.ts";
import { Problem } from "./problems.ts";

interface Share {
  /** The memory that the response needs, in bytes. */
  bytes: number;
  /** When the request last read a page, waited for memory, or sent a part of its response. */
  activeAt: number;
  /** The encoded response while it is sent. */
  body: Uint8Array | null;
}

interface Context {
  /** Identifies the request. Absent in Synod's own work, which sends no response. */
  readonly client?: { readonly request: { readonly signal?: { readonly aborted: boolean } } } | undefined;
  readonly now: () => number;
  readonly after: (ms: number, then: () => void) => unknown;
}

const isStalled = ({ activeAt }: Share, now: number): boolean => now - activeAt >= limits.memory.readerStallMs;

export class LargeResponses {
  /** The memory that each request's response takes, in the order in which the responses became large. */
  readonly #shares = new Map<object, Share>();
  readonly #memory: GatewayShare;

  constructor(memory: GatewayShare) {
    this.#memory = memory;
    memory.onSweep((now) => this.#dropCancelled(now));
  }

  /** Records how many bytes the request has read for its response. @returns whether it must wait to read more. */
  count({ client, now }: Context, readBytes: number): boolean {
    if (client === undefined || readBytes <= limits.memory.largeBodyBytes) return false;
    const share = this.#shares.get(client) ?? { bytes: 0, activeAt: 0, body: null };
    share.bytes = Math.max(share.bytes, readBytes * limits.memory.responseCopies);
    this.#shares.set(client, share);
    this.#report();
    return this.#mustWait(share, now());
  }

  /** Resolves when the request may read more. @throws {Problem} after a long wait, or if its client has left. */
  async awaitRoom({ client, now, after }: Context): Promise<void> {
    const until = now() + limits.memory.largeResponseWaitMs;
    for (;;) {
      const share = client && this.#shares.get(client);
      if (share === undefined) return;
      // A disconnected client stops waiting. Otherwise its retries would queue up responses that nobody reads.
      if (client?.request.signal?.aborted === true) throw new Problem("overloaded", "the client has disconnected");
      if (!this.#mustWait(share, now())) return;
      if (now() >= until) throw new Problem("overloaded", "too many large responses are under way at this gateway");
      await new Promise<void>((resolve) => void after(limits.memory.largeBodyLookMs, resolve));
    }
  }

  has({ client }: Context): boolean {
    return client !== undefined && this.#shares.has(client);
  }

  /** Frees the request's share of the budget, once the request no longer holds the data that it read. */
  release({ client }: Context): void {
    if (client !== undefined && this.#shares.delete(client)) this.#report();
  }

  /** @returns the same response, which keeps its share until the client has taken all of it. */
  async send(context: Context, response: Response): Promise<Response> {
    const share = context.client && this.#shares.get(context.client);
    // Only streamed responses have `Content-Encoding`. They hold one part at a time, so they need no share.
    if (share === undefined || !response.ok || response.body === null || response.headers.has("content-encoding")) {
      this.release(context);
      return response;
    }
    share.body = new Uint8Array(await response.arrayBuffer());
    [share.bytes, share.activeAt] = [share.body.length, context.now()];
    this.#report();
    return new Response(this.#streamOf(context, share, share.body.length), response);
  }

  #streamOf(context: Context, share: Share, expectedLength: number): ReadableStream<Uint8Array> {
    let sent = 0;
    const pull = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
      const { body } = share;
      if (body === null)
        return controller.error(
          new Error("a large response was cut off: its client does not read, and others need the memory"),
        );
      controller.enqueue(body.slice(sent, (sent += limits.memory.responsePartBytes)));
      share.activeAt = context.now();
      if (sent < body.length) return;
      this.release(context);
      controller.close();
    };
    // The Workers runtime sends `expectedLength` as `Content-Length`.
    const source = { pull, cancel: () => this.release(context), expectedLength };
    return new ReadableStream(source, { highWaterMark: 0 });
  }

  /** Whether the request must wait for memory. Also marks it as active, and cuts off stalled responses if needed. */
  #mustWait(share: Share, now: number): boolean {
    share.activeAt = now;
    if (this.#isFull(share)) this.#dropStalled(now);
    return this.#isFull(share);
  }

  /** Whether other responses fill the budget. Later ones count only while being sent, which prevents a deadlock. */
  #isFull(own: Share): boolean {
    let [bytes, isEarlier] = [0, true];
    for (const share of this.#shares.values()) {
      if (share === own) isEarlier = false;
      else if (isEarlier || share.body !== null) bytes += share.bytes;
    }
    return bytes >= Math.min(limits.memory.largeResponsesBytes, this.#memory.roomFor("responses"));
  }

  /** Cuts off responses without recent activity: a client may stop reading, and a cancelled request never ends. */
  #dropStalled(now: number): void {
    for (const [client, share] of this.#shares) {
      if (isStalled(share, now)) this.#cutOff(client, share);
    }
  }

  /** A request that the platform has cancelled before its response must not take the room of other buffers. */
  #dropCancelled(now: number): void {
    for (const [client, share] of this.#shares) {
      if (share.body === null && isStalled(share, now)) this.#cutOff(client, share);
    }
  }

  #cutOff(client: object, share: Share): void {
    share.body = null;
    this.#shares.delete(client);
    this.#report();
  }

  /** Tells the isolate's budget what stays in memory between events. The other copies last only for one event. */
  #report(): void {
    const { lastingCopies, responseCopies } = limits.memory;
    let lasting = 0;
    for (const { body, bytes } of this.#shares.values()) {
      lasting += body?.length ?? Math.ceil((bytes / responseCopies) * lastingCopies);
    }
    this.#memory.hold("responses", lasting);
  }
}

export const largeResponsesOf = memoryPart(({ budget }) => new LargeResponses(budget.gateway));
