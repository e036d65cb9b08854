/**
 * A WebSocket that the gateway serves itself. It counts against a `ConnectionLimit`, and sends only valid close frames.
 * It closes with 4401 when its API token is revoked or expires, and with 4403 when the token loses a permission that
 * the request needs (SPEC Z3).
 */
import { closeReason } from "./close-reason.ts";
import type { Conversation, SocketSink } from "./socket-sink.ts";
import type { ConnectionLimit } from "./connection-limit.ts";
import { acceptedProtocol } from "./sockets.ts";
import { supervise } from "../permissions/supervision.ts";
import { problemKind } from "../responses/problems.ts";
import type { RequestContext } from "../../context.ts";

/** The close code "Try Again Later": the client may reconnect at once. */
const tryAgainLater = 1013;

/** @param most the limit for `connections`. At the limit, the connection that was silent longest is closed. */
export function answerSocket(
  context: RequestContext,
  headers: Headers,
  connections: ConnectionLimit,
  most: number,
  converse: (sink: SocketSink<string | ArrayBufferView<ArrayBuffer>>) => Conversation,
): Response {
  const [client, server] = Object.values(new WebSocketPair());
  if (client === undefined || server === undefined) throw new Error("a pair of sockets has two");
  const unread = context.memory.unreadMessages.track(server, context);
  const sink: SocketSink<string | ArrayBufferView<ArrayBuffer>> = {
    get unread() {
      return server.bufferedAmount;
    },
    get lacksRoom() {
      return unread.lacksRoom();
    },
    send: (message) => {
      server.send(message);
      unread.count();
    },
    close: (code, reason) => server.close(code, closeReason(reason)),
  };
  const conversation = converse(sink);
  // Another request resolves this promise, but its callback runs in this request, which alone may use the socket.
  const { promise: givesWay, resolve: giveWay } = Promise.withResolvers<void>();
  const connection = connections.take(most, giveWay);
  let ended = false;
  const leave = (): void => {
    connection.leave();
    unread.end();
    stopSupervising();
    if (!ended) conversation.end();
    ended = true;
  };
  const stopSupervising = supervise(context, [], ({ code, message }) => {
    leave();
    const { status } = problemKind(code);
    if (server.readyState === WebSocket.OPEN) sink.close(status < 500 ? 4000 + status : tryAgainLater, message);
  });
  const closeForAnother = (): void => {
    if (ended) return;
    leave();
    sink.close(tryAgainLater, "too many connections: this one was silent longest");
  };
  // The socket may have closed in the meantime. Closing it again throws.
  givesWay.then(closeForAnother).catch(() => undefined);
  server.addEventListener("message", ({ data }) => {
    // Called first, because the handler may need the time of arrival.
    if (!ended) conversation.take(data);
    connection.markActive();
  });
  // The runtime answers close frames by itself.
  server.addEventListener("close", leave);
  server.addEventListener("error", leave);
  server.accept();
  server.binaryType = "arraybuffer";
  return new Response(null, { status: 101, webSocket: client, headers: acceptedProtocol(headers) });
}
