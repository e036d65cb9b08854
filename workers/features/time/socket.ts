/**
 * Many time exchanges over one WebSocket, so that no handshake adds to their round trips. Text messages are JSON, and
 * 48-byte messages are NTP. Each answer also contains the exact time at which the previous one was sent (as in the
 * interleaved mode of RFC 9769). No timer runs here, and only the last stamps are kept.
 */
import { limits } from "../../../src/support/limits.ts";
import type { Bindings } from "../../bindings.ts";
import { Problem, problemDocument, problemOf } from "../../http/responses/problems.ts";
import { answerSocket } from "../../http/streams/server-socket.ts";
import type { Conversation, SocketSink } from "../../http/streams/socket-sink.ts";
import { strictJson } from "../../http/bodies/strict-json.ts";
import { isSpent, memoryPart, type RequestContext } from "../../context.ts";
import { timeResponse } from "./response.ts";
import { Budget, counterKey, rateLimited, spend, timeBucketsOf } from "../../http/permissions/time-rate-limit.ts";
import { ConnectionLimit } from "../../http/streams/connection-limit.ts";
import { countedAddress } from "./counted-address.ts";
import { packetAnswer, packetRefusal, requestIn } from "./packet.ts";
import { requestOf, readRequest } from "./request.ts";
import { ownReading } from "./reading.ts";

/** The open WebSockets of `/time`. */
export const timeSocketsOf = memoryPart(() => new ConnectionLimit());

/** A message to send, with the arrival time of its request. The next answer reports that time in `interleaved`. */
interface Outgoing {
  readonly data: Record<string, unknown> | Uint8Array<ArrayBuffer>;
  readonly t2: number | null;
}

type TimeSink = SocketSink<string | Uint8Array<ArrayBuffer>>;

/** Close codes of RFC 6455. */
const policyViolation = 1008;
const messageTooBig = 1009;
const tryAgainLater = 1013;

/** Opens a time socket. If this isolate is at its limit of sockets, the one that was silent longest is closed. */
export function openTimeSocket(context: RequestContext, env: Bindings, headers: Headers): Response {
  return answerSocket(
    context,
    headers,
    timeSocketsOf(context),
    limits.time.timeSockets,
    (sink) => new TimeSocket(context, env, sink, countedAddress(context, headers)),
  );
}

class TimeSocket implements Conversation {
  readonly #context: RequestContext;
  readonly #env: Bindings;
  readonly #sink: TimeSink;
  readonly #address: string | null;
  readonly #budget: Budget;
  #waiting = 0;
  #faults = 0;
  #closed = false;
  /** The previous answer: when its request arrived, and this clock's last stamp before it was sent. */
  #last: { readonly t2: number; readonly t3: number } | null = null;

  constructor(context: RequestContext, env: Bindings, sink: TimeSink, address: string | null) {
    this.#context = context;
    this.#env = env;
    this.#sink = sink;
    this.#address = address;
    this.#budget = new Budget(context.clock());
  }

  take(data: unknown): void {
    // Read the clock before any other work, so that the arrival time is exact.
    const arrived = this.#context.clock();
    if (!this.#closed) void this.#take(data, arrived);
  }

  end(): void {
    this.#closed = true;
  }

  async #take(data: unknown, arrived: number): Promise<void> {
    const size = typeof data === "string" ? data.length : data instanceof ArrayBuffer ? data.byteLength : 0;
    if (size > limits.time.timeRequestBytes) {
      this.#close(messageTooBig, `a message may have at most ${limits.time.timeRequestBytes} bytes`);
      return;
    }
    if (this.#waiting >= limits.time.timeInFlight) {
      this.#refuse(rateLimited());
      return;
    }
    this.#waiting += 1;
    try {
      const outgoing = typeof data === "string" ? await this.#json(data, arrived) : await this.#packet(data, arrived);
      this.#send(outgoing);
    } catch (error) {
      this.#refuse(problemOf(error));
    } finally {
      this.#waiting -= 1;
    }
  }

  async #json(text: string, arrived: number): Promise<Outgoing> {
    const parsed = strictJson(text);
    if (!parsed.ok) throw new Problem("invalid-body", parsed.reason);
    const request = readRequest(parsed.value);
    try {
      const wanted = requestOf(request, this.#context.config);
      await this.#spend(arrived, wanted.region);
      const stamps = await timeResponse(this.#context, this.#env, wanted, arrived);
      // If a region's clock was read, `hop.t1` is the timestamp of this gateway's clock.
      const t2 = "hop" in stamps ? stamps.hop.t1 : stamps.t2;
      const before = this.#last === null ? {} : { interleaved: this.#last };
      return { data: { ...stamps, ...before }, t2 };
    } catch (error) {
      const problem = problemOf(error);
      this.#fault(problem);
      const echo = request.t1 === undefined ? {} : { t1: request.t1 };
      return { data: { ...echo, problem: problemDocument(problem, "GET") }, t2: null };
    }
  }

  async #packet(data: unknown, arrived: number): Promise<Outgoing> {
    const request = requestIn(data instanceof ArrayBuffer ? new Uint8Array(data) : new Uint8Array(0));
    try {
      await this.#spend(arrived);
      return { data: packetAnswer(request, ownReading(this.#context, arrived)), t2: arrived };
    } catch (error) {
      const problem = problemOf(error);
      const kiss = packetRefusal(request, problem);
      if (kiss === null) throw problem;
      this.#fault(problem);
      return { data: kiss, t2: null };
    }
  }

  async #spend(arrived: number, region: string | null = null): Promise<void> {
    if (!this.#budget.mayAsk(arrived)) throw rateLimited();
    await spend(counterKey(this.#address, region), this.#env.TIME_RATE, timeBucketsOf(this.#context), arrived);
  }

  #send({ data, t2 }: Outgoing): void {
    if (this.#closed) return;
    // A client that does not read its answers gets no more of them.
    if (this.#sink.unread > limits.time.timeUnreadBytes || this.#sink.lacksRoom)
      return this.#close(policyViolation, "the client does not read its answers");
    const ready = data instanceof Uint8Array ? data : JSON.stringify(data);
    // Read the clock as late as possible, but before sending. A later time would make the delay look too short.
    const t3 = this.#context.clock();
    this.#sink.send(ready);
    if (t2 !== null) this.#last = { t2, t3 };
    if (isSpent(this.#context))
      this.#close(tryAgainLater, "the platform limits the questions of a socket: open another");
  }

  #refuse(problem: Problem): void {
    this.#fault(problem);
    this.#send({ data: { problem: problemDocument(problem, "GET") }, t2: null });
  }

  /** Closes the socket of a client that continues after many refusals. */
  #fault({ code, message }: Problem): void {
    const own = code !== "clock-unreachable" && code !== "clock-unsynchronised";
    if (own) this.#faults += 1;
    if (this.#faults > limits.time.timeFaults) this.#close(policyViolation, message);
  }

  #close(code: number, reason: string): void {
    if (this.#closed) return;
    // Nothing is sent or received after this. The socket counts as open until the client confirms or disconnects.
    this.#closed = true;
    this.#sink.close(code, reason);
  }
}
