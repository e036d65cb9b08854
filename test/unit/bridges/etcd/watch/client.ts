/** A client's stream of the bridge's Watch service, on fake timers. */
import { vi } from "vitest";
import { decode } from "../../../../../src/bridges/etcd/codec.ts";
import type {
  CreateRequest,
  EventJson,
  WatchRequest,
  WatchResponse,
} from "../../../../../src/bridges/etcd/watch/messages.ts";
import { watchService } from "../../../../../src/bridges/etcd/watch/service.ts";
import { ModelSynod, revisionOf, textOf } from "./model-synod.ts";

export type Received = WatchResponse<EventJson>;

export const elapse = async (ms = 100): Promise<void> => {
  await vi.advanceTimersByTimeAsync(ms);
};

export class Client {
  readonly received: Received[] = [];
  readonly encoded: Buffer[] = [];
  /** How many requests the service has read. */
  requestsRead = 0;
  /** What ended the stream, or null. */
  error: unknown = null;
  onMessage: (message: Received) => void = () => undefined;
  readonly #requests: WatchRequest[] = [];
  readonly #gone = new AbortController();
  #requested: () => void = () => undefined;
  #drained: (() => void) | null = null;
  #isReading = true;
  #seen = 0;

  constructor(service: ReturnType<typeof watchService>, token: string | undefined) {
    const stream = {
      token,
      needsLeader: false,
      connection: {},
      signal: this.#gone.signal,
      requests: this.#read(),
      send: ({ events, ...fields }: WatchResponse): boolean => {
        const message = {
          ...fields,
          ...(events && { events: events.map((one) => decode("Event", one) as EventJson) }),
        };
        this.received.push(message);
        this.encoded.push(...(events ?? []));
        this.onMessage(message);
        return this.#isReading;
      },
      drained: () => new Promise<void>((resolve) => (this.#drained = resolve)),
    };
    service(stream).catch((error: unknown) => (this.error = error));
  }

  /** A client that does not read takes one more message. */
  set isReading(isReading: boolean) {
    this.#isReading = isReading;
    if (isReading) this.#drained?.();
  }

  send(...requests: readonly WatchRequest[]): this {
    this.#requests.push(...requests);
    this.#requested();
    return this;
  }

  watch(...requests: readonly CreateRequest[]): this {
    return this.send(...requests.map((request) => ({ create_request: request })));
  }

  leave(): void {
    this.#gone.abort();
    this.#drained?.();
  }

  /** Lets time pass. @returns the messages since the last call, one line each. */
  async lines(ms = 100): Promise<readonly string[]> {
    await elapse(ms);
    const lines = this.received.slice(this.#seen).map(lineOf);
    this.#seen = this.received.length;
    return lines;
  }

  async *#read(): AsyncGenerator<WatchRequest> {
    for (;;) {
      const request = this.#requests[this.requestsRead];
      if (request === undefined) await new Promise<void>((resolve) => (this.#requested = resolve));
      else {
        this.requestsRead += 1;
        yield request;
      }
    }
  }
}

/** Such as `0 @5 a@4 -b@5`: the watch, the revision of the header, a put and a deletion. */
function lineOf(message: Received): string {
  const { watch_id: id, header, created, canceled, cancel_reason: reason, compact_revision: compacted } = message;
  const events = (message.events ?? []).map(
    (event) => `${event.type === "DELETE" ? "-" : ""}${textOf(event.kv?.key)}@${revisionOf(event)}`,
  );
  const flags = [created && "created", canceled && "canceled", message.fragment && "fragment"];
  const words = [id, `@${header?.revision}`, ...flags, reason, compacted && `compacted ${compacted}`, ...events];
  return words.filter(Boolean).join(" ");
}

export function fixture(): { readonly synod: ModelSynod; readonly connect: (token?: string) => Client } {
  const synod = new ModelSynod();
  const service = watchService(synod);
  return { synod, connect: (token) => new Client(service, token) };
}
