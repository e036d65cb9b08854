/**
 * Where clients of the public API ask: each call is an HTTP request to some region's gateway, whose own routes answer it.
 * Requests and answers are lost, requests fail between two of their steps, clients hang up, and those that named their request (`Idempotency-Key`) send it again,
 * anywhere. All of it is written down for the checkers.
 */
import { utf8 } from "../../../src/support/bytes.ts";
import { Dice } from "../dice.ts";
import type { HttpAnswer } from "../http.ts";
import type { Interruption } from "../interruptions.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import type { Desk } from "./desk.ts";

/** A client gives up waiting after this long, in virtual ms: more than a gateway keeps it waiting. */
const patienceMs = 6_000;

export const keyPrefix = "api/";
/** Keys that all clients share: more than one page of a range holds. */
export const keyNames: readonly string[] = Array.from(
  { length: 24 },
  (_, i) => `${keyPrefix}${String(i).padStart(2, "0")}`,
);

export interface Sent {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Text as it is; anything else as JSON. */
  readonly body?: unknown;
  /** Names the request: it may be sent again. */
  readonly key?: string;
}

/** One request of a client, and what it heard in the end. */
export interface ApiCall {
  readonly client: string;
  readonly sent: Sent;
  readonly calledAt: number;
  /** When the last copy was sent: the one that was answered. */
  askedAt: number;
  returnedAt: number | null;
  /** Null: nothing was heard. */
  status: number | null;
  headers: Headers;
  /** JSON as it was read, or text. */
  body: unknown;
  /** Whether the gateway that was asked has died since. */
  lostItsGateway: () => boolean;
  /** An earlier copy of the request had no answer that says what came of it. */
  inDoubt: boolean;
  /** The body of the last copy broke off. */
  isIncomplete: boolean;
}

/** A change that a client asked for. */
export interface Marked {
  readonly call: ApiCall;
  /** What the change can be known by in the log. */
  readonly mark: string;
  /** Its place among the operations of a batch; null: it is the whole request, or changes with all of it. */
  readonly part: number | null;
  /** Its client asks for the same again, which makes it once more should it be gone by then. */
  readonly again?: boolean;
}

/** Somebody read a range of keys, or one, perhaps within a transaction; or deleted one, which must be gone then. */
export interface Looked {
  readonly call: ApiCall;
  readonly language: "synod" | "etcd" | "consul";
  /** As clients know it. */
  readonly prefix: string;
}

/** Somebody gave a key a value that it may have had before, or (null) removed it. */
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

/** Somebody asked for the instances of a service; or (`agent`) for those that are registered without a node. */
export interface Found {
  readonly call: ApiCall;
  readonly service: string;
  readonly language: "synod" | "consul" | "agent";
}

/** Somebody proposed a decision, or (null) asked for one. */
export interface Proposed {
  readonly call: ApiCall;
  readonly id: string;
  readonly value: string | null;
}

/** Somebody asked for a lock or to lead, to write under a lock, or (`shown`) who holds it. */
export interface Held {
  readonly call: ApiCall;
  readonly how: "taken" | "guarded" | "shown" | "etcd" | "consul";
  /** What the queue's places begin with in the store; with Consul, the key that is locked. */
  readonly queue: string;
  /** The token that guards the write, or the session that locks; null: the answer says by what it is held. */
  readonly by: string | null;
}

/** Somebody was told, or not, that a lease lives on for its time to live. */
export interface Kept {
  readonly call: ApiCall;
  readonly lease: string;
  readonly ttlMs: number;
}

/** Somebody asked to compact history up to a revision. */
export interface Compacted {
  readonly call: ApiCall;
  readonly revision: number;
}

/** An event stream, as far as it arrived before its client hung up. */
export interface Followed {
  readonly client: string;
  readonly path: string;
  /** The id of an earlier event, after which it was to go on. */
  readonly after: string | null;
  readonly calledAt: number;
  returnedAt: number | null;
  text: string;
}

export class ApiDesk {
  readonly desk: Desk;
  readonly dice: Dice;
  readonly calls: ApiCall[] = [];
  // What the calls were about, for the checkers.
  readonly marked: Marked[] = [];
  readonly looked: Looked[] = [];
  readonly placed: Placed[] = [];
  readonly compared: Compared[] = [];
  readonly found: Found[] = [];
  readonly held: Held[] = [];
  readonly kept: Kept[] = [];
  readonly proposed: Proposed[] = [];
  readonly compacted: Compacted[] = [];
  readonly followed: Followed[] = [];
  /** Answers of etcd's maintenance calls. */
  readonly states: ApiCall[] = [];
  /** Leases that were asked for. */
  readonly granted: ApiCall[] = [];
  readonly #names = new Map<string, number>();
  /** Chance that a request is interrupted between two steps. */
  readonly #interrupted: number;
  #marks = 0;

