/**
 * Server-Sent Events (WHATWG HTML, section 9.2). The stream asks its source for the next step (a group of events) only
 * when the client has read the last one. So a slow client slows down only its own stream, and nothing is buffered for
 * it. A stream without events sends comments, so that proxies do not close the connection.
 */
import * as v from "valibot";
import { integerBetween } from "../../../src/support/random.ts";
import { limits } from "../../../src/support/limits.ts";
import { jsonLine } from "../responses/json-line.ts";
import { problemSchema } from "../responses/problem-schema.ts";
import { problemDocument, problemOf } from "../responses/problems.ts";
import { isSpent, type RequestContext } from "../../context.ts";
import { about, fields, named } from "../bodies/schemas.ts";
import { streamHeaders } from "./stream-headers.ts";

export interface ServerEvent {
  readonly event: string;
  readonly data: unknown;
  /** The client sends this id as `Last-Event-ID` when it reconnects. One line of text. */
  readonly id?: string;
}

/**
 * The events of a stream, in steps. A step may be empty. The generator returns when there are no more events, and
 * throws a `Problem` if it fails.
 */
export type EventSource = AsyncGenerator<readonly ServerEvent[], void>;

const next = about(
  "The id of the last event that the stream sent. Send it in the header `Last-Event-ID` when you reconnect",
  v.optional(v.string()),
);

/** The events with which any stream can end, for the declarations of routes. */
export const closingEvents = {
  error: named("ErrorEvent", fields({ ...problemSchema.entries, next })),
  slow: named("SlowEvent", fields({ detail: v.string(), next })),
};

type Step = IteratorResult<readonly ServerEvent[], void>;
type Controller = ReadableStreamDefaultController<Uint8Array>;

const headers = {
  "content-type": "text/event-stream",
  ...streamHeaders,
  "x-content-type-options": "nosniff",
};

const encoder = new TextEncoder();

const frame = ({ event, data, id }: ServerEvent): string =>
  `${id === undefined ? "" : `id: ${id}\n`}event: ${event}\ndata: ${jsonLine(data)}\n\n`;

interface Framed {
  readonly bytes: Uint8Array;
  /** The id of the last event that has one. */
  readonly id: string | null;
}

/** Caches encoded steps, so that events which several streams send are encoded once. */
const frames = new WeakMap<readonly ServerEvent[], Framed>();

function framed(step: readonly ServerEvent[]): Framed {
  const known = frames.get(step);
  if (known !== undefined) return known;
  const id = step.findLast((event) => event.id !== undefined)?.id ?? null;
  const made = { bytes: encoder.encode(step.map(frame).join("")), id };
  frames.set(step, made);
  return made;
}

const returnAtOnce = encoder.encode("retry: 1\n\n");
const beat = encoder.encode(": still here\n\n");

/**
 * @param signal fires when the client has disconnected.
 * @throws {Problem} if the source's first step fails: the response is then an ordinary error. A later failure is sent
 * as an `error` event with the problem and, as `next`, the last event id. Then the stream ends. A stream that the
 * client does not read for a long time ends with a `slow` event that has the same fields.
 */
export async function eventStream(
  context: RequestContext,
  signal: AbortSignal,
  source: EventSource,
): Promise<Response> {
  const stream = new EventStream(context, source, await source.next());
  signal.addEventListener("abort", () => stream.end(), { once: true });
  // The source is not asked for a step before the client can take it.
  const body = new ReadableStream<Uint8Array>(stream, { highWaterMark: 0 });
  return new Response(body, { headers });
}

class EventStream {
  readonly #context: RequestContext;
  readonly #source: EventSource;
  /** The source's first events, which were read before the response was created. Null once they are sent. */
  #first: Step | null;
  #lastId: string | null = null;
  #ended = false;
  /** True while `pull` waits for the source, which means that the client is ready for more events. */
  #pulling = false;
  #sentAt = 0;
  #stopWatching = (): void => undefined;

  constructor(context: RequestContext, source: EventSource, first: Step) {
    this.#context = context;
    this.#source = source;
    this.#first = first;
  }

  start(controller: Controller): void {
    const retryMs = integerBetween(this.#context.random, limits.watches.watchRetryMs, 3 * limits.watches.watchRetryMs);
    this.#sendBytes(controller, encoder.encode(`retry: ${retryMs}\n\n`));
    this.#watch(controller, limits.watches.watchBeatMs);
  }

  /** Called when the client can take more. Reads steps until one has events. */
  async pull(controller: Controller): Promise<void> {
    this.#pulling = true;
    try {
      for (let hasSent = false; !hasSent;) {
        if (this.#first === null && isSpent(this.#context)) return this.#renew(controller);
        const step = this.#first ?? (await this.#source.next());
        this.#first = null;
        if (this.#ended) return;
        if (step.done === true) {
          this.end();
          return controller.close();
        }
        const { bytes, id } = framed(step.value);
        this.#lastId = id ?? this.#lastId;
        hasSent = bytes.length > 0;
        if (hasSent) this.#sendBytes(controller, bytes);
      }
    } catch (error) {
      if (this.#ended) return;
      this.end();
      this.#endWith(controller, "error", problemDocument(problemOf(error), "GET"));
    } finally {
      this.#pulling = false;
    }
  }

  #sendBytes(controller: Controller, bytes: Uint8Array): void {
    controller.enqueue(bytes);
    this.#sentAt = this.#context.now();
  }

  /** Checks for silent and for stalled streams from time to time. One timer per step would cost as much as the step. */
  #watch(controller: Controller, afterMs: number): void {
    this.#stopWatching = this.#context.after(afterMs, () => {
      const silentMs = this.#context.now() - this.#sentAt;
      // The client has not read the last event, or that event is still in transit.
      const stalls = !this.#pulling || (controller.desiredSize ?? 0) < 0;
      if (stalls && silentMs >= limits.watches.watchStallMs) return this.#cut(controller);
      if (!stalls && silentMs >= limits.watches.watchBeatMs) this.#sendBytes(controller, beat);
      const leftMs = this.#sentAt + limits.watches.watchBeatMs - this.#context.now();
      this.#watch(controller, leftMs > 0 ? leftMs : limits.watches.watchBeatMs);
    });
  }

  /** Ends the stream before the request exceeds Cloudflare's limits. The client reconnects at once, and resumes. */
  #renew(controller: Controller): void {
    this.end();
    controller.enqueue(returnAtOnce);
    controller.close();
  }

  /** Ends a stalled stream. If the client reads again, it finds a `slow` event with the position to continue from. */
  #cut(controller: Controller): void {
    this.end();
    const detail = `the client read nothing for ${limits.watches.watchStallMs} ms`;
    this.#endWith(controller, "slow", { detail });
  }

  #endWith(controller: Controller, event: string, document: object): void {
    const data = { ...document, ...(this.#lastId === null ? {} : { next: this.#lastId }) };
    controller.enqueue(encoder.encode(frame({ event, data })));
    controller.close();
  }

  cancel(): void {
    this.end();
  }

  /** The client has disconnected, or the stream is complete. The source is not asked for further steps. */
  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#stopWatching();
    this.#source.return().catch(() => undefined);
  }
}
