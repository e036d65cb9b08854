/**
 * Runs the handlers of `services.ts` for gRPC calls: chooses the API token (SPEC I3), converts messages and errors, ends
 * calls that wait, and limits what a client may leave unread (SPEC I7).
 */
import { setMaxListeners } from "node:events";
import type { Method, Stream } from "./calls.ts";
import { decode, encode } from "./codec.ts";
import { codes, failing, RpcError } from "./errors.ts";
import type { GrpcCall } from "./grpc-call.ts";
import { etcdLimits } from "./limits.ts";
import type { Majority } from "./majority.ts";
import { Unsent } from "./unsent.ts";
import { Unreachable } from "./upstream.ts";

type StreamMethod = Extract<Method, { type: "stream" }>;
type UnaryMethod = Exclude<Method, StreamMethod>;

export interface DispatchOptions {
  /** The API token of clients that send none. */
  readonly token: string | undefined;
  readonly majority: Majority;
  readonly log: (line: string) => void;
}

/** The connection of a client. */
export interface Peer {
  /** The bytes of unary responses that are not yet sent. */
  unreadBytes: number;
  /** The URLs at which the client reaches the bridge, given the host that it has named. */
  clientUrls(authority: string): readonly string[];
}

/** The API token for a request to Synod. The bridge's own is used only if the client sent none, never for a wrong one. */
export const tokenFor = (sent: string | undefined, own: string | undefined): string | undefined =>
  sent === undefined ? own : sent.replace(/^Bearer +/i, "");

export class Dispatcher {
  readonly #options: DispatchOptions;
  /** The open streams, and the calls that wait for a lock or election. */
  readonly #waiting = new Set<GrpcCall>();
  readonly #unsent = new Unsent();

  constructor(options: DispatchOptions) {
    this.#options = options;
  }

