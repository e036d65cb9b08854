/**
 * The way from one process to the gateways, with its proxies: the `fetch` that the library gets. Each request goes to
 * the gateway of a random region. A fault hits one request, or all requests for some seconds.
 */
import { utf8 } from "../../../src/support/bytes.ts";
import { Problem, problemDocument, type ProblemCode } from "../../../workers/http/responses/problems.ts";
import type { Cluster } from "../cluster.ts";
import { responseTo } from "../../support/gateway/http.ts";
import { Steps } from "../interruptions.ts";
import type { RandomStream } from "../../support/random-stream.ts";
import type { ClientProcess } from "./client-process.ts";
import { Exchange, type Head } from "./exchange.ts";
import { foreignSuccess, proxyError, type WholeResponse } from "./foreign-responses.ts";

export const linkFaults = [
  "request-lost",
  "request-refused",
  // The gateway's scheduler refuses the request.
  "request-overloaded",
  // A proxy delivers the request late, also if the client has hung up.
  "request-late",
  // A copy arrives later. The client gets the response to the first.
  "request-doubled",
  // The gateway's calls fail from some step on.
  "request-interrupted",
  "response-lost",
  "response-late",
  "response-reset",
  "response-truncated",
  // A proxy repeats the request. The client gets the second response.
  "response-doubled",
  "proxy-error-before",
  "proxy-error-after",
  "foreign-success",
] as const;
export type LinkFault = (typeof linkFaults)[number];

/** The longest delay of a request or a response, in ms. */
export const longestDelayMs = 20_000;

/** Shared by all links of a run. */
export interface LinkConditions {
  readonly faults: readonly LinkFault[];
  /** Chance that a fault begins with a request. */
  chance: number;
  /** Chance that such a fault lasts. */
  readonly lasting: number;
  /** The bodies of the requests that were repeated without the library's knowledge. */
  readonly doubled: string[];
}

/** A fault that a workload chooses for one write. */
export type Scripted =
  /** The connection breaks, and a proxy delivers the request all the same. */
  | { readonly type: "lost"; readonly arrivesAfterMs: number }
  /** The request is not delivered. */
  | { readonly type: "refused"; readonly response: WholeResponse }
  /** A proxy makes two copies. The first is refused, and the second is delivered. */
  | { readonly type: "doubled"; readonly response: WholeResponse; readonly arrivesAfterMs: number };

interface Sent {
  readonly url: string;
  readonly init: RequestInit;
}

/** Receives what the gateway sends. */
interface Receiver {
  whole(head: Head, text: string): void;
  /** The head of an event stream, its parts, and its end. */
  open(head: Head): void;
  write(bytes: Uint8Array): void;
  close(): void;
  reset(): void;
}

const ignore = (): void => undefined;

/** Runs `then` when a response arrives, and drops the response. */
const instead = (then: () => void): Receiver => ({
  whole: then,
  open: then,
  reset: then,
  write: ignore,
  close: ignore,
});

export class Link {
  /** Called with the body of each request. */
  onRequest: (body: string) => void = ignore;
  /** Asked about each request with an idempotency key. After null, the request is left to the random faults. */
  script: ((idempotencyKey: string, body: string) => Scripted | null) | null = null;
  readonly #cluster: Cluster;
  readonly #process: ClientProcess;
  readonly #conditions: LinkConditions;
  readonly #rng: RandomStream;
  readonly #latencyMs: number;
  #lasting: { readonly fault: LinkFault; readonly until: number } | null = null;

  constructor(cluster: Cluster, process: ClientProcess, conditions: LinkConditions, rng: RandomStream) {
    this.#cluster = cluster;
    this.#process = process;
    this.#conditions = conditions;
    this.#rng = rng;
    this.#latencyMs = rng.pick([1, 10, 60]);
  }

