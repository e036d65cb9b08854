/**
 * Closes the idle connections to Synod that have probably died. Connections can die without a sign, and usually all at
 * once, as when a NAT forgets them. Each idle one would then fail a further request. Never closes a connection that is in
 * use. Upholds I23.
 */
import type { Agent, ClientRequest } from "node:http";
import type { Socket } from "node:net";
import { etcdLimits } from "./limits.ts";

export class DeadConnections {
  readonly #agents: readonly Agent[];
  /** When the last request of each connection ended. */
  readonly #idleSince = new WeakMap<Socket, number>();
  /** When each request was sent that has reused a connection, and has no response yet. */
  readonly #unansweredSince = new WeakMap<ClientRequest, number>();

  constructor(agents: readonly Agent[]) {
    this.#agents = agents;
  }

  /** Must be called for each request of the agents. */
  track(request: ClientRequest): void {
    request.once("socket", (socket) => {
      if (request.reusedSocket) this.#unansweredSince.set(request, performance.now());
      request.once("response", () => this.#unansweredSince.delete(request));
      request.once("close", () => {
        this.#idleSince.set(socket, performance.now());
        this.requestEnded(request);
      });
    });
  }

  /**
   * Most clients cancel a call before the bridge's own timeout, so that must also reveal a dead connection. Call this at
   * the cancellation, because the client's retry can arrive before the request has closed.
   */
  requestEnded(request: ClientRequest): void {
    const sentAt = this.#unansweredSince.get(request);
    this.#unansweredSince.delete(request);
    if (sentAt !== undefined && isLongAgo(sentAt)) this.closeIdle();
  }

  /** Keeps the connections that have just carried a response. Otherwise a slow Synod would cause many TLS handshakes. */
  closeIdle(): void {
    const idle = this.#agents.flatMap(({ freeSockets }) => Object.values(freeSockets).flatMap((list) => list ?? []));
    for (const socket of idle) {
      if (isLongAgo(this.#idleSince.get(socket) ?? -Infinity)) socket.destroy();
    }
  }
}

const isLongAgo = (instant: number): boolean => performance.now() - instant >= etcdLimits.suspectMs;
