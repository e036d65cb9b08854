/**
 * Sends the HTTP requests of API clients to the gateway of a random region, and records them for the checkers. Requests
 * and responses can be lost, requests can fail between two steps, and clients can disconnect. A request with an
 * `Idempotency-Key` is retried at any gateway.
 */
import { utf8 } from "../../../../src/support/bytes.ts";
import { RandomStream } from "../../../support/random-stream.ts";
import type { HttpAnswer } from "../../../support/gateway/http.ts";
import type { Interruption } from "../../interruptions.ts";
import type { GatewayNode } from "../../nodes/gateway-node.ts";
import type { Driver } from "../driver.ts";

/** The client timeout, in virtual ms. It exceeds the gateway's timeout. */
const timeLimitMs = 6_000;

export const keyPrefix = "api/";
/** Keys that all clients share. They fill more than one page of a range. */
export const keyNames: readonly string[] = Array.from(
  { length: 24 },
  (_, i) => `${keyPrefix}${String(i).padStart(2, "0")}`,
);

export interface Sent {
  readonly method: "GET" | "PUT" | "POST" | "PATCH" | "DELETE";
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** A string is sent unchanged. Other values are sent as JSON. */
  readonly body?: unknown;
  /** The idempotency key, which allows retries. */
  readonly key?: string;
}

/** One request of a client and its final response. */
export interface ApiCall {
  readonly client: string;
  readonly sent: Sent;
  readonly calledAt: number;
  /** When the last attempt was sent. The response belongs to that attempt. */
  requestedAt: number;
  /** When the last attempt was sent that waited for a `Retry-After`, or else the first attempt. */
  askedAsAdvisedAt: number;
  returnedAt: number | null;
  /** Null if no response arrived. */
  status: number | null;
  headers: Headers;
  /** Parsed JSON, or text. */
  body: unknown;
  /** Whether the gateway has restarted since the request. */
  lostItsGateway: () => boolean;
  /** The outcome of an earlier attempt is unknown. */
  inDoubt: boolean;
  /** The body of the last attempt was truncated. */
  isIncomplete: boolean;
}

/** A change that a client asked for. */
export interface Marked {
  readonly call: ApiCall;
  /** A unique text that identifies the change in the log. */
  readonly mark: string;
  /** The index of the operation in a batch. Null if the change shares the outcome of the whole request. */
  readonly part: number | null;
  /** The client repeats this change, which is applied again if its result was deleted in between. */
  readonly again?: boolean;
}

/** A read of a key or range, possibly in a transaction. Also a deletion, after which the key must be absent. */
export interface ApiRead {
  readonly call: ApiCall;
  readonly language: "synod" | "etcd" | "consul";
  /** Without the prefix of the key space. */
  readonly prefix: string;
}

/** A write of a value that the key may have had before. A null value means a deletion. */
export interface Placed {
  readonly call: ApiCall;
  readonly key: string;
  readonly value: string | null;
}

/** A transaction that takes its first branch only if a key exists, or only if it does not. */
export interface Compared {
  readonly call: ApiCall;
  readonly key: string;
  readonly exists: boolean;
}

/** A lookup of a service's instances. With `agent`, a lookup of the instances registered without a node. */
export interface Found {
  readonly call: ApiCall;
  readonly service: string;
  readonly language: "synod" | "consul" | "agent";
}

/** A proposal for a decision. A null value means a read of the decision. */
export interface Proposed {
  readonly call: ApiCall;
  readonly id: string;
  readonly value: string | null;
}

/** A request for a lock or leadership, a write under a lock, or (`shown`) a read of the holder. */
export interface Held {
  readonly call: ApiCall;
  readonly how: "taken" | "guarded" | "shown" | "etcd" | "consul";
  /** The key prefix of the queue's entries. For Consul, the locked key. */
  readonly queue: string;
  /** The token that guards the write, or the session that locks. Null if the response identifies the holder. */
  readonly by: string | null;
}

/** A request that keeps a lease alive for its TTL, if it succeeds. */
export interface ApiRenewal {
  readonly call: ApiCall;
  readonly lease: string;
  readonly ttlMs: number;
}

/** A request to compact history up to a revision. */
export interface Compacted {
  readonly call: ApiCall;
  readonly revision: number;
}

