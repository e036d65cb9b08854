/**
 * The client of Synod: keys, locks, elections, services, decisions and the time. Uses only web standards, so it runs in
 * Node, Deno, Bun, browsers and Workers. Creating one starts nothing.
 */
import { bytesIn, bytesFrom, Value } from "./keys/value.ts";
import type { Bytes } from "./keys/value.ts";
import { asyncDispose } from "./dispose.ts";
import { invalid, SynodError } from "./error.ts";
import { timeOf } from "./interval.ts";
import type { Interval } from "./interval.ts";
import { stand, takeLock } from "./locks/wait-list.ts";
import type { Lock, LockOptions, Seat, StandOptions } from "./locks/wait-list.ts";
import { Registration } from "./services/registration.ts";
import type { RegisterOptions } from "./services/registration.ts";
import { Work } from "./jobs/work.ts";
import type { Handler, WorkOptions } from "./jobs/work.ts";
import type { DecisionJson, LeaderEventJson } from "./json-types.ts";
import { resumedEvents } from "./server-events.ts";
import { Service } from "./services/service.ts";
import type { ServiceOptions } from "./services/service.ts";
import { JobsClient } from "./jobs-client.ts";
import type { CallOptions } from "./keys/store.ts";
import { Stream } from "./stream.ts";
import { segment, Transport } from "./transport.ts";
import type { Fetch } from "./transport.ts";

/** A service binding of a Worker, or anything else with its `fetch`. */
export interface Binding {
  readonly fetch: Fetch;
}

export interface SynodOptions {
  /** The bearer token of the deployment. */
  readonly token?: string | undefined;
  /** Default: `default`. */
  readonly namespace?: string | undefined;
  /** Seconds until a call fails, with all its retries. Default: 15. */
  readonly timeout?: number | undefined;
  /** Replaces the platform's `fetch`. */
  readonly fetch?: Fetch | undefined;
}

export interface Leader extends Value {
  readonly token: number;
}

export interface Decision extends Value {
  /** The value as text. */
  readonly value: string;
  /** Whether this very proposal was chosen. */
  readonly yours: boolean;
}

/** The host name for requests to a binding, which has no address. */
const bindingUrl = "http://synod";

export class Synod extends JobsClient {
  readonly #transport: Transport;

  /** @param target the address of a deployment, or a binding. @throws {SynodError} that names the wrong option. */
  constructor(target: string | URL | Binding, options: SynodOptions = {}) {
    const transport = transportTo(target, options);
    super(transport);
    this.#transport = transport;
  }

  /** Takes a lock. Without `wait` it fails with `lock-held` if another client holds it. */
  async lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return takeLock(this.#transport, name, options);
  }

  /** Stands for an election, and resolves when elected. Without `wait` it waits for ever. */
  async stand(name: string, options: StandOptions): Promise<Seat> {
    return stand(this.#transport, name, options);
  }

  /** The leader of an election now, and after each change. Null: there is none. */
  leader(name: string, { signal }: CallOptions = {}): Stream<Leader | null> {
    const path = `/elections/${segment(name, "the election's name")}/observe`;
    return new Stream(this.#transport.lifetime, signal, (own) => leadersOf(this.#transport, path, own));
  }

  /** Registers an instance of a service, and renews it until it is released. */
  async register(service: string, options: RegisterOptions): Promise<Registration> {
    const registration = new Registration(this.#transport, service, options);
    await registration.start(options.signal);
    return registration;
  }

  service(name: string, options: ServiceOptions = {}): Service {
    return new Service(this.#transport, name, options);
  }

  /** Proposes a value for a decision. @returns the one that was chosen, which never changes. */
  async decide(id: string, value: Bytes, { signal }: CallOptions = {}): Promise<Decision> {
    const body = bytesFrom(value, "the value");
    const path = `/decisions/${segment(id, "the decision's id")}`;
    const { json } = await this.#transport.send({ method: "PUT", path, body, repeatable: "once", signal });
    return decisionOf(json as DecisionJson);
  }

  /** Reads a decision. @returns null if no value was chosen yet. */
  async decision(id: string, { signal }: CallOptions = {}): Promise<Value | null> {
    const path = `/decisions/${segment(id, "the decision's id")}`;
    try {
      const { json } = await this.#transport.send({ method: "GET", path, repeatable: "reads", signal });
      return decisionOf(json as DecisionJson);
    } catch (error) {
      if (SynodError.is(error, "decision-not-found")) return null;
      throw error;
    }
  }

  /** Works on the jobs of a queue until it is stopped. */
  work<Data = unknown>(queue: string, options: WorkOptions, handler: Handler<Data>): Work {
    return new Work(this.#transport, queue, handler as Handler, options);
  }

  /** The bounds of the true time. */
  async now({ signal }: CallOptions = {}): Promise<Interval> {
    return timeOf(this.#transport, signal);
  }

  /** The state of replicas, acceptors and clocks, as `GET /status` shows it. */
  async status({ signal }: CallOptions = {}): Promise<Readonly<Record<string, unknown>>> {
    const { json } = await this.#transport.send({ method: "GET", path: "/status", repeatable: "reads", signal });
    return json as Readonly<Record<string, unknown>>;
  }

  /** Ends all calls and loops. Locks and registrations end after their ttl: release them first. */
  close(): void {
    this.#transport.lifetime.close("the client was closed");
  }

  async [asyncDispose](): Promise<void> {
    this.close();
  }
}

function transportTo(target: string | URL | Binding, options: SynodOptions): Transport {
  if (target instanceof URL) return new Transport(target.href, options);
  if (typeof target === "string" || target === undefined || target === null) return new Transport(target, options);
  if (typeof target.fetch !== "function")
    throw invalid("the binding has no fetch: check its name in the configuration");
  // The binding itself must stay `this` in its method.
  return new Transport(bindingUrl, { ...options, fetch: async (url, init) => target.fetch(url, init) });
}

async function* leadersOf(
  transport: Transport,
  path: string,
  signal: AbortSignal,
): AsyncGenerator<Leader | null, void> {
  let last: string | null = null;
  for await (const { event, data } of resumedEvents(transport, signal, () => path)) {
    // After a reconnection the stream tells the current leader again.
    const text = JSON.stringify(data);
    if (text === last) continue;
    last = text;
    const { value, encoding, token } = data as LeaderEventJson;
    yield event === "leader" ? Object.assign(new Value(bytesIn(value, encoding)), { token }) : null;
  }
}

function decisionOf({ value, encoding, yours = false }: DecisionJson): Decision {
  const chosen = new Value(bytesIn(value, encoding));
  return Object.assign(chosen, { value: chosen.text(), yours });
}
