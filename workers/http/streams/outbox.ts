/**
 * The encoded messages of one HTTP stream that its client has not taken yet. They count in the isolate's budget (SPEC
 * L45). The runtime keeps each chunk until the client reads it or disconnects. So it gets only small parts, and the
 * rest of a message can be dropped. Only the encoded bytes count, so a sender must keep no other form of the message.
 */
import { limits } from "../../../src/support/limits.ts";
import { onceForEach } from "../../../src/support/memory/once-for-each.ts";
import type { RequestContext } from "../../context.ts";
import type { Backlog, BacklogCounter } from "../../../src/support/memory/backlogs.ts";

type OutboxContext = Pick<RequestContext, "memory" | "now" | "after">;

interface Message {
  readonly bytes: Uint8Array;
  /** Null if the message is too small to count. */
  readonly counter: BacklogCounter | null;
  readonly onEnd: (() => void) | undefined;
}

/** Streams that send the same bytes share one backlog. */
const backlogOf = onceForEach((bytes: Uint8Array): Backlog => ({ bufferedAmount: bytes.length }));

const isSmall = (bytes: Uint8Array): boolean => bytes.length <= limits.memory.uncountedBacklogBytes;

export class Outbox {
  readonly #context: OutboxContext;
  readonly #cutOff: () => void;
  readonly #messages: Message[] = [];
  /** The bytes of the first message that the client has taken. */
  #takenBytes = 0;
  /** When the client last took a part, and what `timesFull` of the streams was then. */
  #lastRead = { at: 0, timesFull: 0 };
  #cancelLook: (() => void) | null = null;

  /** @param cutOff must abort the response. It is called if the client reads nothing while memory is short. */
  constructor(context: OutboxContext, cutOff: () => void) {
    this.#context = context;
    this.#cutOff = cutOff;
  }

  get isEmpty(): boolean {
    return this.#messages.length === 0;
  }

  hasRoomFor(bytes: Uint8Array, isLatest: boolean): boolean {
    return isSmall(bytes) || this.#context.memory.streams.hasRoomFor(backlogOf(bytes), isLatest);
  }

  /** @param onEnd is called when the client has taken the whole message, or the message is dropped. */
  add(bytes: Uint8Array, onEnd?: () => void): void {
    const counter = isSmall(bytes) ? null : this.#context.memory.streams.track(backlogOf(bytes), this.#context);
    this.#messages.push({ bytes, counter, onEnd });
    counter?.count();
    if (counter === null || this.#cancelLook !== null) return;
    this.#noteRead();
    this.#watchProgress();
  }

  /** @returns the next bytes for the client, or null if there are none. */
  takePart(): Uint8Array | null {
    const [message] = this.#messages;
    if (message === undefined) return null;
    const { bytes } = message;
    const from = this.#takenBytes;
    this.#takenBytes += limits.memory.streamPartBytes;
    if (this.#cancelLook !== null) this.#noteRead();
    // `slice` copies. A view would keep the whole message in memory.
    const part = bytes.length <= limits.memory.streamPartBytes ? bytes : bytes.slice(from, this.#takenBytes);
    if (this.#takenBytes >= bytes.length) this.#removeFirst();
    return part;
  }

  clear(): void {
    while (!this.isEmpty) this.#removeFirst();
  }

  #removeFirst(): void {
    const message = this.#messages.shift();
    this.#takenBytes = 0;
    message?.counter?.end();
    message?.onEnd?.();
    if (!this.isEmpty) return;
    this.#cancelLook?.();
    this.#cancelLook = null;
  }

  #noteRead(): void {
    this.#lastRead = { at: this.#context.now(), timesFull: this.#context.memory.streams.timesFull };
  }

  #watchProgress(): void {
    this.#cancelLook = this.#context.after(limits.memory.memoryRetryMs, () => {
      const isStalled = this.#context.now() - this.#lastRead.at >= limits.memory.readerStallMs;
      const wasFull = this.#context.memory.streams.timesFull > this.#lastRead.timesFull;
      if (!isStalled || !wasFull) return this.#watchProgress();
      this.#cutOff();
      this.clear();
    });
  }
}
