/**
 * Reads the rest of the body of a refused request. Otherwise the runtime closes the connection, and clients that send
 * everything before they read see a broken connection instead of the response. The bytes are not kept.
 */
import { limits } from "../../../src/support/limits.ts";
import { partsOf } from "../routing/paths.ts";

/** The runtime itself still reads this many bytes of a request's body after the response was sent. */
export const acceptedBytes = 64 * 1024;

/** Whether the client could miss a response that is sent before its body has been read. */
function sendsMuch({ headers, method }: Request): boolean {
  // `Expect: 100-continue` makes no difference: Python sends its body without waiting.
  const announced = headers.get("content-length");
  if (announced === null) return method !== "GET" && method !== "HEAD";
  return Number(announced) > acceptedBytes && Number(announced) <= limits.requests.discardedBytes;
}

/** True if the handler left the body unread. A POST of unknown length may be a stream that is still being read. */
function ignoresBody(request: Request): boolean {
  const { method } = request;
  return method !== "GET" && !request.bodyUsed && (method !== "POST" || request.headers.has("content-length"));
}

/**
 * @param mayStayOpen whether a client of this path may leave its body open until it has read the response.
 * @returns the response. If that is an error or ignores the body, the rest of the body is read and discarded first.
 */
export async function drainUnreadBody(
  request: Request,
  answer: Promise<Response> | Response,
  mayStayOpen: (path: string) => boolean,
): Promise<Response> {
  const response = await answer;
  if (!(response.status >= 400 || ignoresBody(request)) || !sendsMuch(request)) return response;
  const isOpen = !request.headers.has("content-length") && mayStayOpen(partsOf(request.url).path);
  await (isOpen ? discardWhileSent : discard)(request.body);
  return response;
}

/** Like `discard`, but stops when little data arrives: the client is then assumed to be waiting for the response. */
export async function discardWhileSent(body: ReadableStream<Uint8Array> | null): Promise<void> {
  if (body === null || body.locked) return;
  const reader = body.getReader();
  const stop = (): void => void reader.cancel().catch(() => undefined);
  let timer = setTimeout(stop, limits.requests.openBodyMs);
  try {
    for (let size = 0, expected = acceptedBytes; size <= limits.requests.discardedBytes;) {
      const { done, value } = await reader.read();
      if (done) return;
      size += value.length;
      if (size < expected) continue;
      expected = size + acceptedBytes;
      clearTimeout(timer);
      timer = setTimeout(stop, limits.requests.largeOpenBodyMs);
    }
    stop();
  } catch {
    // The timer has cancelled the read, or the client has disconnected.
  } finally {
    clearTimeout(timer);
  }
}

/** Reads and drops the rest of a body. Cancels the stream after `discardedBytes`. */
export async function discard(body: ReadableStream<Uint8Array> | null): Promise<void> {
  if (body === null || body.locked) return;
  const reader = body.getReader({ mode: "byob" });
  let buffer = new Uint8Array(acceptedBytes);
  try {
    for (let size = 0; size <= limits.requests.discardedBytes;) {
      const { done, value } = await reader.read(buffer);
      if (done) return;
      size += value.length;
      buffer = new Uint8Array(value.buffer);
    }
    await reader.cancel();
  } catch {
    // The client has disconnected, so nobody waits for the response.
  } finally {
    reader.releaseLock();
  }
}