/** The part of an event stream that arrived before the client disconnected. */
export interface Followed {
  readonly client: string;
  readonly path: string;
  /** The id of the event after which the stream resumes. */
  readonly after: string | null;
  readonly calledAt: number;
  returnedAt: number | null;
  text: string;
}

export class ApiDriver {
  readonly driver: Driver;
  readonly rng: RandomStream;
  readonly calls: ApiCall[] = [];
  // The calls by kind, for the checkers.
  readonly marked: Marked[] = [];
  readonly looked: ApiRead[] = [];
  readonly placed: Placed[] = [];
  readonly compared: Compared[] = [];
  readonly found: Found[] = [];
  readonly held: Held[] = [];
  readonly kept: ApiRenewal[] = [];
  readonly proposed: Proposed[] = [];
  readonly compacted: Compacted[] = [];
  readonly followed: Followed[] = [];
  /** Answers of etcd's maintenance calls. */
  readonly states: ApiCall[] = [];
  /** Requests to grant a lease. */
  readonly granted: ApiCall[] = [];
  /** The ids of instances without a ttl, and of their checks, that may be registered and not removed. */
  readonly lasting = new Set<string>();
  readonly #names = new Map<string, number>();
  /** Chance that a request is interrupted between two steps. */
  readonly #interrupted: number;
  #marks = 0;

  constructor(driver: Driver, seed: number) {
    this.driver = driver;
    this.rng = new RandomStream(seed + 2 ** 30);
    this.#interrupted = driver.cluster.swarm.faults.size === 0 ? 0 : this.rng.pick([0, 0.05, 0.2]);
  }

  get running(): boolean {
    return this.driver.running;
  }

  get now(): number {
    return this.driver.world.now;
  }

  async pause(ms: number): Promise<void> {
    return this.driver.pause(ms);
  }

