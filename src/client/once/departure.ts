/**
 * Keeps a call of `once` from beginning work that its request cannot finish (SPEC G56). Cloudflare ends a Worker's request
 * 30 s after its visitor has left. Work that is cut off may have used up something that exists only once, such as a
 * refresh token. So such a call only waits for another caller's result. It is not ended, because it may run in a Durable
 * Object, or for another visitor. If it is still running after that limit, it may begin the work again.
 */
import { after } from "../lifetime/limited.ts";
import { isInWorker, waitUntilMs } from "../transport/runtime.ts";

/** A waiting call begins no work later than this after its visitor has left, in ms. That leaves over 20 s for the work. */
const waitingMs = 5_000;
/** A call that begins after its visitor has left gets `waitingMs` too, but not beyond this time after the departure. */
const latestMs = waitUntilMs / 2;
/** A request that still runs this long after its visitor has left is not subject to the limit. */
const survivedMs = waitUntilMs + 2_000;
/** A call looks at the time this often. A listener could run in another request, if the program keeps its client. */
const checkMs = 500;

/** When each request's visitor has left, by `performance.now()`. Null while the visitor is there. */
const departures = new WeakMap<Request, number | null>();

/** Begins to note when the visitor leaves. @param near the client's option of that name. */
export function noteDeparture(near: unknown): void {
  if (!isInWorker() || !(near instanceof Request) || departures.has(near)) return;
  const note = (): void => void departures.set(near, performance.now());
  departures.set(near, null);
  if (near.signal.aborted) note();
  else near.signal.addEventListener("abort", note);
}

/** For how long a call that began at `began` must not begin its work, in ms from now. 0 if it may. */
function restMs(request: Request, began: number): number {
  const leftAt = departures.get(request) ?? null;
  if (leftAt === null) return 0;
  const now = performance.now();
  const lastStart = Math.min(Math.max(leftAt, began) + waitingMs, leftAt + latestMs);
  return now < lastStart ? 0 : Math.max(0, leftAt + survivedMs - now);
}

/**
 * Calls `rest` once the request has too little time left for the work, with the ms for which that holds.
 * @param began when the call began, by `performance.now()`.
 * @returns a function that stops watching.
 */
export function onShortOfTime(near: unknown, began: number, rest: (ms: number) => void): () => void {
  let cancel = (): void => undefined;
  const check = (request: Request): void => {
    const ms = restMs(request, began);
    if (ms > 0) rest(ms);
    else cancel = after(checkMs, () => check(request));
  };
  if (isInWorker() && near instanceof Request) check(near);
  return () => cancel();
}
