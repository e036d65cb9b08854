/** A WebSocket whose messages are kept until the requests ask for them. */
import type { Json } from "./json.ts";

/** Far above what any message takes, also on a busy machine. */
const timeLimitMs = 20_000;

export class SocketClient {
  readonly #socket: WebSocket;
  readonly #messages: Json[] = [];
  #closed: Json = null;
  #wake: () => void = () => undefined;

  static async open(url: string, protocols: readonly string[]): Promise<SocketClient> {
    const client = new SocketClient(new WebSocket(url, [...protocols]));
    await client.#until(() => client.#socket.readyState !== WebSocket.CONNECTING);
    return client;
  }

  private constructor(socket: WebSocket) {
    this.#socket = socket;
    socket.binaryType = "arraybuffer";
    socket.addEventListener("open", () => this.#wake());
    socket.addEventListener("message", ({ data }: { readonly data: string | ArrayBuffer }) => {
      this.#messages.push(typeof data === "string" ? parsed(data) : { bytes: data.byteLength });
      this.#wake();
    });
    socket.addEventListener("close", ({ code }) => {
      this.#closed = code;
      this.#wake();
    });
  }

  get protocol(): string {
    return this.#socket.protocol;
  }

  /** Text and bytes are sent as they are, anything else as JSON. */
  say(message: string | Uint8Array<ArrayBuffer> | object): void {
    const raw = typeof message === "string" || message instanceof Uint8Array;
    this.#socket.send(raw ? message : JSON.stringify(message));
  }

  /** The next message; null when the socket is closed, or none comes. */
  async next(): Promise<Json> {
    await this.#until(() => this.#messages.length > 0 || this.#closed !== null);
    return this.#messages.shift() ?? null;
  }

  /** The code with which the other side closed the socket. */
  async closedWith(): Promise<Json> {
    await this.#until(() => this.#closed !== null);
    return this.#closed;
  }

  close(): void {
    this.#socket.close();
  }

  async #until(holds: () => boolean): Promise<void> {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      this.#wake();
    }, timeLimitMs);
    while (!holds() && !isLate) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    clearTimeout(timer);
  }
}

function parsed(text: string): Json {
  try {
    return JSON.parse(text) as Json;
  } catch {
    return text;
  }
}
