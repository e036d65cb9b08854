/** The sockets of `synod dns`: UDP and TCP on the same address. */
import { createSocket, type Socket as DatagramSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, isIPv6, type AddressInfo, type Server, type Socket } from "node:net";
import { cannotListen, type Endpoint } from "../../program/listening.ts";
import type { Bridge } from "./bridge.ts";
import { bridgeLimits } from "./limits.ts";
import { TcpConnection } from "./tcp.ts";

export interface DnsServer {
  readonly endpoint: Endpoint;
  readonly stop: () => Promise<void>;
}

/** @throws {CommandError} when one of the two ports is not available. */
export async function serveDns(listen: Endpoint, bridge: Bridge, log: (line: string) => void): Promise<DnsServer> {
  const connections = new Set<Socket>();
  const tcp = createServer({ allowHalfOpen: true }, (socket) => {
    connections.add(socket);
    socket.once("close", () => connections.delete(socket));
    new TcpConnection(socket, bridge);
  });
  tcp.maxConnections = bridgeLimits.connections;
  const udp = createSocket(isIPv6(listen.address) ? "udp6" : "udp4");
  udp.on("message", (bytes, { address, port }) => {
    void bridge.answer(bytes, "udp").then((answer) => {
      // Nothing can be sent to port 0. Send errors are ignored, because DNS clients retry their queries.
      if (answer !== null && port !== 0) send(udp, answer, { address, port });
    });
  });
  try {
    const { address, port } = await boundTcp(tcp, listen);
    await boundUdp(udp, { address, port });
    for (const [name, socket] of [
      ["UDP", udp],
      ["TCP", tcp],
    ] as const)
      socket.on("error", (error: Error) => log(`the ${name} socket reports: ${error.message}`));
    const endpoint = { address, port };
    return { endpoint, stop: async () => stopped(udp, tcp, connections) };
  } catch (error) {
    udp.close();
    tcp.close();
    throw cannotListen(listen, error);
  }
}

function send(udp: DatagramSocket, answer: Uint8Array, { address, port }: Endpoint): void {
  try {
    udp.send(answer, port, address, () => undefined);
  } catch {
    // The socket was closed in the meantime.
  }
}

/** TCP is bound before UDP. With port 0 the system chooses the TCP port, and UDP then uses the same number. */
async function boundTcp(server: Server, { address, port }: Endpoint): Promise<Endpoint> {
  const listening = once(server, "listening");
  server.listen(port, address);
  await listening;
  const bound = server.address() as AddressInfo;
  return { address: bound.address, port: bound.port };
}

async function boundUdp(socket: DatagramSocket, { address, port }: Endpoint): Promise<void> {
  const listening = once(socket, "listening");
  socket.bind(port, address);
  await listening;
}

async function stopped(udp: DatagramSocket, tcp: Server, connections: ReadonlySet<Socket>): Promise<void> {
  const closed = Promise.all([once(udp, "close"), once(tcp, "close")]);
  udp.close();
  tcp.close();
  for (const socket of connections) socket.destroy();
  await closed;
}
