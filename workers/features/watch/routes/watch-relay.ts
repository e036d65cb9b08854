/**
 * Relays the WebSocket of a watch between a client and a replica. A replica knows no tokens. So the gateway stays in
 * between, and closes the socket when an API token loses its permission, or root must show its token again (Z3, Z40).
 */
import { limits } from "../../../../src/support/limits.ts";
import { memoryPart, type RequestContext } from "../../../context.ts";
import { answerSocket } from "../../../http/streams/server-socket.ts";
import type { Conversation, SocketSink } from "../../../http/streams/socket-sink.ts";
import { ConnectionLimit } from "../../../http/streams/connection-limit.ts";

/** WebSocket close codes: 1012 asks the client to reconnect, and 4408 means that it does not read its messages. */
const [reconnect, tooSlow] = [1012, 4408];

/** The watches of the root token and those of API tokens have separate limits. */
const rootWatchesOf = memoryPart(() => new ConnectionLimit());
const tokenWatchesOf = memoryPart(() => new ConnectionLimit());

/** @param context must already have passed the permission check for the watch. */
export function relayWatch(context: RequestContext, headers: Headers, replica: WebSocket): Response {
  const [connections, most] =
    context.access === null
      ? [rootWatchesOf(context), limits.watches.watchSockets]
      : [tokenWatchesOf(context), limits.gateway.relayedWatches];
  return answerSocket(context, headers, connections, most, (client) => relay(client, replica));
}

/**
 * Forwards messages both ways. The replica cannot see what the client leaves unread, so the relay limits that.
 * Ignores `lacksRoom`, because a healthy client also has unread messages in a burst, and closing would not free them.
 */
export function relay(client: SocketSink, replica: WebSocket): Conversation {
  let isOpen = true;
  const end = (): void => {
    if (isOpen) quietly(() => replica.close(1000));
    isOpen = false;
  };
  const close = (code: number, reason: string): void => {
    if (isOpen) quietly(() => client.close(code, reason));
    end();
  };
  replica.addEventListener("message", ({ data }) => {
    if (client.unread > limits.watches.watchUnreadBytes) close(tooSlow, "messages are not read");
    if (isOpen) quietly(() => client.send(String(data)));
  });
  // The codes 1005 and 1006 mean that no code was received. They cannot be sent, so `reconnect` replaces them.
  replica.addEventListener("close", ({ code, reason }) => close(code < 1005 || code > 1006 ? code : reconnect, reason));
  replica.addEventListener("error", () => close(reconnect, "the connection to the replica has failed"));
  replica.accept();
  return { take: (message) => quietly(() => replica.send(message as string | ArrayBuffer)), end };
}

/** Ignores the error of using a socket that has just closed. */
function quietly(use: () => void): void {
  try {
    use();
  } catch {
    // The socket's close event follows, and closes the other socket.
  }
}
