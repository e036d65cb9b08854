/**
 * Wraps an async generator for `for await`, so that it can be stopped at any time.
 *
 * A bare generator handles `return` only after its pending `next`, and a quiet watch may never finish that. So the
 * generator gets a signal, which aborts in three cases:
 * - The loop is left. The request behind the stream ends at once.
 * - The caller's signal aborts. The loop throws the signal's reason.
 * - The client is closed. An endless stream ends without an error, and a finite one throws `closed`.
 */
import { asyncDispose } from "../lifetime/dispose.ts";
import { SynodError } from "../error.ts";
import { onEnd, type Lifetime } from "../lifetime/limited.ts";

type Generate<Item> = (signal: AbortSignal) => AsyncGenerator<Item, void>;

/** A generator that has started. */
interface Running<Item> {
  readonly items: AsyncGenerator<Item, void>;
  /** The signal that the generator has got. */
  readonly signal: AbortSignal;
  /** Aborts `signal`, and stops listening to the client and to the caller's signal. */
  readonly end: (reason: unknown) => void;
}

/**
 * A sequence that you read with `for await`. The stream sends its first request when the loop starts, and leaving the
 * loop closes the connection. If you close the client, a loop over an endless stream, such as a watch, ends without an
 * error. A loop over a finite stream, such as `pages`, throws `closed`, so that you do not mistake a partial result for
 * a complete one.
 */
export class Stream<Item> implements AsyncIterableIterator<Item> {
  readonly #lifetime: Lifetime;
  readonly #signal: AbortSignal | undefined;
  readonly #generate: Generate<Item>;
  /** Null before the start, and after the end. */
  #running: Running<Item> | null = null;
  readonly #isFinite: boolean;
  #isClosed = false;
  /** The first item, from its request until the loop takes it. */
  #first: Promise<IteratorResult<Item, void>> | undefined;
  /** Settles when the first item has arrived, or the stream has failed before that. */
  #arrival: Promise<void> | undefined;

  /** @internal Nothing starts before the first item is asked for. */
  constructor(lifetime: Lifetime, signal: AbortSignal | undefined, generate: Generate<Item>, isFinite = false) {
    this.#isFinite = isFinite;
    this.#lifetime = lifetime;
    this.#signal = signal;
    this.#generate = generate;
  }

  /** Returns the stream itself, so that `for await` can read the stream. */
  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Waits for the next item. `for await` calls this method for you. */
  async next(): Promise<IteratorResult<Item, undefined>> {
    if (this.#isClosed) return { done: true, value: undefined };
    try {
      const { items, signal } = this.#start();
      signal.throwIfAborted();
      const next = this.#first ?? items.next();
      this.#first = undefined;
      const { done, value } = await next;
      if (done !== true) return { done: false, value: value as Item };
      this.#finish();
    } catch (error) {
      const wasLeft = this.#isClosed;
      const endsWithClient = !this.#isFinite && SynodError.is(error, "closed");
      this.#finish();
      if (!wasLeft && !endsWithClient) throw error;
    }
    return { done: true, value: undefined };
  }

  /** Stops the stream. `for await` calls this method when you leave the loop. */
  async return(): Promise<IteratorResult<Item, undefined>> {
    this.#finish();
    return { done: true, value: undefined };
  }

  /** Stops the stream at the end of an `await using` block. */
  async [asyncDispose](): Promise<void> {
    this.#finish();
  }

  /** @internal Starts the stream, and waits for its first item without taking it from the loop. */
  protected async firstArrival(): Promise<void> {
    if (!this.#isClosed) this.#start();
    if (this.#arrival === undefined) throw new SynodError("closed", "the stream was stopped before it started");
    return this.#arrival;
  }

  /** Starts the generator and asks for its first item, unless it is running already. */
  #start(): Running<Item> {
    if (this.#running !== null) return this.#running;
    this.#signal?.throwIfAborted();

    const controller = new AbortController();
    const remove = onEnd(this.#lifetime, this.#signal, (reason) => {
      // The error of a closed client has an outcome, in case it has interrupted a write. A stream only reads.
      const isClientClosed = reason !== this.#signal?.reason && SynodError.is(reason);
      controller.abort(isClientClosed ? reason.withOutcome(undefined) : reason);
    });
    const end = (reason: unknown): void => {
      remove();
      controller.abort(reason);
    };

    this.#running = { items: this.#generate(controller.signal), signal: controller.signal, end };
    this.#first = this.#running.items.next();
    this.#arrival = this.#first.then(() => undefined);
    // `firstArrival` starts a stream without a loop. If that stream fails, no call of `next` would clean up.
    this.#arrival.catch(end);
    return this.#running;
  }

  #finish(): void {
    this.#isClosed = true;
    const running = this.#running;
    this.#running = null;
    running?.end(new SynodError("closed", "the loop was left"));
    // If the generator is suspended at a `yield`, this lets it close its connection.
    running?.items.return().catch(() => undefined);
  }
}
