/**
 * Tells whether a handler has used its signal: has checked it, has listened to it, or has passed it to a function that
 * does (SPEC G9). Such a handler may have stopped early. To hold, copy or log the signal is no use.
 */
import { checkOnRead } from "../lifetime/limited.ts";

/**
 * Makes a controller that calls `used` before each use of its signal that JavaScript can see. The signal stays the
 * platform's own object.
 */
export function makeWatchedController(used: () => void): AbortController {
  const controller = new AbortController();
  const { signal } = controller;
  // Node's `abort` reads the signal's state too, which is no use by the handler.
  let isAborting = false;
  checkOnRead(signal, () => {
    if (!isAborting) used();
  });
  const get = (): unknown => {
    used();
    return Reflect.get(AbortSignal.prototype, "addEventListener", signal);
  };
  Object.defineProperty(signal, "addEventListener", { get, configurable: true });
  // Without this function, `console.log` would read `aborted`.
  Object.defineProperty(signal, Symbol.for("nodejs.util.inspect.custom"), { value: () => "AbortSignal" });
  const abort = (reason?: unknown): void => {
    isAborting = true;
    controller.abort(reason);
    isAborting = false;
  };
  return { signal, abort };
}

/** The functions of the web platform that take a signal. No probe sends or receives anything. */
const probes: readonly ((signal: AbortSignal) => unknown)[] = [
  (signal) => new Request("http://127.0.0.1", { signal }),
  (signal) => AbortSignal.any([signal]),
  (signal) => Reflect.set(signal, "onabort", () => undefined),
  (signal) => new EventTarget().addEventListener("probe", () => undefined, { signal }),
  (signal) => new ReadableStream().pipeTo(new WritableStream(), { signal }),
];

function isSeen(probe: (signal: AbortSignal) => unknown): boolean {
  let isUsed = false;
  try {
    probe(makeWatchedController(() => (isUsed = true)).signal);
  } catch {
    // The platform refuses the function, as Workers refuse a signal in some places. No handler can use it either.
    return true;
  }
  return isUsed;
}

/** True if one of the platform's own functions uses a signal unseen, as in Cloudflare Workers. */
export const probeForHiddenUse = (): boolean => !probes.every(isSeen);

let isHidden: boolean | undefined;

export const hidesUse = (): boolean => (isHidden ??= probeForHiddenUse());
