/**
 * The client of the recorded requests: sends each one exactly as written and keeps its answer under the request's name.
 * The same requests run against a released version, to record its answers, and against the current code, to compare.
 */
import { decode } from "dns-packet";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { EventReader } from "./event-reader.ts";
import { SocketClient } from "./socket-client.ts";
import { listIn, memberOf, type Json } from "./json.ts";

export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** The JSON value, the text, or the events of a stream; null when there is no body. */
  readonly body: Json;
}

/** Text is sent as it is, an object as JSON. No `Content-Type` is added. */
export type Body = string | Uint8Array | object;
export type Headers = Readonly<Record<string, string>>;

/** Response headers that describe the connection, not the answer. */
const connection = new Set(["date", "content-length", "transfer-encoding", "connection", "keep-alive", "server"]);

/** The number and the interval of attempts when polling. */
const attempts = 200;
const pauseMs = 50;

/** The server was too busy for a request that normally succeeds. The requests start again in another namespace. */
export class Busy extends Error {
  override readonly name = "Busy";
}

export class Client {
  readonly answers = new Map<string, Answer>();
  readonly #url: URL;
  readonly #prefix: string;
  readonly #patient: boolean;

  /**
   * @param prefix precedes every path: `/ns/{namespace}`, or nothing.
   * @param patient throw `Busy` for an answer that only says that the server is overloaded, instead of keeping it.
   */
  constructor(url: string, prefix: string, patient: boolean) {
    this.#url = new URL(url);
    this.#prefix = prefix;
    this.#patient = patient;
  }

  /** @param line method and path, as `PUT /kv/greeting`. */
  async send(name: string, line: string, body?: Body, headers: Headers = {}): Promise<Answer> {
    const response = await this.#open(line, body, headers);
    const answered = await read(response);
    return this.keep(name, { status: response.statusCode ?? 0, headers: headersOf(response), body: answered });
  }

  /** Opens a stream of events or of JSON lines. Its answer is kept when the reader is closed. */
  async open(name: string, line: string, body?: Body, headers: Headers = {}): Promise<EventReader> {
    const response = await this.#open(line, body, headers);
    const status = response.statusCode ?? 0;
    const kept = headersOf(response);
    return new EventReader(response, (events) => void this.keep(name, { status, headers: kept, body: events }));
  }

  async socket(path: string, protocols: readonly string[] = []): Promise<SocketClient> {
    return SocketClient.open(`ws://${this.#url.host}${this.#prefix}${path}`, protocols);
  }

  /** Repeats a read, without keeping it, until its body is as wanted. */
  async until(line: string, holds: (body: Json) => boolean): Promise<void> {
    for (let attempt = 0; attempt < attempts; attempt += 1) {
      const response = await this.#open(line, undefined, {});
      if (holds(await read(response))) return;
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
    throw new Busy(`${line} does not get there`);
  }

  /**
   * Waits until all replicas have applied the same writes. Call it before a local read, and before a watch with a
   * starting position. Both report the revision of the replica that serves them, which may be behind.
   */
  async settle(): Promise<void> {
    await this.until("GET /status", (body) => {
      const replicas = listIn(body, "replicas").map((one) => memberOf(one, "applied"));
      return replicas.length > 0 && replicas.every((applied) => typeof applied === "number" && applied === replicas[0]);
    });
  }

  /** Keeps messages of a WebSocket, or anything else that has no answer of its own. */
  keepMessages(name: string, body: Json): void {
    this.keep(name, { status: 101, headers: {}, body });
  }

  keep(name: string, answer: Answer): Answer {
    if (this.answers.has(name)) throw new Error(`two requests are called "${name}"`);
    if (this.#patient && isBusy(answer)) throw new Busy(`${name}: ${JSON.stringify(answer.body)}`);
    this.answers.set(name, answer);
    return answer;
  }

  async #open(line: string, body: Body | undefined, headers: Headers): Promise<IncomingMessage> {
    const [method = "", path = ""] = line.split(" ");
    const bytes =
      body === undefined || typeof body === "string" || body instanceof Uint8Array ? body : JSON.stringify(body);
    return new Promise((resolve, reject) => {
      const sent = httpRequest({
        // A new connection, because the server could close a reused one during the request.
        agent: false,
        host: this.#url.hostname,
        port: this.#url.port,
        method,
        path: `${this.#prefix}${path}`,
        headers: { ...headers, ...(bytes === undefined ? {} : { "content-length": String(Buffer.byteLength(bytes)) }) },
      });
      sent.once("response", resolve);
      sent.once("error", reject);
      sent.end(bytes);
    });
  }
}

/**
 * The messages of an overloaded Synod in the native, etcd and Consul APIs and in `/status`. They depend on the machine,
 * so they are never recorded.
 */
const busyWords =
  /"status":(429|503)\b|"reachable":false|etcdserver: (request timed out|unhealthy cluster|too many requests)|No cluster leader|Your IP is issuing/;

const isBusy = ({ body }: Answer): boolean => busyWords.test(JSON.stringify(body));

async function read(response: IncomingMessage): Promise<Json> {
  const chunks: Buffer[] = [];
  for await (const chunk of response) chunks.push(chunk as Buffer);
  return bodyOf(Buffer.concat(chunks), response.headers["content-type"] ?? "");
}

function headersOf({ headers }: IncomingMessage): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(headers).flatMap(([name, value]) =>
      !connection.has(name) && value !== undefined ? [[name, String(value)]] : [],
    ),
  );
}

function bodyOf(bytes: Buffer, type: string): Json {
  if (bytes.length === 0) return null;
  if (type.includes("application/ntp")) return { bytes: bytes.length, first: bytes[0] ?? 0, stratum: bytes[1] ?? 0 };
  if (type.includes("application/dns-message")) return JSON.parse(JSON.stringify(decode(bytes))) as Json;
  const text = bytes.toString("utf8");
  if (!/json/.test(type)) return text;
  // Some answers of other systems' APIs are text although their type says JSON.
  try {
    return JSON.parse(text) as Json;
  } catch {
    return text;
  }
}
