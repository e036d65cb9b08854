/** One call of `fetch` as its process sees it: a response, the parts of its body, or a failure. */
import type { ClientProcess } from "./client-process.ts";

export interface Head {
  readonly status: number;
  readonly headers: Headers;
}

/** A failure as Node's `fetch` reports it. */
const failure = (code: string): TypeError =>
  new TypeError("fetch failed", { cause: Object.assign(new Error(code), { code }) });

export class Exchange {
  readonly response: Promise<Response>;
  /** Called once, when the process closes the connection or dies. */
  onHangUp: () => void = () => undefined;
  readonly #process: ClientProcess;
  readonly #signal: AbortSignal | null | undefined;
  #resolve: (response: Response) => void = () => undefined;
  #reject: (reason: unknown) => void = () => undefined;
  #body: ReadableStreamDefaultController<Uint8Array> | undefined;
  #isOver = false;

  constructor(process: ClientProcess, signal: AbortSignal | null | undefined) {
    this.#process = process;
    this.#signal = signal;
    this.response = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    signal?.addEventListener("abort", this.#abort);
    process.onDeath.add(this.#hangUp);
  }

  /** A whole response arrives after `ms`. */
  respond(ms: number, head: Head, text: string): void {
    this.#after(ms, () => {
      this.#finish();
      this.#resolve(new Response(text === "" ? null : text, head));
    });
  }

  /** A response arrives whose body follows in parts. */
  open(ms: number, head: Head): void {
    this.#after(ms, () => {
      const start = (controller: ReadableStreamDefaultController<Uint8Array>): void => void (this.#body = controller);
      this.#resolve(new Response(new ReadableStream({ start, cancel: this.#hangUp }), head));
    });
  }

  write(ms: number, bytes: Uint8Array): void {
    this.#after(ms, () => this.#body?.enqueue(bytes));
  }

  close(ms: number): void {
    this.#after(ms, () => {
      this.#finish();
      this.#body?.close();
    });
  }

  fail(ms: number, code: "ECONNREFUSED" | "ECONNRESET"): void {
    this.#after(ms, () => {
      this.#finish();
      this.#throw(failure(code));
    });
  }

  #after(ms: number, run: () => void): void {
    this.#process.receive(ms, () => (this.#isOver ? undefined : run()));
  }

  readonly #abort = (): void => {
    this.#hangUp();
    this.#throw(this.#signal?.reason);
  };

  readonly #hangUp = (): void => {
    if (this.#isOver) return;
    this.#finish();
    this.onHangUp();
  };

  #throw(reason: unknown): void {
    this.#reject(reason);
    this.#body?.error(reason);
  }

  #finish(): void {
    this.#isOver = true;
    this.#signal?.removeEventListener("abort", this.#abort);
    this.#process.onDeath.delete(this.#hangUp);
  }
}
