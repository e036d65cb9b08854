/**
 * A long response of JSON lines. Each write waits until the client can take the line. So a slow client slows down only
 * its own watches, and only their current lines are held in memory.
 */
import { limits } from "../../../../src/support/limits.ts";
import type { RequestContext } from "../../../context.ts";
import { jsonLine } from "../../../http/responses/json-line.ts";
import { Outbox } from "../../../http/streams/outbox.ts";
import { streamHeaders } from "../../../http/streams/stream-headers.ts";
import { streamError } from "../errors.ts";
import { supervise } from "../../../http/permissions/supervision.ts";

const encoder = new TextEncoder();

export class JsonStream {
  readonly #context: RequestContext;
  readonly #gone = new AbortController();
  #controller: ReadableStreamDefaultController<Uint8Array> | null = null;
  readonly #outbox: Outbox;
  /** Called when there is a line, or when the answer ends. */
  #wake: (() => void) | null = null;
  #closing = false;
  #writtenAt: number;
  /** Cancels the timer that ends the answer of a client that does not read. */
  #stopStalling: () => void = () => undefined;
  readonly #stopSupervising: () => void;

  constructor(context: RequestContext, signal: AbortSignal) {
    this.#context = context;
    this.#outbox = new Outbox(context, () => this.#cut());
    this.#writtenAt = context.now();
    signal.addEventListener("abort", () => this.#end(), { once: true });
    // Z3: the stream ends when its API token expires or is revoked, even while it only waits for the client.
    this.#stopSupervising = supervise(context, [], (why) => void this.fail(why));
    if (signal.aborted) this.#end();
  }

  /** Fires when the client has disconnected or the answer has ended. */
  get gone(): AbortSignal {
    return this.#gone.signal;
  }

  response(): Response {
    const body = new ReadableStream<Uint8Array>(
      {
        start: (controller) => {
          this.#controller = controller;
        },
        pull: async () => this.#pull(),
        cancel: () => this.#end(),
      },
      // No line is requested before the client can take it.
      { highWaterMark: 0 },
    );
    return new Response(body, { headers: { "content-type": "application/json", ...streamHeaders } });
  }

  /** True if nothing was written for a long time. A disconnected client is noticed only by writing. */
  get tooSilent(): boolean {
    return this.#context.now() - this.#writtenAt > limits.compat.etcdSilenceMs;
  }

  /** Settles when the client has taken the line or disconnected. */
  async write(line: object): Promise<void> {
    return this.#send(`${jsonLine(line)}\n`);
  }

  /** Writes a space, which JSON allows between lines. */
  async blank(): Promise<void> {
    return this.#send(" ");
  }

  async #send(text: string): Promise<void> {
    if (this.#gone.signal.aborted || this.#closing) return;
    this.#writtenAt = this.#context.now();
    const bytes = encoder.encode(text);
    // With `await`, the text would stay in memory while the client reads.
    return new Promise<void>((written) => {
      this.#outbox.add(bytes, written);
      this.#wake?.();
    });
  }

  /** Ends the answer after the waiting lines. */
  close(): void {
    this.#closing = true;
    this.#wake?.();
  }

  /** Ends the answer with an error as the last line. */
  async fail(error: unknown): Promise<void> {
    const errorWritten = this.write(streamError(error));
    this.close();
    await errorWritten;
  }

  async #pull(): Promise<void> {
    this.#stopStalling();
    const part = await this.#next();
    if (this.#gone.signal.aborted) return;
    if (part === null) {
      this.#controller?.close();
      return this.#end();
    }
    this.#controller?.enqueue(part);
    this.#stopStalling = this.#context.after(limits.watches.watchStallMs, () => this.#cut());
  }

  async #next(): Promise<Uint8Array | null> {
    while (this.#outbox.isEmpty && !this.#closing && !this.#gone.signal.aborted) {
      await new Promise<void>((wake) => {
        this.#wake = wake;
      });
    }
    return this.#outbox.takePart();
  }

  /** Aborts the response, because the client has stopped reading. */
  #cut(): void {
    if (this.#gone.signal.aborted) return;
    this.#controller?.error(new Error("the client does not read the answer"));
    this.#end();
  }

  #end(): void {
    if (this.#gone.signal.aborted) return;
    this.#stopStalling();
    this.#stopSupervising();
    this.#gone.abort();
    this.#outbox.clear();
    this.#wake?.();
  }
}
