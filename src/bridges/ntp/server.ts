/** The UDP socket of `synod ntp`. Reads the clock just after a datagram arrives, and just before the answer leaves. */
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIPv6 } from "node:net";
import { cannotListen, type Endpoint } from "../../program/listening.ts";
import { Responder, type ReadClock } from "./responder.ts";

export interface NtpServer {
  readonly endpoint: Endpoint;
  readonly counts: Responder["counts"];
  readonly stop: () => Promise<void>;
}

export async function serveNtp(listen: Endpoint, read: ReadClock, log: (line: string) => void): Promise<NtpServer> {
  const socket = createSocket(isIPv6(listen.address) ? "udp6" : "udp4");
  const responder = new Responder(read);
  socket.on("message", (bytes, { address, port }) => {
    const arrived = read();
    const answer = responder.answer(bytes, address, arrived, performance.now());
    // Nothing can be sent to port 0. Send errors are ignored, because NTP clients retry their requests.
    if (answer !== null && port !== 0) socket.send(answer, port, address, () => undefined);
  });
  await bound(socket, listen);
  socket.on("error", (error) => log(`the UDP socket reports: ${error.message}`));
  const { address, port } = socket.address();
  return {
    endpoint: { address, port },
    counts: responder.counts,
    async stop() {
      const closed = once(socket, "close");
      socket.close();
      await closed;
    },
  };
}

async function bound(socket: Socket, { address, port }: Endpoint): Promise<void> {
  const listening = once(socket, "listening");
  socket.bind(port, address);
  try {
    await listening;
  } catch (error) {
    throw cannotListen({ address, port }, error);
  }
}
