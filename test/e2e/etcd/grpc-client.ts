/** A small gRPC client of `synod etcd` with a connection of its own. */
import { Client, credentials, Metadata, type ClientDuplexStream, type ServiceError } from "@grpc/grpc-js";
import { decode, encode } from "../../../src/bridges/etcd/codec.ts";
import type { MessageName } from "../../../src/bridges/etcd/schema.ts";
import type { CreateRequest, EventJson, WatchResponse } from "../../../src/bridges/etcd/watch/messages.ts";

export const b64 = (text: string): string => Buffer.from(text).toString("base64");

/** @param name ends with a slash. */
export const folder = (name: string): CreateRequest => ({ key: b64(name), range_end: b64(`${name.slice(0, -1)}0`) });

const codec = (request: MessageName, response: MessageName) =>
  [(message: object) => encode(request, message), (bytes: Buffer) => decode(response, bytes)] as const;

class GrpcStream<Response> {
  readonly received: Response[] = [];
  error: ServiceError | null = null;
  readonly #call: ClientDuplexStream<object, object>;

  constructor(call: ClientDuplexStream<object, object>) {
    this.#call = call.on("error", (error: ServiceError) => (this.error = error));
  }

  /** Until this is called, the client takes only what fits into its buffers. */
  read(): this {
    this.#call.on("data", (message: Response) => this.received.push(message));
    return this;
  }

  send(message: object): this {
    this.#call.write(message);
    return this;
  }

  cancel(): void {
    this.#call.cancel();
  }
}

export type Watching = GrpcStream<WatchResponse<EventJson>>;

export const revisionsIn = ({ received }: Watching): readonly number[] =>
  received.flatMap(({ events = [] }) => events.map(({ kv }) => Number(kv?.mod_revision)));

export class GrpcClient {
  readonly #client: Client;
  readonly #metadata = new Metadata();
  readonly #streams: { cancel(): void }[] = [];

  constructor(endpoint: string, metadata: Readonly<Record<string, string>> = {}) {
    const options = { "grpc.use_local_subchannel_pool": 1, "grpc.enable_http_proxy": 0, "grpc.enable_channelz": 0 };
    this.#client = new Client(`ipv4:${endpoint}`, credentials.createInsecure(), options);
    for (const [name, value] of Object.entries(metadata)) this.#metadata.set(name, value);
  }

  /** Has no deadline. @throws {ServiceError} */
  call(path: string, names: readonly [MessageName, MessageName], request: object): Promise<object | undefined> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(`/etcdserverpb.${path}`, ...codec(...names), request, this.#metadata, (error, ok) =>
        error === null ? resolve(ok) : reject(error),
      );
    });
  }

  stream<Response>(path: string, names: readonly [MessageName, MessageName]): GrpcStream<Response> {
    const call = this.#client.makeBidiStreamRequest(`/etcdserverpb.${path}`, ...codec(...names), this.#metadata);
    this.#streams.push(call);
    return new GrpcStream(call);
  }

  watch(...requests: readonly CreateRequest[]): Watching {
    const stream: Watching = this.stream("Watch/Watch", ["WatchRequest", "WatchResponse"]);
    for (const request of requests) stream.send({ create_request: request });
    return stream;
  }

  close(): void {
    for (const stream of this.#streams) stream.cancel();
    this.#client.close();
  }
}