  /** Ends the streams and the calls that wait for a lock or election. Other calls finish by themselves. */
  stop(): void {
    for (const call of this.#waiting) call.fail(failing.stopped());
  }

  dispatch(method: Method | undefined, call: GrpcCall, peer: Peer): void {
    if (method === undefined) {
      const text = `The server does not implement the method ${call.header(":path")}`;
      return call.fail(new RpcError(codes.unimplemented, text));
    }
    if (method.type !== "unary") {
      this.#waiting.add(call);
      call.stream.on("close", () => this.#waiting.delete(call));
    }
    if (method.type === "stream") return void this.#stream(method, call, peer);
    let request: Buffer | null = null;
    call.stream.on("data", (chunk: Buffer) => {
      call.receive(chunk);
      try {
        for (let message = call.take(); message !== null; message = call.take()) {
          if (request !== null) throw new RpcError(codes.unimplemented, "grpc: a unary call has only one request");
          request = message;
        }
      } catch (error) {
        call.fail(this.#errorOf(error, call));
      }
    });
    call.stream.on("end", () => {
      if (!call.isOpen) return;
      if (request === null) call.fail(new RpcError(codes.unimplemented, "grpc: the call has no complete request"));
      else void this.#unary(method, call, request, peer);
    });
  }

  async #unary(method: UnaryMethod, call: GrpcCall, request: Buffer, peer: Peer): Promise<void> {
    const { majority } = this.#options;
    const { token, needsLeader } = this.#credentialsOf(call);
    try {
      if (needsLeader && majority.refuses(token)) throw failing.noLeader();
      const clientUrls = (): readonly string[] => peer.clientUrls(call.header(":authority") ?? "");
      const caller = { token, needsLeader, signal: call.signal, deadline: call.deadline, clientUrls };
      // The cast is safe, because `services.ts` pairs each handler with the message type of its request.
      const response = encode(method.response, await method.handle(decode(method.request, request) as never, caller));
      countUnread(peer, call, response.length);
      call.respond(response);
    } catch (thrown) {
      if (call.signal.aborted) return;
      const error = this.#errorOf(thrown, call);
      if (needsLeader && error.code === codes.unavailable) majority.doubt(token);
      call.fail(needsLeader && error instanceof Unreachable ? failing.noLeader() : error);
    }
  }

  async #stream(method: StreamMethod, call: GrpcCall, peer: Peer): Promise<void> {
    const { majority } = this.#options;
    const credentials = this.#credentialsOf(call);
    const { signal } = call;
    setMaxListeners(0, signal);
    try {
      if (credentials.needsLeader) {
        if (majority.refuses(credentials.token)) throw failing.noLeader();
        const unfollow = majority.follow(credentials.token, () => call.fail(failing.noLeader()));
        signal.addEventListener("abort", unfollow);
      }
      await method.handle({ ...credentials, signal, connection: peer, ...messagesOf(method, call, this.#unsent) });
      call.succeed();
    } catch (error) {
      if (!signal.aborted) call.fail(this.#errorOf(error, call));
    }
  }

  #credentialsOf(call: GrpcCall): { readonly token: string | undefined; readonly needsLeader: boolean } {
    const token = tokenFor(call.header("token") ?? call.header("authorization"), this.#options.token);
    return { token, needsLeader: call.header("hasleader") === "true" };
  }

  #errorOf(error: unknown, call: GrpcCall): RpcError {
    const path = call.header(":path");
    if (!(error instanceof RpcError)) {
      this.#options.log(`${path} failed: ${error instanceof Error ? error.stack : String(error)}`);
      return new RpcError(codes.internal, "etcdserver: internal error");
    }
    return error.code === codes.unimplemented ? new RpcError(error.code, `${error.message} (${path})`) : error;
  }
}

/**
 * Counts a response as unread until its call ends.
 * @throws {RpcError} a timeout if the client has too much unread. The call may have written, and a timeout tells the
 * client that the outcome is unknown.
 */
function countUnread(peer: Peer, call: GrpcCall, bytes: number): void {
  if (bytes <= etcdLimits.smallBytes || !call.isOpen) return;
  if (peer.unreadBytes >= etcdLimits.unreadBytes) throw failing.timedOut();
  const counted = Math.min(bytes, etcdLimits.countedBytes);
  peer.unreadBytes += counted;
  call.stream.on("close", () => void (peer.unreadBytes -= counted));
}

function messagesOf(
  method: StreamMethod,
  call: GrpcCall,
  unsent: Unsent,
): Pick<Stream<never, object>, "requests" | "send" | "drained"> {
  const { stream, signal } = call;
  let unsentBytes = 0;
  let waiters: (() => void)[] = [];
  const changed = async (): Promise<void> => new Promise((resolve) => void waiters.push(resolve));
  const wake = (): void => {
    const woken = waiters;
    waiters = [];
    for (const resolve of woken) resolve();
  };
  const isFull = (): boolean => (!call.isOpen || unsentBytes >= etcdLimits.streamBytes) && !signal.aborted;
  signal.addEventListener("abort", () => {
    // A stream with a listener for `readable` would not drop the remaining requests.
    stream.off("readable", wake).resume();
    wake();
  });
  // Node reports a reset with `close` only after the requests were read, but at once with `aborted`.
  stream.on("readable", wake).on("end", wake);
  stream.on("aborted", () => call.fail(null));
  // Reads by hand: Node's own iterator would destroy the stream after the last request, before all responses are sent.
  async function* requests(): AsyncGenerator<never, void> {
    while (!signal.aborted) {
      const message = call.take();
      if (message !== null) {
        yield decode(method.request, message) as never;
        continue;
      }
      if (stream.readableEnded) return;
      const chunk = stream.read() as Buffer | null;
      if (chunk === null) await changed();
      else call.receive(chunk);
    }
  }
  return {
    requests: requests(),
    send(message) {
      if (!call.isOpen) return !isFull();
      call.begin();
      const sent = (): void => {
        const wasFull = isFull();
        unsentBytes -= bytes;
        if (wasFull && !isFull()) wake();
      };
      const bytes = unsent.write(stream, method.response, message, sent) + etcdLimits.writeOverheadBytes;
      unsentBytes += bytes;
      return !isFull();
    },
    async drained() {
      while (isFull()) await changed();
    },
  };
}
