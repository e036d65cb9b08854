/** One client's connection. It writes HTTP and WebSocket frames itself, because Node's clients are too polite. */
import { connect, type Socket } from "node:net";
import type { Request } from "../requests/http.ts";

/** `open-body`: the body is sent as one chunk, and never ends. That is how a client of etcd opens a stream. */
export type Transport = "plain" | "open-body" | "socket";

/** `half-close` and `close-frame` leave the connection open, until `close` or the server ends it. */
export const exits = ["close", "reset", "half-close", "close-frame"] as const;
export type Exit = (typeof exits)[number];

/** A frame of RFC 6455 with less than 64 KiB. Its mask is zero, which leaves the payload as it is. */
function frameOf(opcode: number, payload: Buffer): Buffer {
  const { length } = payload;
  const size = length < 126 ? [0x80 | length] : [0x80 | 126, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([0x80 | opcode, ...size, 0, 0, 0, 0]), payload]);
}

function bytesOf(host: string, { method, target, headers, body = "" }: Request, transport: Transport): Buffer {
  const head = (verb: string, more: Readonly<Record<string, unknown>>): string => {
    const lines = Object.entries({ host, ...headers, ...more }).map(([name, value]) => `${name}: ${String(value)}\r\n`);
    return `${verb} ${target} HTTP/1.1\r\n${lines.join("")}\r\n`;
  };
  const length = Buffer.byteLength(body);
  switch (transport) {
    case "plain":
      return Buffer.from(head(method, method === "GET" ? {} : { "content-length": length }) + body);
    case "open-body":
      return Buffer.from(`${head(method, { "transfer-encoding": "chunked" })}${length.toString(16)}\r\n${body}\r\n`);
    case "socket": {
      const key = { "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==", "sec-websocket-version": 13 };
      return Buffer.from(head("GET", { connection: "Upgrade", upgrade: "websocket", ...key }));
    }
  }
}

export interface Opening {
  readonly url: string;
  readonly request: Request;
  readonly transport: Transport;
  /** The texts that a WebSocket sends once it is open. */
  readonly messages: readonly string[];
  /** The part of the request's bytes that is sent, up to 1. */
  readonly share: number;
  /** False: the client reads nothing after the first bytes of the response. */
  readonly reads: boolean;
}

export class Connection {
  /** 0 until the response begins. */
  status = 0;
  receivedBytes = 0;
  /** Resolves when the request has been written, or the connection has ended. */
  readonly sent: Promise<void>;
  /** Resolves when the response begins, or the connection has ended. */
  readonly answered: Promise<void>;
  readonly #socket: Socket;

  constructor({ url, request, transport, messages, share, reads }: Opening) {
    const { host, hostname, port } = new URL(url);
    const socket = connect({ host: hostname, port: Number(port), noDelay: true });
    this.#socket = socket;
    socket.on("error", () => undefined);

    const bytes = bytesOf(host, request, transport);
    this.sent = new Promise((resolve) => {
      socket.write(bytes.subarray(0, Math.floor(bytes.length * share)), () => resolve());
    });
    this.answered = new Promise((resolve) => {
      socket.once("close", resolve).once("data", (first: Buffer) => {
        this.status = Number(first.toString("latin1", 9, 12));
        if (this.status === 101) for (const text of messages) socket.write(frameOf(1, Buffer.from(text)));
        if (!reads) socket.pause();
        resolve();
      });
    });
    socket.on("data", ({ length }) => (this.receivedBytes += length));
  }

  leave(exit: Exit): void {
    const socket = this.#socket;
    if (socket.destroyed) return;
    if (exit === "reset") socket.resetAndDestroy();
    else if (exit === "half-close") socket.end();
    else if (exit === "close-frame" && this.status === 101) socket.write(frameOf(8, Buffer.from([0x03, 0xe8])));
    else socket.destroy();
  }
}
