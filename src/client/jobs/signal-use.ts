/**
 * Tells whether a handler has used its signal: has checked it, or has listened to it (SPEC G9). Such a handler may have
 * stopped early. To hold, copy or log the signal is no use.
 */

const ways = ["aborted", "reason", "throwIfAborted", "addEventListener"];

/** Calls `used` before each use of the signal that JavaScript can see. The signal stays the platform's own object. */
export function onUse(signal: AbortSignal, used: () => void): void {
  for (const name of ways) {
    const get = (): unknown => {
      used();
      return Reflect.get(AbortSignal.prototype, name, signal);
    };
    Object.defineProperty(signal, name, { get, configurable: true });
  }
  // Without this function, `console.log` would read `aborted`.
  Object.defineProperty(signal, Symbol.for("nodejs.util.inspect.custom"), { value: () => "AbortSignal" });
}

let isHidden: boolean | undefined;

/** True if the platform's own functions use a signal unseen, as in Cloudflare Workers. Those of Node are JavaScript. */
export function hidesUse(): boolean {
  if (isHidden !== undefined) return isHidden;
  const { signal } = new AbortController();
  isHidden = true;
  onUse(signal, () => (isHidden = false));
  // The request is never sent.
  void new Request("http://127.0.0.1", { signal });
  return isHidden;
}
