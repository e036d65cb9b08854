/**
 * The way from one program to a gateway with the production routes. It is healthy until it gets a fault, which then
 * hits every request and every part of a response. The cluster's own delays are hidden in a fixed round trip, so that
 * a cell of the table depends neither on other cells nor on the server's tuning.
 */
import type { PipelineSocket } from "../../../src/client/pipeline.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { Pipeline } from "../../../workers/features/keys/routes/pipeline.ts";
import { responseTo } from "../../support/gateway/http.ts";
import type { ClientProcess } from "../library/client-process.ts";
import { Exchange } from "../library/exchange.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import type { World } from "../world.ts";

export const faults = ["hang", "502", "reset", "lost", "late", "brief", "new"] as const;
export type Fault = (typeof faults)[number];

/** What happens to the requests and responses of one connection. */
type Effect = Exclude<Fault, "brief" | "new"> | "refused" | "none";

/** The faults `brief` and `new` end after this time. */
export const briefMs = 7_000;

/** Every response arrives a whole number of these times after its request. */
const roundTripMs = 50;
const wayThereMs = 5;
const lateMs = 2_500;

const badGateway = { status: 502, headers: new Headers({ "content-type": "text/plain" }) };

export class Line {
  /** When the program sent each request since the fault began, by its `steadyMs`. */
  readonly sentAt: number[] = [];
  /** The bodies of the gateway's responses since the fault began, also of those that were lost. */
  readonly responses: string[] = [];
  readonly #world: World;
  readonly #gateway: GatewayNode;
  readonly #process: ClientProcess;
  #fault: { readonly type: Fault; readonly beganAt: number } | null = null;
  #wasUsed = false;

  constructor(world: World, gateway: GatewayNode, process: ClientProcess) {
    this.#world = world;
    this.#gateway = gateway;
    this.#process = process;
  }

  /** Whether the program has sent a request. */
  get wasUsed(): boolean {
    return this.#wasUsed;
  }

  begin(fault: Fault): void {
    this.#fault = { type: fault, beganAt: this.#world.now };
  }

  /** A connection that a fault has hit stays dead when the fault ends. */
  #effectOn(openedAt: number): Effect {
    if (this.#fault === null) return "none";
    const { type, beganAt } = this.#fault;
    if (type !== "brief" && type !== "new") return type;

    if (openedAt >= beganAt + briefMs) return "none";
    return type === "brief" ? "hang" : "refused";
  }

  /** The library's `fetch`. */
  readonly fetch = async (url: string, init: RequestInit): Promise<Response> => {
    init.signal?.throwIfAborted();
    const exchange = new Exchange(this.#process, init.signal);
    this.#count();

    const effect = this.#effectOn(this.#world.now);
    if (effect === "502") exchange.respond(roundTripMs, badGateway, "error code: 502");
    else if (effect === "reset") exchange.fail(roundTripMs, "ECONNRESET");
    else if (effect === "refused") exchange.fail(roundTripMs, "ECONNREFUSED");
    else if (effect !== "hang") this.#forward(url, init, exchange);
    return exchange.response;
  };

  /** The pipeline's `open`. The handshake and each frame count as one request. */
  readonly openSocket = (): PipelineSocket => {
    let server: Pipeline | undefined;
    let isClosed = false;
    const openedAt = this.#world.now;
    let lastSent = openedAt;

    const close = (): void => {
      if (isClosed) return;
      isClosed = true;
      this.#toServer(() => server?.end());
      this.#process.receive(roundTripMs, () => socket.onclose?.(undefined as never));
    };
    const send = (arrive: () => void): void => {
      this.#count();
      lastSent = this.#world.now;
      const effect = this.#effectOn(openedAt);
      if (effect === "502" || effect === "reset" || effect === "refused") close();
      else if (effect !== "hang") this.#toServer(arrive);
    };
    const reply = (deliver: () => void): void =>
      this.#toClient(lastSent, (ms) => this.#process.receive(ms, () => (isClosed ? undefined : deliver())), openedAt);

    const socket: PipelineSocket = {
      send: (frame) => send(() => server?.take(frame)),
      close,
      onopen: null,
      onmessage: null,
      onclose: null,
      onerror: null,
    };
    const sink = {
      unread: 0,
      lacksRoom: false,
      send: (data: string) => reply(() => socket.onmessage?.({ data })),
      close,
    };
    send(() =>
      this.#serve(async (context) => {
        server = new Pipeline(context, sink);
        reply(() => socket.onopen?.(undefined as never));
        // The gateway's request lasts as long as the socket.
        return new Promise(() => undefined);
      }),
    );
    return socket;
  };

  #count(): void {
    this.#wasUsed = true;
    if (this.#fault !== null) this.sentAt.push(this.#process.steadyMs);
  }

  #forward(url: string, init: RequestInit, exchange: Exchange): void {
    const sent = this.#world.now;
    const hangUp = new AbortController();
    exchange.onHangUp = () => this.#toServer(() => hangUp.abort());

    const respond = async (context: RequestContext): Promise<void> => {
      const request = new Request(url, { ...init, signal: null });
      // Node passes an abort on to a request only while that request is reachable.
      Object.defineProperty(request, "signal", { value: hangUp.signal });
      const response = await responseTo(context, request);

      const { headers, body } = response;
      if (body === null || headers.get("content-type")?.startsWith("text/event-stream") !== true) {
        const text = await response.text();
        if (this.#fault !== null) this.responses.push(text);
        return this.#toClient(sent, (ms) => exchange.respond(ms, response, text));
      }

      this.#toClient(sent, (ms) => exchange.open(ms, response));
      const reader: ReadableStreamDefaultReader<Uint8Array> = body.getReader();
      const leave = (): void => context.afterwards(reader.cancel());
      if (hangUp.signal.aborted) return leave();
      hangUp.signal.addEventListener("abort", leave);

      for (let step = await reader.read(); !step.done; step = await reader.read()) {
        const { value } = step;
        this.#toClient(sent, (ms) => exchange.write(ms, value));
      }
      this.#toClient(sent, (ms) => exchange.close(ms));
    };
    this.#toServer(() => this.#serve(respond));
  }

  #serve(work: (context: RequestContext) => Promise<void>): void {
    this.#gateway.serve(
      async (context) => work(withClocks(context)),
      () => undefined,
    );
  }

  #toServer(arrive: () => void): void {
    this.#world.after(wayThereMs, () => {
      this.#world.stir();
      arrive();
    });
  }

  /** Calls `deliver` with the delay of what the gateway sends now, unless the fault drops that. */
  #toClient(requestSent: number, deliver: (ms: number) => void, openedAt = requestSent): void {
    const untilRoundTripMs = roundTripMs - ((this.#world.now - requestSent) % roundTripMs);
    const effect = this.#effectOn(openedAt);
    if (effect === "none") deliver(untilRoundTripMs);
    if (effect === "late") deliver(untilRoundTripMs + lateMs);
  }
}

/** The simulator has no Clock objects. Here each region's clock answers at once, with the gateway's time. */
function withClocks(context: RequestContext): RequestContext {
  const call: RequestContext["transport"]["call"] = async (port, address, ...rest) => {
    if (port !== "clock") return context.transport.call(port, address, ...rest);
    const now = context.clock();
    return JSON.stringify({ region: address.region, dataCentre: "sim", t2: now, t3: now });
  };
  return { ...context, transport: { call } };
}
