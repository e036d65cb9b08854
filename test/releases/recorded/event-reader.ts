/**
 * Reads an open stream of Server-Sent Events or JSON lines. Skips keep-alives, because their number depends on time.
 */
import type { IncomingMessage } from "node:http";
import type { Json } from "./json.ts";

/** Far above what any event takes, also on a busy machine. */
const timeLimitMs = 20_000;

export class EventReader {
  readonly #response: IncomingMessage;
  readonly #keep: (events: readonly Json[]) => void;
  readonly #events: Json[] = [];
  #text = "";
  #ended = false;
  #wake: () => void = () => undefined;

  constructor(response: IncomingMessage, keep: (events: readonly Json[]) => void) {
    this.#response = response;
    this.#keep = keep;
    const separator = /event-stream/.test(response.headers["content-type"] ?? "") ? "\n\n" : "\n";
    response.setEncoding("utf8");
    response.on("data", (text: string) => {
      const blocks = `${this.#text}${text}`.split(separator);
      this.#text = blocks.pop() ?? "";
      for (const block of blocks) {
        const event = separator === "\n" ? parsed(block) : eventIn(block);
        if (event !== null) this.#events.push(event);
      }
      this.#wake();
    });
    for (const end of ["end", "close", "error"]) {
      response.on(end, () => {
        this.#ended = true;
        this.#wake();
      });
    }
  }

  /** Waits for a total of `count` events, or for the end of the stream. @returns the last event. */
  async until(count: number): Promise<Json> {
    const timer = setTimeout(() => {
      this.#ended = true;
      this.#wake();
    }, timeLimitMs);
    while (this.#events.length < count && !this.#ended) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    clearTimeout(timer);
    return this.#events[count - 1] ?? null;
  }

  /** Closes the connection and keeps the received events. */
  close(): void {
    this.#response.destroy();
    this.#keep([...this.#events]);
  }
}

const parsed = (text: string): Json => (text.trim() === "" ? null : (JSON.parse(text) as Json));

/** @returns null for comments, `retry` alone, and progress. */
function eventIn(block: string): Json {
  const fields = Object.fromEntries(
    block.split("\n").flatMap((line) => {
      const [, name, value] = /^(id|event|data): ?(.*)$/.exec(line) ?? [];
      return name === undefined || value === undefined ? [] : [[name, value]];
    }),
  );
  const { event = null, id = null, data } = fields;
  if (data === undefined || event === "progress") return null;
  return { event, id, data: parsed(data) };
}
