/** Types for a WebSocket that the gateway answers, independent of the platform. `server-socket.ts` implements them. */

export interface SocketSink<Message = string> {
  /** Bytes that were sent and that the client has not received yet. */
  readonly unread: number;
  /** True if memory is short, and this client has left enough unread to count. */
  readonly lacksRoom: boolean;
  readonly send: (message: Message) => void;
  readonly close: (code: number, reason: string) => void;
}

export interface Conversation {
  readonly take: (message: unknown) => void;
  /** Called once, when the connection has closed. */
  readonly end: () => void;
}
