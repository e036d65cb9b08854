/** A TCP relay on loopback that gives clients of any protocol the same faults. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";

export class Link {
  /** `deaf` drops answers, `silent` drops all bytes, and `refusing` closes new connections. */
  state: "open" | "deaf" | "silent" | "refusing" = "open";
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer();

  /** @returns the port for clients. */
  async listen(target: number): Promise<number> {
    this.#server.on("connection", (client) => {
      if (this.state === "refusing") return void client.destroy();
      const server = connect(target, "127.0.0.1");
      this.#relay(client, server, ["open", "deaf"]);
      this.#relay(server, client, ["open"]);
    });
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return (this.#server.address() as AddressInfo).port;
  }

  /** Breaks all connections, and continues in `state`. */
  cut(state: Link["state"]): void {
    this.state = state;
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.cut("refusing");
    this.#server.close();
  }

  #relay(from: Socket, to: Socket, passing: readonly Link["state"][]): void {
    this.#sockets.add(from);
    from.on("data", (bytes) => passing.includes(this.state) && to.write(bytes));
    from.on("error", () => undefined).on("close", () => to.destroy());
  }
}
