/**
 * Accepts a WebSocket without hibernation, and calls the handlers as the platform does for a hibernating one. Local
 * servers need this, because their runtime keeps the connection of a hibernating socket open after the close frames if
 * the client never sent a message. Must not be used in a deployment, where an awake object is billed.
 */
import { limits } from "../../../../src/support/limits.ts";

export interface SocketHandlers {
  webSocketMessage(socket: WebSocket, message: string | ArrayBuffer): Promise<void>;
  webSocketClose(socket: WebSocket, code: number, reason: string): void;
  webSocketError(socket: WebSocket): void;
}

const policyViolation = 1008;
const internalError = 1011;

/** Messages are handled one after the other, so that the responses have the order of the requests. */
export function acceptAwake(socket: WebSocket, handlers: SocketHandlers): void {
  let handled = Promise.resolve();
  let waitingSize = 0;
  const isOpen = (): boolean => socket.readyState === WebSocket.OPEN;

  socket.addEventListener("message", (event) => {
    if (!isOpen()) return;
    if (waitingSize >= limits.watches.watchWaitingMessages * limits.watches.watchMessageCharacters)
      return handlers.webSocketClose(socket, policyViolation, "too many messages wait for an answer");

    // A short message counts as one of the largest allowed size, so the limit also bounds their number.
    const message = event.data as string | ArrayBuffer;
    const length = typeof message === "string" ? message.length : message.byteLength;
    const size = Math.max(length, limits.watches.watchMessageCharacters);
    waitingSize += size;
    handled = handled
      .then(async () => (isOpen() ? handlers.webSocketMessage(socket, message) : undefined))
      .catch(() => handlers.webSocketClose(socket, internalError, "the replica failed"))
      .finally(() => (waitingSize -= size));
  });

  socket.addEventListener("close", ({ code, reason }) => handlers.webSocketClose(socket, code, reason));
  socket.addEventListener("error", () => handlers.webSocketError(socket));
  socket.accept();
  socket.binaryType = "arraybuffer";
}
