/**
 * Streams over a WebSocket, like etcd's gateway offers them to browsers. Each text from the client is a message of the
 * stream, and each line of the answer is sent as one text.
 */
import { limits } from "../../../../src/support/limits.ts";
import { acceptedProtocol } from "../../../http/streams/sockets.ts";
import type { EtcdCall } from "../calls.ts";
import { streamError } from "../errors.ts";

/** A call whose messages come in a body that may stay open. */
export type Streaming = (call: EtcdCall, body: ReadableStream<Uint8Array> | null) => Promise<Response>;

const encoder = new TextEncoder();

export function overSocket(call: EtcdCall, stream: Streaming): Response {
  const [client, server] = Object.values(new WebSocketPair());
  if (client === undefined || server === undefined) throw new Error("a pair of sockets has two");
  const gone = new AbortController();
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
  const messages = writable.getWriter();
  let waiting = 0;
  const end = (): void => {
    gone.abort();
    messages.close().catch(() => undefined);
  };
  server.addEventListener("message", ({ data }) => {
    const bytes = typeof data === "string" ? encoder.encode(`${data}\n`) : new Uint8Array(0);
    waiting += bytes.length;
    // Limits the memory for a client that sends faster than its messages are processed.
    if (waiting > limits.compat.etcdBodyBytes) server.close(1009, "too many messages are waiting");
    else messages.write(bytes).then(() => (waiting -= bytes.length), end);
  });
  server.addEventListener("close", end);
  server.addEventListener("error", end);
  server.accept();
  const signal = AbortSignal.any([call.signal, gone.signal]);
  call.context.afterwards(answer(server, { ...call, signal }, stream, readable));
  return new Response(null, { status: 101, webSocket: client, headers: acceptedProtocol(call.headers) });
}

async function answer(
  socket: WebSocket,
  call: EtcdCall,
  stream: Streaming,
  messages: ReadableStream<Uint8Array>,
): Promise<void> {
  try {
    const { body } = await stream(call, messages);
    const decoder = new TextDecoder();
    let rest = "";
    for await (const bytes of untilGone(body, call.signal)) {
      const lines = `${rest}${decoder.decode(bytes, { stream: true })}`.split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) if (line.trim() !== "") socket.send(line);
    }
  } catch (error) {
    if (!call.signal.aborted) socket.send(JSON.stringify(streamError(error)));
  }
  if (!call.signal.aborted) socket.close(1000, "the stream has ended");
}

/** Reads a body until its client disconnects. */
async function* untilGone(
  body: ReadableStream<Uint8Array> | null,
  gone: AbortSignal,
): AsyncGenerator<Uint8Array, void> {
  const reader = body?.getReader();
  const cancel = (): void => void reader?.cancel().catch(() => undefined);
  // A client may leave before its first message. A read that never ends would keep the request in memory for good.
  if (gone.aborted) return cancel();
  gone.addEventListener("abort", cancel, { once: true });
  for (;;) {
    const next = await reader?.read();
    if (next === undefined || next.done) return;
    yield next.value;
  }
}
