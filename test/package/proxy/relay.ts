/**
 * A TCP relay on loopback that stands for the internet. Before nginx, it is a distant or slow line whose connections can
 * die. Behind nginx, it is an edge that answers with error pages.
 */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";

export interface Line {
  readonly roundTripMs?: number;
  /** The speed of each direction, which all connections share. */
  readonly bitsPerSecond?: number;
}

interface Pair {
  readonly client: Socket;
  readonly server: Socket;
  isSilent: boolean;
}

/** A slow line passes on pieces of this size, like packets. */
const packetBytes = 1400;

export class Relay implements AsyncDisposable {
  url = "";
  /** The connections so far. */
  opened = 0;
  isFirstOpen = false;
  /** The error pages that were sent. */
  pages = 0;
  readonly #server = createServer({ noDelay: true }, (client) => this.#accept(client));
  readonly #target: URL;
  readonly #pairs = new Set<Pair>();
  /** When each direction has sent all that it was given. */
  readonly #busyUntil = { up: 0, down: 0 };
  #line: Line;
  #fault = { status: 0, pagesLeft: 0, spared: 0 };

  private constructor(url: string, line: Line) {
    this.#target = new URL(url);
    this.#line = line;
  }

  static async to(url: string, line: Line = {}): Promise<Relay> {
    const relay = new Relay(url, line);
    await once(relay.#server.listen(0, "127.0.0.1"), "listening");
    relay.url = `${relay.#target.protocol}//127.0.0.1:${(relay.#server.address() as AddressInfo).port}`;
    return relay;
  }

  setLine(line: Line): void {
    this.#line = line;
  }

  /** The open connections carry nothing more, and neither end is told. New ones work. */
  silence(): void {
    for (const pair of this.#pairs) pair.isSilent = true;
  }

  reset(): void {
    for (const { client } of this.#pairs) client.resetAndDestroy();
  }

  /**
   * Answers connections with a page of Cloudflare's kind. nginx opens a connection for each request.
   * @param spared the connections that are passed on before the first page.
   */
  sendErrorPages(status: number, count: number, spared = 0): void {
    this.#fault = { status, pagesLeft: count, spared };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close();
    for (const { client, server } of this.#pairs) for (const socket of [client, server]) socket.destroy();
  }

  #accept(client: Socket): void {
    this.opened += 1;
    this.#fault.spared -= 1;
    if (this.#fault.spared < 0 && this.#fault.pagesLeft > 0) return this.#sendErrorPage(client);

    const server = connect({ host: this.#target.hostname, port: Number(this.#target.port), noDelay: true });
    const pair = { client, server, isSilent: false };
    this.#pairs.add(pair);
    for (const socket of [client, server]) socket.on("error", () => undefined);
    client.on("close", () => this.#pairs.delete(pair));
    if (this.opened === 1) {
      this.isFirstOpen = true;
      client.on("close", () => (this.isFirstOpen = false));
    }

    // The kernel completes TCP's handshake at once, so the first bytes pay for that round trip.
    this.#forward(pair, "up", performance.now() + (this.#line.roundTripMs ?? 0));
    this.#forward(pair, "down", 0);
  }

  #forward(pair: Pair, direction: "up" | "down", notBefore: number): void {
    const [from, to] = direction === "up" ? [pair.client, pair.server] : [pair.server, pair.client];

    // Timers of different lengths can overtake each other, so each piece also waits for the one before.
    let previous = Promise.resolve();
    const later = (bytes: number, deliver: () => void): void => {
      const ms = this.#arrivalOf(direction, bytes, notBefore) - performance.now();
      const arrival = ms < 1 ? null : new Promise((resolve) => setTimeout(resolve, ms));
      previous = Promise.all([previous, arrival]).then(() => (pair.isSilent ? undefined : deliver()));
    };

    from.on("data", (bytes: Buffer) => {
      const size = this.#line.bitsPerSecond === undefined ? bytes.length : packetBytes;
      for (let at = 0; at < bytes.length && !pair.isSilent; at += size) {
        const piece = bytes.subarray(at, at + size);
        later(piece.length, () => to.write(piece));
      }
    });
    from.on("close", () => later(0, () => to.end()));
  }

  #arrivalOf(direction: "up" | "down", bytes: number, notBefore: number): number {
    const { roundTripMs = 0, bitsPerSecond = Infinity } = this.#line;
    const sent = Math.max(this.#busyUntil[direction], performance.now()) + (8000 * bytes) / bitsPerSecond;
    this.#busyUntil[direction] = sent;
    return Math.max(sent, notBefore) + roundTripMs / 2;
  }

  #sendErrorPage(client: Socket): void {
    const { status } = this.#fault;
    this.#fault.pagesLeft -= 1;
    this.pages += 1;

    const page = `error code: ${status}`;
    const head = [
      `HTTP/1.1 ${status} Error`,
      "Retry-After: 120",
      `Content-Length: ${page.length}`,
      "Connection: close",
    ];
    client.on("error", () => undefined);
    client.once("data", () => client.end(`${head.join("\r\n")}\r\n\r\n${page}`));
  }
}
