/**
 * One gRPC call on an HTTP/2 stream: the framing and compression of its messages, its deadline, and its status. Used by
 * `dispatch.ts`. Responses are never compressed.
 */
import type { IncomingHttpHeaders, OutgoingHttpHeaders, ServerHttp2Stream } from "node:http2";
import { gunzipSync, inflateSync } from "node:zlib";
import { codes, failing, RpcError } from "./errors.ts";
import { etcdLimits } from "./limits.ts";

/** Before each message: one byte that says whether it is compressed, and four with its length. */
const prefixBytes = 5;
const responseHeaders = {
  ":status": 200,
  "content-type": "application/grpc+proto",
  "grpc-accept-encoding": "identity,deflate,gzip",
};
const succeeded = { "grpc-status": "0", "grpc-message": "OK" };
const unitsMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };
/** A longer timer would fire at once. The client ends such a call itself. */
const longestTimerMs = 2 ** 31 - 1;

export class GrpcCall {
  readonly stream: ServerHttp2Stream;
  readonly headers: IncomingHttpHeaders;
  /** When the client gives the call up, by `performance.now()`. Infinity if it has set no timeout. */
  readonly deadline: number;
  readonly #ending = new AbortController();
  #status: OutgoingHttpHeaders | null = null;
  #deadlineTimer: NodeJS.Timeout | undefined;
  /** The received bytes that are not yet taken as messages. */
  #chunks: Buffer[] = [];
  #bytes = 0;

  constructor(stream: ServerHttp2Stream, headers: IncomingHttpHeaders) {
    this.stream = stream;
    this.headers = headers;
    stream.on("close", () => this.fail(null));
    const [, count, unit = ""] = /^(\d+)\s*([HMSmun])$/.exec(this.header("grpc-timeout") ?? "") ?? [];
    const timeoutMs = Number(count) * (unitsMs[unit] ?? Number.NaN);
    this.deadline = timeoutMs <= longestTimerMs ? performance.now() + timeoutMs : Infinity;
    if (timeoutMs <= longestTimerMs)
      this.#deadlineTimer = setTimeout(() => this.fail(failing.pastDeadline()), timeoutMs);
  }

  /** Fires when the call has failed, or its client has gone. */
  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  /** False when the call has its status, or its client has gone. */
  get isOpen(): boolean {
    return this.#status === null && !this.stream.closed && !this.stream.destroyed;
  }

  /** The first value of a header. Node joins repeated ones with commas. */
  header(name: string): string | undefined {
    const value = this.headers[name];
    return value === undefined ? undefined : String(value).split(", ", 1)[0];
  }

  receive(chunk: Buffer): void {
    if (this.#status !== null) return;
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
  }

  /** The next complete message of those received, or null. @throws {RpcError} if it is too large or malformed. */
  take(): Buffer | null {
    if (this.#bytes < prefixBytes) return null;
    const length = this.#joined(prefixBytes).readUInt32BE(1);
    if (length > etcdLimits.requestBytes) throw failing.messageTooLarge(length, etcdLimits.requestBytes);
    const end = prefixBytes + length;
    if (this.#bytes < end) return null;
    const bytes = this.#joined(end);
    if (bytes.length === end) this.#chunks.shift();
    else this.#chunks[0] = bytes.subarray(end);
    this.#bytes -= end;
    const message = bytes.subarray(prefixBytes, end);
    return bytes[0] === 0 ? message : decompressed(message, this.header("grpc-encoding"));
  }

  /** The first chunk, after joining all chunks if it had less than `length` bytes. */
  #joined(length: number): Buffer {
    const [first] = this.#chunks;
    if (first !== undefined && first.length >= length) return first;
    const all = Buffer.concat(this.#chunks);
    this.#chunks = [all];
    return all;
  }

  /** Sends the headers, unless they are sent. Messages may then be written to `stream`. The call must be open. */
  begin(): void {
    if (this.stream.headersSent) return;
    this.stream.respond(responseHeaders, { waitForTrailers: true });
    this.stream.on("wantTrailers", () => {
      if (!this.stream.destroyed) this.stream.sendTrailers(this.#status ?? succeeded);
    });
  }

  /** Ends a unary call with its response. */
  respond(message: Buffer): void {
    if (!this.isOpen) return;
    this.begin();
    this.#end(succeeded, framed(message, 0));
  }

  /** Ends a stream after the messages that were written. */
  succeed(): void {
    if (this.#status !== null) return;
    this.#end(succeeded);
    this.#ending.abort(failing.cancelled());
  }

  /** Ends the call after the messages that were written, unless it has ended. @param error null if the client has gone. */
  fail(error: RpcError | null): void {
    if (this.#status !== null) return;
    const cause = error ?? failing.cancelled();
    this.#end({ "grpc-status": String(cause.code), "grpc-message": encodeURI(cause.message.toWellFormed()) });
    this.#ending.abort(cause);
  }

  #end(status: OutgoingHttpHeaders, last?: Buffer): void {
    const { stream, isOpen } = this;
    this.#status = status;
    this.#chunks = [];
    this.#bytes = 0;
    clearTimeout(this.#deadlineTimer);
    if (isOpen && stream.headersSent) stream.end(last);
    else if (isOpen) stream.respond({ ...responseHeaders, ...status }, { endStream: true });
    // Node closes a stream only after its requests were read, so the remaining ones are dropped.
    stream.resume();
  }
}

function decompressed(message: Buffer, encoding = "identity"): Buffer {
  const expand = encoding === "gzip" ? gunzipSync : encoding === "deflate" ? inflateSync : null;
  if (expand === null) {
    const code = encoding === "identity" ? codes.internal : codes.unimplemented;
    throw new RpcError(
      code,
      `grpc: a message is compressed with "${encoding}", but only gzip and deflate are supported`,
    );
  }
  try {
    return expand(message, { maxOutputLength: etcdLimits.requestBytes });
  } catch (error) {
    if (!(error instanceof RangeError)) throw failing.malformed(`the message is not valid ${encoding}`);
    const text = `grpc: received message larger than max (${etcdLimits.requestBytes}) after decompression`;
    throw new RpcError(codes.resourceExhausted, text);
  }
}

/** Adds gRPC's prefix: no compression, and the length. @param more how many bytes of the message follow `start`. */
export function framed(start: Buffer, more: number): Buffer {
  const bytes = Buffer.allocUnsafe(prefixBytes + start.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(start.length + more, 1);
  start.copy(bytes, prefixBytes);
  return bytes;
}
