/** What the handler of a gRPC call receives. */
import type { MessageName } from "./schema.ts";

export interface Caller {
  /** The API token for all requests of this call. Only calls with equal tokens may share a request. */
  readonly token: string | undefined;
  /** True if the client sent the metadata `hasleader`: the call should fail if Synod has no majority of regions. */
  readonly needsLeader: boolean;
  /** Fires when the client has gone, its deadline has passed, or the bridge ends the call. */
  readonly signal: AbortSignal;
}

export interface UnaryCaller extends Caller {
  /** When the client gives the call up, by `performance.now()`. Default: never. */
  readonly deadline?: number;
  /** The URLs at which this client reaches the bridge. */
  clientUrls(): readonly string[];
}

export interface Stream<In, Out> extends Caller {
  /** The same object for all streams of one connection. */
  readonly connection: object;
  /** Ends when the client has sent its last request, or when `signal` aborts. */
  readonly requests: AsyncIterable<In>;
  /** @returns false if the buffer is full. The message is sent all the same. */
  send(message: Out): boolean;
  /** Resolves when the send buffer has space, or when `signal` aborts. */
  drained(): Promise<void>;
}

/** A handler ends its call with an error by throwing an `RpcError`. */
export type Method = { readonly request: MessageName; readonly response: MessageName } & (
  | { readonly type: "unary" | "waiting"; readonly handle: (request: never, caller: UnaryCaller) => Promise<object> }
  | { readonly type: "stream"; readonly handle: (stream: Stream<never, object>) => Promise<void> }
);

/** Resolves after `ms`, or as soon as `signal` aborts. */
export async function pause(ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  await new Promise<void>((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    signal.addEventListener("abort", end);
  });
}
