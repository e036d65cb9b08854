/**
 * A gateway in front of one real store. Every request to a replica runs at one position of the log. A test can act
 * between two requests, lose an answer or make the replicas unreachable. Time advances only when no other work can
 * proceed. Watches wait for changes, and lease expiry is optional.
 */
import { expect } from "vitest";
import type { ClientReply, ClientRequest, WatchRequest } from "../../../src/replica/messages.ts";
import { answer } from "../../../src/replica/reads/query.ts";
import type { Operation, Outcome } from "../../../src/store/shared/command.ts";
import { SEMANTICS } from "../../../src/store/shared/semantics.ts";
import { instant, logTime } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { decodeClientRequest, encodeClientReply } from "../../../src/wire/client-codec.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { Driver, expire, startTime } from "../store/driver.ts";
import { contextWith, regions } from "./context.ts";

/** How the store handles a request. */
export type Handling =
  | "answered"
  /** The request is not applied, and the call fails. */
  | "unreachable"
  /** The request is not applied, and the reply says so. */
  | "refused"
  /** The request is applied, and the reply is lost. */
  | "answer lost";

/** The polling interval of a waiting watch, in ms. */
const lookMs = 100;

interface Timer {
  readonly at: number;
  readonly ring: () => void;
}

const refused = { type: "failed", failure: "overloaded", outcome: "not-applied", detail: "no room" } as const;

export class OneStore {
  readonly driver = new Driver();
  readonly context: RequestContext;
  /** All requests, in order. */
  readonly asked: ClientRequest[] = [];
  /** Whether leases expire when they are due, as with a leader. */
  endsLeases = false;
  /** Decides the fate of each request and of each part of a batch. It may change the store first. */
  before: (request: ClientRequest, number: number) => Handling = () => "answered";
  #now = startTime;
  #timers: readonly Timer[] = [];
  #ticking = false;
  /** Time stops after this test file. Otherwise an open stream would keep setting timers during later files. */
  readonly #file = expect.getState().testPath;
  readonly #after = new Set<Promise<unknown>>();

  constructor() {
    const context = contextWith(async (_port, _to, message, timeoutMs, onAlive) => {
      // One sign of life covers the whole call.
      onAlive?.(timeoutMs);
      return this.#take(message);
    });
    this.context = {
      ...context,
      coalesces: false,
      now: () => this.#now,
      clock: () => this.#now,
      after: (ms, then) => this.#at(this.#now + Math.max(0, ms), then),
      afterwards: (work) => {
        const watched = work.catch(() => undefined).finally(() => this.#after.delete(watched));
        this.#after.add(watched);
      },
    };
    // The gateway already knows the semantics of every replica.
    for (const region of regions) context.memory.semantics.set(this.context, region, SEMANTICS);
  }

  get now(): number {
    return this.#now;
  }

  /** Advances time without running timers, as for a suspended process. */
  skip(ms: number): void {
    this.#now += ms;
  }

  /** Lets time pass. */
  async pass(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#at(this.#now + ms, resolve);
    });
  }

  /** Applies an operation of another client. */
  do(operation: Operation): Outcome {
    this.driver.now = this.#now;
    return this.driver.one(operation, { deadline: this.#now + limits.store.commandLifeMs });
  }

  /** Applies a request that was delayed in transit. */
  deliver(request: ClientRequest): void {
    this.#answer(request);
  }

  /** Waits until all background work of answered requests has finished. */
  async quiet(): Promise<void> {
    while (this.#after.size > 0) await Promise.all(this.#after);
  }

  async #take(message: string): Promise<string | null> {
    const decoded = decodeClientRequest(message);
    if (!decoded.ok) throw new Error(JSON.stringify(decoded.why));
    const request = decoded.body;
    this.asked.push(request);
    const handling = this.before(request, this.asked.length);
    if (handling === "unreachable") return null;
    if (handling === "refused") return encodeClientReply(refused);
    const reply = encodeClientReply(request.type === "watch" ? await this.#watch(request) : this.#answer(request));
    return handling === "answered" ? reply : null;
  }

  async #watch(request: WatchRequest): Promise<ClientReply> {
    for (const until = this.#now + request.waitMs; ; await this.pass(Math.min(lookMs, until - this.#now))) {
      const reply = this.#answer(request);
      const isEmpty = reply.type === "result" && reply.result.type === "events" && reply.result.events.length === 0;
      if (!isEmpty || this.#now >= until) return reply;
    }
  }

  #endLeases(): void {
    const due = this.endsLeases ? this.driver.store.dueLeases(instant(this.#now), 100) : [];
    for (const { id, renewal } of due) this.do(expire(id, renewal));
  }

  #answer(request: ClientRequest): ClientReply {
    this.#endLeases();
    const { store } = this.driver;
    const said = () => ({ revision: store.revision, ageMs: 0 });
    switch (request.type) {
      case "write": {
        const { id, operation, type: _, deadline = logTime(this.#now + limits.store.commandLifeMs), ...rest } = request;
        this.driver.now = this.#now;
        const command = this.driver.command(operation, { id, deadline, ...rest });
        const [outcome] = this.driver.apply(command);
        if (outcome === undefined) throw new Error("no outcome");
        return { type: "outcome", outcome, revision: store.revision };
      }
      case "read":
        return { type: "result", result: answer(store, request.query, instant(this.#now)), ...said() };
      case "watch": {
        const bounds = { events: limits.watches.watchEvents, bytes: request.maxBytes, changes: 10_000 };
        return { type: "result", result: store.events(request.query, bounds), ...said() };
      }
      case "batch": {
        const answered = (one: ClientRequest): boolean => this.before(one, this.asked.length) === "answered";
        return { type: "batch", replies: request.requests.map((one) => (answered(one) ? this.#answer(one) : refused)) };
      }
      case "status":
        return refused;
      default:
        throw new Error(`unsupported request: ${request.type}`);
    }
  }

  #at(at: number, ring: () => void): () => void {
    const timer = { at, ring };
    this.#timers = [...this.#timers, timer].toSorted((a, b) => a.at - b.at);
    this.#tick();
    return () => {
      this.#timers = this.#timers.filter((one) => one !== timer);
    };
  }

  #tick(): void {
    if (this.#ticking) return;
    this.#ticking = true;
    setImmediate(() => {
      this.#ticking = false;
      const [next, ...later] = this.#timers;
      if (next === undefined || expect.getState().testPath !== this.#file) return;
      this.#timers = later;
      this.#now = Math.max(this.#now, next.at);
      next.ring();
      this.#tick();
    });
  }
}