  constructor(desk: Desk, seed: number) {
    this.desk = desk;
    this.dice = new Dice(seed + 2 ** 30);
    this.#interrupted = desk.cluster.swarm.faults.size === 0 ? 0 : this.dice.pick([0, 0.05, 0.2]);
  }

  get running(): boolean {
    return this.desk.running;
  }

  get now(): number {
    return this.desk.world.now;
  }

  async pause(ms: number): Promise<void> {
    return this.desk.pause(ms);
  }

  /**
   * Half of the requests are named. Some names begin as another one does, or look like a part of it: none is used for two
   * requests.
   */
  named(client: string): Pick<Sent, "key"> {
    if (this.dice.chance(0.5)) return {};
    const names = (this.#names.get(client) ?? 0) + 1;
    this.#names.set(client, names);
    const stem = `${client}-${Math.floor(names / 3)}`;
    return { key: [stem, `${stem}/0`, `${stem}/1`][names % 3] ?? stem };
  }

  /** Some decide and ask for the same at the same time, and everybody for something new a little later. */
  decisionId(): string {
    return `api-${Math.floor(this.now / 4_000)}-${this.dice.whole(1, 4)}`;
  }

  /** A text that stands in one change only. */
  mark(client: string): string {
    this.#marks += 1;
    return `#${client}.${this.#marks}#`;
  }

  /** Writes down a call that is made now. */
  note(client: string, sent: Sent): ApiCall {
    const call: ApiCall = {
      client,
      sent,
      calledAt: this.now,
      askedAt: this.now,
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
    const { world } = this.desk;
    const call = this.note(client, sent);
    for (let attempt = 1; ; attempt += 1) {
      const gateway = this.desk.cluster.gateway(this.dice.pick(this.desk.regions));
      const { life } = gateway;
      call.lostItsGateway = () => gateway.life !== life;
      call.askedAt = this.now;
      const answer = await this.#send(call, gateway);
      // What was heard of an earlier copy says nothing of this one.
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
      // Some wait for as long as they are told to.
      const isPatient = this.dice.chance(0.5);
      const afterSeconds = isPatient ? Number(answer?.headers.get("retry-after") ?? 0) : 0;
      await this.pause(afterSeconds * 1_000 + this.dice.between(1, 300));
    }
  }

  /** Follows an event stream for so long, and hangs up. @param after the id of the last event of an earlier stream. */
  async follow(client: string, path: string, after: string | null, forMs: number): Promise<Followed> {
    const gateway = this.desk.cluster.gateway(this.dice.pick(this.desk.regions));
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
    this.desk.world.stir();
    hangUp.abort();
    // Node forgets to pass this on once nothing refers to the request any more.
    if (!request.signal.aborted) throw new Error(`${client} did not hang up`);
    return stream;
  }

  async #send(call: ApiCall, gateway: GatewayNode): Promise<HttpAnswer | null> {
    const { method, path, headers = {}, body, key } = call.sent;
    const upload = body === undefined ? {} : this.#upload(typeof body === "string" ? body : JSON.stringify(body));
    call.isIncomplete = "duplex" in upload;
    const { desk, dice } = this;
    const { network, swarm } = desk.cluster;
    const loss = network.isCalm ? 0 : swarm.weather.loss;
    const hangUp = new AbortController();
    const request = new Request(`http://synod${path}`, {
      method,
      headers: { ...headers, ...(key === undefined ? {} : { "idempotency-key": key }) },
      signal: hangUp.signal,
      ...upload,
    });
    // Without a media type the body is taken for what the path takes.
    request.headers.delete("content-type");
    const [requestLost, answerLost] = [dice.chance(loss), dice.chance(loss)];
    const heard = await desk.hear<HttpAnswer>(
      (tell) => {
        if (requestLost) return;
        gateway.fetch(request, (answer) => (answerLost ? undefined : tell(answer)), this.#interruption(path));
      },
      dice.chance(0.03) ? dice.between(5, 500) : patienceMs,
    );
    if (heard === null) {
      desk.world.stir();
      hangUp.abort();
    }
    return heard?.type === "answer" ? heard.answer : null;
  }

  /** Some bodies break off in the middle. The answer to what was sent until then is heard all the same. */
  #upload(text: string): RequestInit & { readonly duplex?: "half" } {
    const { desk, dice } = this;
    if (desk.cluster.network.isCalm || !dice.chance(0.02)) return { body: text };
    desk.world.count("api-upload-broken");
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
    const { dice } = this;
    // A decision asks acceptors up to four times, and fails in a way of its own behind each of them.
    const [chance, steps] = path.startsWith("/decisions/") ? [3 * this.#interrupted, 12] : [this.#interrupted, 5];
    if (this.desk.cluster.network.isCalm || !dice.chance(chance)) return null;
    // For so short that clearing up behind the request succeeds, or for longer than any request lasts.
    const forMs = dice.pick([100, 1_000, 8_000]);
    return { at: dice.whole(1, steps), how: dice.pick(["refused", "unanswered"] as const), forMs };
  }
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return text;
  }
}