  readonly fetch = async (url: string, given: RequestInit): Promise<Response> => {
    const init = withFixedStacks(given);
    init.signal?.throwIfAborted();
    const exchange = new Exchange(this.#process, init.signal);
    const body = typeof init.body === "string" ? init.body : "";
    const idempotencyKey = this.script && new Headers(init.headers).get("idempotency-key");
    const scripted = idempotencyKey ? this.script?.(idempotencyKey, body) : null;
    if (scripted) {
      this.#follow(scripted, { url, init }, body, exchange);
      return exchange.response;
    }

    const fault = this.#drawFault();
    this.#cluster.world.count(fault ?? "request", `${this.#process.name} ${init.method ?? "GET"} ${url} ${body}`);
    try {
      this.onRequest(body);
    } catch (error) {
      // The library would take the error for a failure of the network.
      this.#cluster.world.fail(error);
    }
    if (fault === "request-doubled" || fault === "response-doubled") this.#conditions.doubled.push(body);
    this.#send({ url, init }, exchange, fault);
    return exchange.response;
  };

  /** The fault hits all requests of the next `ms`. */
  failFor(fault: LinkFault, ms: number): void {
    this.#lasting = { fault, until: this.#cluster.world.now + ms };
    this.#process.troubles.addOutage(ms);
  }

  #follow(scripted: Scripted, sent: Sent, body: string, exchange: Exchange): void {
    const { world } = this.#cluster;
    world.count(`scripted-${scripted.type}`, `${this.#process.name} ${sent.url} ${body}`);
    if (scripted.type === "doubled") this.#conditions.doubled.push(body);
    if (scripted.type !== "refused")
      world.after(scripted.arrivesAfterMs, () => this.#serve(sent, null, instead(ignore), false));
    if (scripted.type === "lost") exchange.fail(this.#latencyMs, "ECONNRESET");
    else exchange.respond(2 * this.#latencyMs, ...scripted.response);
  }

  #drawFault(): LinkFault | null {
    const { faults, chance, lasting } = this.#conditions;
    const { now } = this.#cluster.world;
    const rng = this.#rng;
    if (chance === 0) return null;
    if (this.#lasting !== null && now < this.#lasting.until) return this.#lasting.fault;
    if (!rng.chance(chance)) return null;
    const fault = rng.pick(faults);
    // A refusal after an attempt in doubt tempts the library to report `not-applied`.
    if (rng.chance(lasting))
      this.failFor(rng.pick([fault, fault, "request-overloaded"]), rng.pick([2_000, 7_000, 17_000]));
    this.#process.troubles.addFailure(0);
    return fault;
  }

  #send(sent: Sent, exchange: Exchange, fault: LinkFault | null): void {
    const { world } = this.#cluster;
    const [rng, ms] = [this.#rng, this.#latencyMs];
    const lateMs = rng.between(500, rng.pick([3_000, longestDelayMs]));
    const hangUp = new AbortController();
    exchange.onHangUp = () => {
      // A proxy that holds a request does not notice the hang-up.
      if (fault === "request-late") return;
      world.after(ms, () => {
        world.stir();
        hangUp.abort();
      });
    };
    const forward = (afterMs: number, receiver: Receiver, signal: AbortSignal | null = hangUp.signal): void =>
      world.after(afterMs, () => this.#serve(sent, signal, receiver, fault === "request-interrupted"));
    const client = this.#receiver(exchange, ms);
    switch (fault) {
      case "request-lost":
        return;
      case "request-refused":
        return exchange.fail(ms, "ECONNREFUSED");
      case "request-overloaded":
        return exchange.respond(2 * ms, ...overloaded(sent.init.method ?? "GET"));
      case "proxy-error-before":
        return exchange.respond(ms, ...proxyError(rng));
      case "foreign-success":
        return exchange.respond(ms, ...foreignSuccess(rng));
      case "request-late":
        // Nobody reads the stream of a client that has left, so it would never end.
        return forward(lateMs, client, sent.init.method === undefined ? (sent.init.signal ?? null) : null);
      case "request-doubled":
        if (sent.init.method !== undefined) forward(lateMs, instead(ignore), null);
        return forward(ms, client);
      case "response-lost":
        return forward(ms, instead(ignore));
      case "response-late":
        return forward(ms, this.#receiver(exchange, lateMs));
      case "response-reset":
        return forward(
          ms,
          instead(() => client.reset()),
        );
      case "response-truncated":
        return forward(ms, { ...client, whole: (head, text) => truncate(client, head, text) });
      case "response-doubled":
        return forward(
          ms,
          instead(() => forward(ms, client)),
        );
      case "proxy-error-after":
        return forward(
          ms,
          instead(() => client.whole(...proxyError(rng))),
        );
      case "request-interrupted":
      case null:
        return forward(ms, client);
    }
  }

  /** Passes everything to the process after `ms`. An event stream may break before or within any of its parts. */
  #receiver(exchange: Exchange, ms: number): Receiver {
    const { world } = this.#cluster;
    const rng = this.#rng;
    let isBroken = false;
    const write = (bytes: Uint8Array): void => {
      if (isBroken) return;
      const cut = rng.whole(0, bytes.length);
      exchange.write(ms, bytes.subarray(0, cut));
      isBroken = rng.chance(this.#conditions.chance / 2);
      if (!isBroken) return exchange.write(ms, bytes.subarray(cut));
      const how = rng.pick(["reset", "closed", "silent"] as const);
      world.count(`stream-${how}`, this.#process.name);
      if (how === "reset") exchange.fail(ms + 1, "ECONNRESET");
      if (how === "closed") exchange.close(ms);
    };
    return {
      whole: (head, text) => {
        world.count("response", `${this.#process.name} in ${Math.round(ms)} ms: ${head.status} ${text.trim()}`);
        exchange.respond(ms, head, text);
      },
      open: (head) => exchange.open(ms, head),
      write,
      close: () => (isBroken ? undefined : exchange.close(ms)),
      reset: () => exchange.fail(ms, "ECONNRESET"),
    };
  }

  #serve({ url, init }: Sent, signal: AbortSignal | null, receiver: Receiver, isInterrupted: boolean): void {
    const cluster = this.#cluster;
    const rng = this.#rng;
    const request = new Request(url, { ...init, signal });
    const how = rng.pick(["refused", "unanswered"] as const);
    const steps = new Steps(isInterrupted ? { at: rng.whole(1, 4), how, forMs: rng.pick([100, 8_000]) } : null);
    cluster.gateway(rng.pick(cluster.regions)).serve(
      async (context) => {
        const response = await responseTo(context, request);
        const { status, headers, body } = response;
        if (body === null || headers.get("content-type")?.startsWith("text/event-stream") !== true)
          return receiver.whole({ status, headers }, await response.text());
        receiver.open({ status, headers });
        const reader: ReadableStreamDefaultReader<Uint8Array> = body.getReader();
        const leave = (): void => context.afterwards(reader.cancel());
        if (request.signal.aborted) return leave();
        request.signal.addEventListener("abort", leave);
        for (let step = await reader.read(); !step.done; step = await reader.read()) receiver.write(step.value);
        receiver.close();
      },
      (result) => {
        // This keeps `request` reachable. Node does not propagate an abort to a garbage-collected request.
        if (result === null && !request.signal.aborted) receiver.reset();
      },
      steps,
    );
  }
}

function truncate(client: Receiver, head: Head, text: string): void {
  client.open(head);
  client.write(utf8(text.slice(0, text.length / 2)));
  client.reset();
}

const overloaded = (method: string): WholeResponse =>
  problemResponse("overloaded", "too many requests wait for their turn", method);

/** The gateway's refusal of a whole request. */
export function problemResponse(code: ProblemCode, detail: string, method: string): WholeResponse {
  const document = problemDocument(new Problem(code, detail), method);
  const headers = new Headers({ "content-type": "application/problem+json" });
  if (document.retryable) headers.set("retry-after", "1");
  return [{ status: document.status, headers }, JSON.stringify(document)];
}

/** The stack of a failed job has the paths of this machine, and a seed must give the same run on every machine. */
const withFixedStacks = (init: RequestInit): RequestInit =>
  typeof init.body === "string"
    ? { ...init, body: init.body.replaceAll(/"stack":"(?:[^"\\]|\\.)*"/g, '"stack":"at handler"') }
    : init;
