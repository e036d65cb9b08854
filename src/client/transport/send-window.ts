/**
 * Limits the bytes that one client has under way (SPEC G40). Without a limit, all writes of a burst advance together,
 * time out together, and are sent again. A request waits here before its first attempt, and keeps its room through its
 * retries. This file sets no timer: the caller's own deadline or signal ends a wait.
 */
import { sharingLimits as limits } from "../../support/limits/sharing.ts";
import { isInWorker } from "./runtime.ts";

/** A request that wants to be sent. Times are by `performance.now()`. */
export interface Upload {
  /** The length of the body, in characters or bytes. */
  readonly size: number;
  /** The number of calls that share the request. */
  readonly calls: number;
  /** When the call began. Earlier calls go first. */
  readonly began: number;
  readonly deadline: number;
}

export interface Turn {
  /** Null if the request may be sent at once. Does not resolve if the request could not finish by its deadline. */
  readonly wait: Promise<void> | null;
  /** Gives up the wait, or frees the room. Must be called once the request has ended. */
  readonly leave: (hasSucceeded?: boolean) => void;
}

class SendWindow {
  readonly #waiting: { readonly upload: Upload; readonly resolve: () => void }[] = [];
  /** The requests under way, and when each has started. */
  readonly #open = new Map<Upload, number>();
  #openSize = 0;
  /** How long the slower ones of the recent requests have taken. */
  #recentMs = 0;

  get isIdle(): boolean {
    return this.#open.size === 0;
  }

  enter(upload: Upload): Turn["wait"] {
    if (this.#openSize < limits.windowSize) {
      this.#start(upload);
      return null;
    }
    const at = this.#waiting.findLastIndex((other) => other.upload.began <= upload.began) + 1;
    return new Promise((resolve) => void this.#waiting.splice(at, 0, { upload, resolve }));
  }

  leave(upload: Upload, hasSucceeded: boolean): void {
    const [startedAt, now] = [this.#open.get(upload), performance.now()];
    if (startedAt === undefined) {
      const at = this.#waiting.findIndex((one) => one.upload === upload);
      if (at >= 0) this.#waiting.splice(at, 1);
      return;
    }
    this.#open.delete(upload);
    this.#openSize -= upload.size;
    this.#recentMs = Math.max(now - startedAt, 0.9 * this.#recentMs);
    while (this.#openSize < limits.windowSize) {
      const at = this.#waiting.findIndex(
        (one) => one.upload.deadline - now >= this.#neededMs(one.upload, hasSucceeded),
      );
      const [next] = at < 0 ? [] : this.#waiting.splice(at, 1);
      if (next === undefined) return;
      this.#start(next.upload);
      next.resolve();
    }
  }

  /**
   * A request that is sent just before its deadline only adds load, and leaves its caller with an unknown outcome.
   * While Synod works, fewer bytes need less time. So one slow window does not end the whole burst.
   */
  #neededMs({ size }: Upload, isWorking: boolean): number {
    const fullness = isWorking ? Math.min(1, (this.#openSize + size) / limits.windowSize) : 1;
    return Math.min(1.5 * this.#recentMs * fullness, limits.lastSendMs);
  }

  #start(upload: Upload): void {
    this.#open.set(upload, performance.now());
    this.#openSize += upload.size;
  }
}

/** Has a window for each route and size of calls, so that a burst delays neither other features nor smaller calls. */
export class SendWindows {
  readonly #windows = new Map<string, SendWindow>();

  /** @param path only its first segment counts. @returns null if the calls are too small to count. */
  enter(path: string, upload: Upload): Turn | null {
    const callSize = upload.size / upload.calls;
    if (callSize <= limits.uncountedCallSize) return null;
    const name = `${callSize > limits.callCharacters} ${path.split(/[/?]/, 2)[1]}`;
    const window = this.#windows.get(name) ?? new SendWindow();
    const forget = (): void => {
      if (this.#windows.get(name) === window) this.#windows.delete(name);
    };
    // G14: after this microtask a Worker may run another of its requests, which must not wait for this one.
    if (window.isIdle && isInWorker()) void Promise.resolve().then(forget);
    this.#windows.set(name, window);
    const leave = (hasSucceeded = false): void => {
      window.leave(upload, hasSucceeded);
      if (window.isIdle) forget();
    };
    return { wait: window.enter(upload), leave };
  }
}
