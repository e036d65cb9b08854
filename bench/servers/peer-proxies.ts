/**
 * Puts etcd's members behind the same delays as Synod's regions. Each member advertises one address, so it has one
 * proxy. The proxy identifies the sender by the `X-Server-From` header of peer requests. Members never share a
 * connection. A connection without that header is not delayed. Only etcd's probes lack it.
 */
import { once } from "node:events";
import { createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { LinkConnection } from "../../src/launcher/links/connection.ts";
import { Direction } from "../../src/launcher/links/direction.ts";
import { roundTrip, type RoundTrips } from "../../src/launcher/links/round-trips.ts";

interface Dialled {
  readonly target: string;
  readonly there: Direction;
  readonly back: Direction;
  readonly connection: LinkConnection;
  /** The sender's id, as the last request named it. */
  from: string | null;
}

export class PeerProxies {
  readonly #roundTrips: RoundTrips;
  readonly #servers = new Map<string, Server>();
  readonly #open = new Set<Dialled>();
  /** Regions by the id of their member, in hexadecimal. Empty while the members find each other: no delays then. */
  #regionOf: ReadonlyMap<string, string> = new Map();

  constructor(roundTrips: RoundTrips) {
    this.#roundTrips = roundTrips;
  }

  /** @returns the port at which the others reach the member that listens at `targetPort`. */
  async listen(region: string, targetPort: number): Promise<number> {
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (opener) => {
      this.#accept(opener, region, targetPort);
    });
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    this.#servers.set(region, server);
    return (server.address() as AddressInfo).port;
  }

  /** Turns the delays on. @param regionOf the regions by member id. */
  delay(regionOf: ReadonlyMap<string, string>): void {
    this.#regionOf = regionOf;
    for (const dialled of this.#open) this.#place(dialled);
  }

  close(): void {
    for (const server of this.#servers.values()) server.close();
    for (const { connection } of this.#open) connection.destroy();
  }

  #accept(opener: Socket, target: string, targetPort: number): void {
    const there = new Direction("", target, 0);
    const back = new Direction(target, "", 0);
    // This listener runs first, so the request that names the sender is already delayed.
    opener.on("data", (bytes: Buffer) => {
      const from = senderIn(bytes);
      if (from === null || from === dialled.from) return;
      dialled.from = from;
      this.#place(dialled);
    });
    const connection: LinkConnection = new LinkConnection(opener, { there, back, target: targetPort }, () =>
      this.#open.delete(dialled),
    );
    const dialled: Dialled = { target, there, back, connection, from: null };
    this.#open.add(dialled);
  }

  #place({ from, target, there, back }: Dialled): void {
    const region = from === null ? undefined : this.#regionOf.get(from);
    const delayMs = region === undefined ? 0 : roundTrip(this.#roundTrips, region, target) / 2;
    there.set({ delayMs });
    back.set({ delayMs });
  }
}

/** The sender of a request. Null if the bytes are not a request or name no sender. */
export function senderIn(bytes: Buffer): string | null {
  if (!/^(GET|POST) /.test(bytes.toString("latin1", 0, 8))) return null;
  return /\r\nX-Server-From: ([0-9a-f]+)\r\n/i.exec(bytes.toString("latin1", 0, 4096))?.[1]?.toLowerCase() ?? null;
}
