/** Counts what the clients of a gateway's WebSockets leave unread, as a buffer of the isolate's budget (SPEC L45). */
import { limits } from "../../../src/support/limits.ts";
import type { GatewayShare } from "../../../src/support/memory/memory-budget.ts";

interface Timers {
  after(ms: number, then: () => void): () => void;
}

/** The unread bytes of one socket. */
export interface UnreadCounter {
  /** Must be called after each message that the gateway sends. */
  count(): void;
  /** True if the sockets together exceed their room, and this one has at least their average unread. */
  isBehind(): boolean;
  /** Must be called when the socket has closed. */
  end(): void;
}

interface Backlog {
  bytes: number;
  /** False if the socket was not counted since the last sweep of the budget. */
  isFresh: boolean;
}

export class UnreadMessages {
  readonly #memory: GatewayShare;
  /** Those of the sockets that have unread bytes. */
  readonly #backlogs = new Set<Backlog>();
  #bytes = 0;

  constructor(memory: GatewayShare) {
    this.#memory = memory;
    memory.onSweep(() => this.#sweep());
  }

  /** @param socket only its own request may use it, so it is counted by that request's timer. */
  track(socket: { readonly bufferedAmount: number }, timers: Timers): UnreadCounter {
    const backlog: Backlog = { bytes: 0, isFresh: true };
    let hasEnded = false;
    let cancelLook: (() => void) | null = null;
    const count = (): void => {
      this.#set(backlog, hasEnded ? 0 : socket.bufferedAmount);
      if (backlog.bytes === 0 || cancelLook !== null) return;
      cancelLook = timers.after(limits.memory.unreadLookMs, () => {
        cancelLook = null;
        count();
      });
    };
    return {
      count,
      isBehind: () => {
        count();
        return this.#memory.isExceeded("unreadMessages") && backlog.bytes >= this.#bytes / this.#backlogs.size;
      },
      end: () => {
        hasEnded = true;
        cancelLook?.();
        count();
      },
    };
  }

  #set(backlog: Backlog, bytes: number): void {
    backlog.isFresh = true;
    if (bytes === backlog.bytes) return;
    this.#bytes += bytes - backlog.bytes;
    backlog.bytes = bytes;
    if (bytes > 0) this.#backlogs.add(backlog);
    else this.#backlogs.delete(backlog);
    this.#memory.hold("unreadMessages", this.#bytes);
  }

  /** The timer of a cancelled request has stopped, and its socket is gone. */
  #sweep(): void {
    for (const backlog of this.#backlogs) {
      if (backlog.isFresh) backlog.isFresh = false;
      else this.#set(backlog, 0);
    }
  }
}