  /**
   * Gives half of the requests a unique idempotency key. Some keys are prefixes of others, or look like the key of a
   * part of another request.
   */
  named(client: string): Pick<Sent, "key"> {
    if (this.rng.chance(0.5)) return {};
    const names = (this.#names.get(client) ?? 0) + 1;
    this.#names.set(client, names);
    const stem = `${client}-${Math.floor(names / 3)}`;
    return { key: [stem, `${stem}/0`, `${stem}/1`][names % 3] ?? stem };
  }

  /** One of a few ids that change over time, so that clients compete for the same decisions. */
  decisionId(): string {
    return `api-${Math.floor(this.now / 4_000)}-${this.rng.whole(1, 4)}`;
  }

  /** A unique text for one change. */
  mark(client: string): string {
    this.#marks += 1;
    return `#${client}.${this.#marks}#`;
  }

  /** Records a call that starts now. */
  note(client: string, sent: Sent): ApiCall {
    const call: ApiCall = {
      client,
      sent,
      calledAt: this.now,
      requestedAt: this.now,
      askedAsAdvisedAt: this.now,
      returnedAt: null,
      status: null,
      headers: new Headers(),
      body: null,
      lostItsGateway: () => false,
      inDoubt: false,
      isIncomplete: false,
    };
    this.calls.push(call);
    return call;
  }

  async call(client: string, sent: Sent): Promise<ApiCall> {
    const { world } = this.driver;
    const call = this.note(client, sent);
    for (let attempt = 1; ; attempt += 1) {
      const gateway = this.driver.cluster.gateway(this.rng.pick(this.driver.regions));
      const { life } = gateway;
      call.lostItsGateway = () => gateway.life !== life;
      call.requestedAt = this.now;
      const answer = await this.#send(call, gateway);
      // The result of this attempt replaces that of the previous one.
      call.status = answer?.status ?? null;
      call.headers = answer?.headers ?? new Headers();
      call.body = answer === null ? null : parsed(answer.text);
      call.returnedAt = answer === null ? null : this.now;
      if (answer?.text.includes('"code":"overloaded"') === true) world.count("api-overloaded");
      const isOpen = answer === null || answer.status >= 500;
      world.count("api-answer", `${client} ${sent.method} ${sent.path} ${answer?.status ?? "nothing"}`);
      if (!isOpen || sent.key === undefined || attempt === 3 || !this.running) return call;
      call.inDoubt ||= answer === null || !/"outcome":"not-applied"/.test(answer.text);
      world.count("api-retry", client);
      // Some clients respect `Retry-After`.
      const isPatient = this.rng.chance(0.5);
      const afterSeconds = isPatient ? Number(answer?.headers.get("retry-after") ?? 0) : 0;
      await this.pause(afterSeconds * 1_000 + this.rng.between(1, 300));
      if (afterSeconds > 0) call.askedAsAdvisedAt = this.now;
    }
  }

  /** Reads an event stream for `forMs`, then disconnects. @param after the last event id of an earlier stream. */
  async follow(client: string, path: string, after: string | null, forMs: number): Promise<Followed> {
    const gateway = this.driver.cluster.gateway(this.rng.pick(this.driver.regions));
    const stream: Followed = { client, path, after, calledAt: this.now, returnedAt: null, text: "" };
    this.followed.push(stream);
    const hangUp = new AbortController();
    const headers = after === null ? {} : { "last-event-id": after };
    const request = new Request(`http://synod${path}`, { headers, signal: hangUp.signal });
    gateway.follow(request, (text) => {
      if (stream.returnedAt === null) stream.text += text;
    });
    await this.pause(forMs);
    stream.returnedAt = this.now;
    this.driver.world.stir();
    hangUp.abort();
    // This keeps `request` reachable. Node does not propagate the abort to a garbage-collected request.
    if (!request.signal.aborted) throw new Error(`${client} did not hang up`);
    return stream;
  }

  async #send(call: ApiCall, gateway: GatewayNode): Promise<HttpAnswer | null> {
    const { method, path, headers = {}, body, key } = call.sent;
    const upload = body === undefined ? {} : this.#upload(typeof body === "string" ? body : JSON.stringify(body));
    call.isIncomplete = "duplex" in upload;
    const { driver, rng } = this;
    const { network, swarm } = driver.cluster;
    const loss = network.isCalm ? 0 : swarm.networkConditions.loss;
    const hangUp = new AbortController();
    const request = new Request(`http://synod${path}`, {
      method,
      headers: { ...headers, ...(key === undefined ? {} : { "idempotency-key": key }) },
      signal: hangUp.signal,
      ...upload,
    });
    // Without a media type, the route assumes the type that it expects.
    request.headers.delete("content-type");
    const [requestLost, answerLost] = [rng.chance(loss), rng.chance(loss)];
    const received = await driver.hear<HttpAnswer>(
      (tell) => {
        if (requestLost) return;
        gateway.fetch(request, (answer) => (answerLost ? undefined : tell(answer)), this.#interruption(path));
      },
      rng.chance(0.03) ? rng.between(5, 500) : timeLimitMs,
    );
    if (received === null) {
      driver.world.stir();
      hangUp.abort();
    }
    return received?.type === "answer" ? received.answer : null;
  }

  /** Truncates some bodies. The client still receives the response. */
  #upload(text: string): RequestInit & { readonly duplex?: "half" } {
    const { driver, rng } = this;
    if (driver.cluster.network.isCalm || !rng.chance(0.02)) return { body: text };
    driver.world.count("api-upload-broken");
    const half = utf8(text.slice(0, text.length / 2));
    const sent = [half];
    const body = new ReadableStream<Uint8Array>({
      pull(controller) {
        const next = sent.shift();
        if (next === undefined) controller.error(new Error("the connection was lost"));
        else controller.enqueue(next);
      },
    });
    return { body, duplex: "half" };
  }

  #interruption(path: string): Interruption | null {
    const { rng } = this;
    // A decision needs up to four rounds of calls to the acceptors, and fails differently after each.
    const steps = path.startsWith("/decisions/") ? 12 : 5;
    // Requests for etcd's locks are rare, and must clean up after a failure.
    const chance = this.#interrupted * (/^\/(decisions\/|v3\/lock\/lock|v3\/election\/campaign)/.test(path) ? 3 : 1);
    if (this.driver.cluster.network.isCalm || !rng.chance(chance)) return null;
    // Short failures let the request's cleanup succeed. The longest one outlasts every request.
    const forMs = rng.pick([100, 1_000, 8_000]);
    return { at: rng.whole(1, steps), how: rng.pick(["refused", "unanswered"] as const), forMs };
  }
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return text;
  }
}
