/**
 * A long poll: Synod holds a request until something happens, or until the wait that the request names is over.
 *
 * Say a wait of 30 s breaks after 20 s. A retry that asked for 30 s again would outlast the call's timeout. So this
 * class tracks the wait, and each attempt asks only for the time that is left.
 */
import type { AttemptParts, Request } from "./request.ts";

/** Returns the path, body or headers with which an attempt asks for a wait of these whole seconds. */
type Encode = (seconds: number) => AttemptParts;

export class LongPoll {
  /** Time that a test has skipped. It counts as waited. */
  skippedMs = 0;
  readonly #began = performance.now();
  readonly #waitMs: number;
  readonly #timeoutMs: number;

  /** Starts the wait. @param timeoutMs how long the call may last after the end of the wait. */
  constructor(seconds: number, timeoutMs: number) {
    this.#waitMs = seconds * 1000;
    this.#timeoutMs = timeoutMs;
  }

  get waitedMs(): number {
    return performance.now() - this.#began + this.skippedMs;
  }

  get leftMs(): number {
    return Math.max(0, this.#waitMs - this.waitedMs);
  }

  /**
   * The time that is left, in whole seconds. Rounding up takes time from the timeout that follows the wait. If it would
   * take more than half of that, the time is rounded down.
   */
  get leftSeconds(): number {
    const { leftMs } = this;
    const affordable = Math.floor((leftMs + this.#timeoutMs / 2) / 1000);
    return Math.min(Math.ceil(leftMs / 1000), affordable, Number.MAX_SAFE_INTEGER);
  }

  /** The fields of a `Request` that make it wait. @param mostSeconds the longest wait of one attempt. */
  request(encode: Encode, mostSeconds = Infinity): Required<Pick<Request, "prepare" | "waitMs" | "timeoutMs">> {
    const nextSeconds = (): number => Math.min(mostSeconds, this.leftSeconds);
    const prepare = (): AttemptParts => {
      const seconds = nextSeconds();
      return { ...encode(seconds), waitMs: seconds * 1000 };
    };
    return { prepare, waitMs: nextSeconds() * 1000, timeoutMs: this.leftMs + this.#timeoutMs };
  }

  /**
   * As `request`, for a lock or an election, whose body names the wait. Synod recognises a retry only if its body is
   * unchanged. So a header states the time that is left.
   */
  waitListRequest(secondsInBody: number): ReturnType<LongPoll["request"]> {
    const encode = (): AttemptParts => {
      const { leftSeconds } = this;
      return leftSeconds === secondsInBody ? {} : { headers: { "synod-wait-left": String(leftSeconds) } };
    };
    return this.request(encode, secondsInBody);
  }
}

/** Appends the parameter `wait` to a path. */
export const waitInQuery =
  (path: string): Encode =>
  (seconds) => ({ path: `${path}${path.includes("?") ? "&" : "?"}wait=${seconds}` });
