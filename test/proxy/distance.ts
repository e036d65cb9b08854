/** A TCP relay on loopback that makes a server seem distant. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";

function forward(from: Socket, to: Socket, delayMs: number): void {
  from.on("data", (bytes) => setTimeout(() => to.write(bytes), delayMs));
  from.on("close", () => setTimeout(() => to.end(), delayMs));
}

export async function atDistance(
  url: string,
  roundTripMs: number,
): Promise<AsyncDisposable & { readonly url: string }> {
  const { protocol, hostname, port } = new URL(url);
  const relay = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: hostname, port: Number(port), noDelay: true });
    client.on("error", () => server.destroy());
    server.on("error", () => client.destroy());
    // The kernel completes TCP's handshake at once, so the first bytes pay for that round trip.
    setTimeout(() => forward(client, server, roundTripMs / 2), roundTripMs);
    forward(server, client, roundTripMs / 2);
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  return {
    url: `${protocol}//127.0.0.1:${(relay.address() as AddressInfo).port}`,
    [Symbol.asyncDispose]: async () => void relay.close(),
  };
}
