/** Puts a client at a distance from a server, with the same delays as between Synod's regions. */
import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { LinkConnection } from "../../src/launcher/links/connection.ts";
import { Direction } from "../../src/launcher/links/direction.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";

/** @param url a server on this machine. @returns a URL at which it is `roundTripMs` away. */
export async function startDelayProxy(resources: Resources, url: string, roundTripMs: number): Promise<string> {
  const route = {
    there: new Direction("client", "server", roundTripMs / 2),
    back: new Direction("server", "client", roundTripMs / 2),
    target: Number(new URL(url).port),
  };
  const open = new Set<LinkConnection>();
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (opener) => {
    const connection: LinkConnection = new LinkConnection(opener, route, () => open.delete(connection));
    open.add(connection);
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  resources.add(() => {
    server.close();
    for (const connection of open) connection.destroy();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
