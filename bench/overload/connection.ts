/** An HTTP/1.1 connection on a raw socket. The load generator shares the machine, and `fetch` would cost more than the server. */
import { connect, type Socket } from "node:net";

export interface Answer {
  readonly status: number;
  /** The head and the body as they arrived, one character for each byte. */
  readonly text: string;
}

/** All connections read into this buffer, which skips Node's streams. */
const buffer = Buffer.alloc(64 * 1024);

export class Connection {
  readonly #socket: Socket;
  #text = "";
  #answered: ((answer: Answer | null) => void) | null = null;

  /** @param onClosed called once, whichever side closes. */
  constructor(port: number, onClosed: () => void) {
    const callback = (size: number): boolean => {
      this.#receive(buffer.toString("latin1", 0, size));
      return true;
    };
    this.#socket = connect({ host: "127.0.0.1", port, noDelay: true, onread: { buffer, callback } });
    this.#socket.on("error", () => undefined);
    this.#socket.on("close", () => {
      onClosed();
      this.#finish(null);
    });
  }

  get isOpen(): boolean {
    return this.#socket.writable;
  }

  /** @param answered gets null if the connection closes first. */
  send(request: string, answered: (answer: Answer | null) => void): void {
    this.#answered = answered;
    this.#socket.write(request, "latin1");
  }

  /** Closes the client's side. The connection lasts until the server has noticed that, and has freed its descriptors. */
  hangUp(): void {
    this.#socket.end();
    this.#finish(null);
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive(more: string): void {
    const text = (this.#text += more);
    const bodyAt = text.indexOf("\r\n\r\n") + 4;
    if (bodyAt < 4) return;
    const head = text.slice(0, bodyAt);
    const length = /\r\ncontent-length: (\d+)/i.exec(head)?.[1];
    if (length === undefined ? !text.endsWith("\r\n0\r\n\r\n") : text.length < bodyAt + Number(length)) return;
    if (/\r\nconnection: close/i.test(head)) this.close();
    this.#finish({ status: Number(text.slice(9, 12)), text });
  }

  #finish(answer: Answer | null): void {
    const answered = this.#answered;
    [this.#answered, this.#text] = [null, ""];
    answered?.(answer);
  }
}
