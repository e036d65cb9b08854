/**
 * The client of Synod: keys, locks, elections, services, decisions (values chosen once) and the time. Uses only web
 * standards, so it runs in Node, Deno, Bun, browsers and Workers. Creating one starts nothing.
 */
import { traceMethods } from "./call-site.ts";
import { asyncDispose } from "./dispose.ts";
import { invalid, nullIf } from "./error.ts";
import { timeOf, type Interval } from "./interval.ts";
import type { Unchecked } from "./jobs/typed-queues.ts";
import { JobsClient } from "./jobs/jobs-client.ts";
import { Work, type Handler, type RunningJob, type WorkOptions } from "./jobs/work.ts";
import type {
  DecisionJson,
  LeaseGrantedJson,
  LeaseJson,
  LeasePageJson,
  LeaseRevokedJson,
  LimitPageJson,
  ServicePageJson,
} from "./json-types.ts";
import { decodeValue, bytesFrom, Value, type Bytes } from "./keys/value.ts";
import type { Lock, Seat } from "./locks/held-lock.ts";
import { electionInfo, leadersOf, lockInfo, removeEntry } from "./locks/inspection.ts";
import type { BreakOptions, ElectionInfo, Leader, LockInfo } from "./locks/inspection.ts";
import { holdLease, type Lease } from "./locks/lease.ts";
import { defaultTtl, waitListPath, stand, takeLock, type LockOptions, type StandOptions } from "./locks/wait-list.ts";
import { Once, type OnceOptions, type OnceWork } from "./once.ts";
import { callRules, checkArgument, is, knownOptions, orDigits, ttlRule, type CallOptions } from "./options.ts";
import { Limiter } from "./rate-limits/limiter.ts";
import type { LimitOptions, LimitResult, PeekLimitOptions } from "./rate-limits/options.ts";
import { read, readPages, readRules, type ReadOptions } from "./reads.ts";
import { exchange, resource, resourceAt } from "./transport/resource.ts";
import { register, type RegisterOptions, type Registration } from "./services/registration.ts";
import { Service, type ServiceOptions } from "./services/service.ts";
import { deploymentOf } from "./transport/binding.ts";
import { Stream } from "./transport/stream.ts";
import { segment, Transport, type Fetch } from "./transport/transport.ts";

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
  /** Sent with every request, for example for a proxy. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /**
   * Whether concurrent calls of `get`, `put`, `add`, `delete`, `enqueue` and `limit` share requests. Default: true without
   * `fetch`.
   */
  readonly share?: boolean | undefined;
}

/** The address and the options in one object, for `new Synod({ url, token })`. */
export interface SynodSettings extends SynodOptions {
  /** The address of the deployment, such as `https://synod.example`. */
  readonly url: string | URL;
}

export interface LeaseOptions extends CallOptions {
  /** Seconds until the lease expires without a renewal. Default: 15. */
  readonly ttl?: number | undefined;
}

export interface StatusOptions extends CallOptions {
  /** Adds a hash of each replica's contents. Computing it reads all data. */
  readonly digest?: boolean | undefined;
  /** Adds the state of the objects that run health checks. */
  readonly checkers?: boolean | undefined;
}

export interface Decision extends Value {
  /** The value as text. */
  readonly value: string;
  /** True if this call's proposal was chosen. */
  readonly yours: boolean;
}

/** The host name for requests to a binding, which has no address. */
const bindingUrl = "http://synod";

/** `new Synod<typeof handlers>(...)` makes the compiler check the queue and the data in `enqueue`. */
export class Synod<Jobs = Unchecked> extends JobsClient<Jobs> {
  static {
    traceMethods(this.prototype);
  }

  readonly #transport: Transport;
  readonly #once: Once;
  #limiter: Limiter | undefined;

  /**
   * @param target the address of a deployment, a binding, or the address with the options as `{ url, token }`.
   * @throws {SynodError} that names the wrong option.
   */
  constructor(target: string | URL | Binding | SynodSettings, options: SynodOptions = {}) {
    const transport = isSettings(target)
      ? transportTo(target.url, { ...target, ...options })
      : transportTo(target, options);
    super(transport);
    this.#transport = transport;
    this.#once = new Once(transport, this);
  }

  /**
   * Takes a lock. Without `wait` it fails with `lock-held` if another client holds it. The lock is renewed until you
   * call `release`, so a script that never releases it does not end. `await using` releases it at the end of the block.
   */
  async lock(name: string, options: LockOptions = {}): Promise<Lock<Jobs>> {
    return takeLock(this.#transport, name, options) as Promise<Lock<Jobs>>;
  }

  /**
   * Returns the result that is stored under `key` while it is fresh. Otherwise one caller in all regions runs `work`, and
   * the others wait for its result. If that caller fails or dies, another one takes over. To discard a result, delete
   * the key.
   * @returns the result after a round trip through JSON. It may be `undefined`.
   * @throws what `work` has thrown in this call, or a {@link SynodError}: `lock-lost` if another caller has taken over,
   * `invalid-value` if the result is not JSON or is too large, or if the key has a value that `once` has not stored.
   */
  async once<Result>(key: string, options: OnceOptions, work: OnceWork<Result>): Promise<Result> {
    return this.#once.call(key, options, work);
  }

  /** Stands for an election, and resolves when elected. Without `wait` it waits for ever. */
  async stand(name: string, options: StandOptions): Promise<Seat<Jobs>> {
    return stand(this.#transport, name, options) as Promise<Seat<Jobs>>;
  }

  /** Yields the current leader of an election, and then each new one. Yields null while there is no leader. */
  leader(name: string, given: CallOptions = {}): Stream<Leader | null> {
    const options = knownOptions("leader", given, callRules);
    const path = `${waitListPath("election", name)}/observe`;
    return new Stream(this.#transport.lifetime, options.signal, (own) => leadersOf(this.#transport, path, own));
  }

  /** Who holds a lock, and who waits for it. */
  async lockInfo(name: string, options: ReadOptions = {}): Promise<LockInfo> {
    return lockInfo(this.#transport, name, options);
  }

  /** Who leads, and who waits. */
  async electionInfo(name: string, options: ReadOptions = {}): Promise<ElectionInfo> {
    return electionInfo(this.#transport, name, options, true);
  }

  /**
   * Takes a lock from its holder. The holder's fenced writes fail at once, but the holder's signal aborts only at its
   * next request.
   * @returns the fencing token of the removed holder or waiter, or null if there was none.
   */
  async breakLock(name: string, options: BreakOptions = {}): Promise<number | null> {
    return removeEntry(this.#transport, "lock", name, options);
  }

  /** Takes the leadership of an election from its leader, as `breakLock` takes a lock from its holder. */
  async breakElection(name: string, options: BreakOptions = {}): Promise<number | null> {
    return removeEntry(this.#transport, "election", name, options);
  }

  /** Creates a lease, and renews it in the background until it is released. */
  async lease(given: LeaseOptions = {}): Promise<Lease> {
    const options = knownOptions("lease", given, { ...callRules, ttl: ttlRule });
    return holdLease(this.#transport, options.ttl ?? defaultTtl, options.signal);
  }

  /** Creates a lease that the caller must renew. `id`: a decimal number, by default a new one. */
  async grantLease(given: LeaseOptions & { readonly id?: string | undefined } = {}): Promise<LeaseGrantedJson> {
    const options = knownOptions("grantLease", given, { ...callRules, ttl: ttlRule, id: is.string });
    const { ttl = defaultTtl, id } = options;
    return resourceAt(this.#transport, "/leases")("POST", "", options, { ttl, id });
  }

  /** @throws {SynodError} `lease-not-found` */
  async renewLease(id: string, given: CallOptions = {}): Promise<LeaseGrantedJson> {
    const options = knownOptions("renewLease", given, callRules);
    const limits = { repeatable: "same-effect", signal: options.signal } as const;
    return (await exchange(this.#transport, "PUT", leasePath(id), undefined, limits)).json as LeaseGrantedJson;
  }

  /** Ends a lease and deletes its keys. @throws {SynodError} `lease-not-found` */
  async revokeLease(id: string, given: CallOptions = {}): Promise<LeaseRevokedJson> {
    const options = knownOptions("revokeLease", given, callRules);
    return resource(this.#transport, "lease", id)("DELETE", "", options);
  }

  /** The remaining time of a lease, and with `keys` its keys. Null if it has ended. */
  async leaseInfo(
    id: string,
    given: ReadOptions & { readonly keys?: boolean | undefined } = {},
  ): Promise<LeaseJson | null> {
    const options = knownOptions("leaseInfo", given, { ...readRules, keys: is.boolean });
    return read<LeaseJson>(this.#transport, leasePath(id), options, { keys: options.keys }).catch(
      nullIf("lease-not-found"),
    );
  }

  /** All leases, except those of locks, elections and services. */
  async *leases(given: ReadOptions = {}): AsyncGenerator<LeasePageJson["leases"][number], void> {
    const options = knownOptions("leases", given, readRules);
    for await (const page of readPages<LeasePageJson>(this.#transport, "/leases", options)) yield* page.leases;
  }

  /**
   * Takes permits of a rate limit, if enough are left. No interval of `per` seconds has more than `limit` permits, over
   * all clients and regions. A name needs no setup, and says who is limited, as in `login/ada`.
   */
  async limit(name: string, options: LimitOptions): Promise<LimitResult> {
    return this.#limits.take(name, options);
  }

  /** Tells whether `limit` would allow a call now, without taking permits. Always asks Synod. */
  async peekLimit(name: string, options: PeekLimitOptions & ReadOptions): Promise<LimitResult> {
    return this.#limits.peek(name, options);
  }

  /**
   * Makes all permits of a rate limit available again. Other clients may repeat an earlier refusal for up to 2 minutes.
   * @returns false if the name was idle.
   */
  async resetLimit(name: string, options: CallOptions = {}): Promise<boolean> {
    return this.#limits.reset(name, options);
  }

  /** The rate limits that are in use, by name. `prefix`: only names that begin with it. */
  async *limits(
    given: ReadOptions & { readonly prefix?: string | undefined } = {},
  ): AsyncGenerator<LimitPageJson["limits"][number], void> {
    const options = knownOptions("limits", given, { ...readRules, prefix: is.string });
    const query = { prefix: options.prefix ? encodeURIComponent(options.prefix.toWellFormed()) : undefined };
    for await (const page of readPages<LimitPageJson>(this.#transport, "/limits", options, query)) yield* page.limits;
  }

  get #limits(): Limiter {
    return (this.#limiter ??= new Limiter(this.#transport));
  }

  /** Deletes the history before a revision. @returns where the history now begins. */
  async compact(revision: number, given: CallOptions = {}): Promise<number> {
    checkArgument("compact: the revision", revision, is.integer(1));
    const options = knownOptions("compact", given, callRules);
    const call = resourceAt(this.#transport, "/compaction");
    return (await call<{ readonly compactedRevision: number }>("POST", "", options, { revision })).compactedRevision;
  }

  /** Registers an instance of a service, and renews it until it is released. */
  async register(service: string, options: RegisterOptions): Promise<Registration> {
    return register(this.#transport, service, options);
  }

  /** The services that have instances. */
  async *services(
    given: ReadOptions & { readonly prefix?: string | undefined } = {},
  ): AsyncGenerator<ServicePageJson["services"][number], void> {
    const options = knownOptions("services", given, { ...readRules, prefix: is.string });
    const query = { prefix: options.prefix ? segment(options.prefix, "the prefix") : undefined };
    for await (const page of readPages<ServicePageJson>(this.#transport, "/services", options, query))
      yield* page.services;
  }

  service(name: string, options: ServiceOptions = {}): Service {
    return new Service(this.#transport, name, options);
  }

  /** Proposes a value for a decision. @returns the value that was chosen, which never changes. */
  async decide(id: string, value: Bytes, given: CallOptions = {}): Promise<Decision> {
    const { signal } = knownOptions("decide", given, callRules);
    const body = bytesFrom(value, "the value");
    const path = `/decisions/${segment(id, "the decision's id")}`;
    const { json } = await this.#transport.send({ method: "PUT", path, body, repeatable: "once", signal });
    return decisionOf(json as DecisionJson);
  }

  /** Reads a decision. @returns null if no value was chosen yet. */
  async decision(id: string, given: CallOptions = {}): Promise<Value | null> {
    const options = knownOptions("decision", given, callRules);
    const path = `/decisions/${segment(id, "the decision's id")}`;
    return read<DecisionJson>(this.#transport, path, options).then(decisionOf, nullIf("decision-not-found"));
  }

  /** Works on the jobs of a queue until it is stopped. @param handler see `Handler`. */
  work<Data = unknown>(queue: string, options: WorkOptions, handler: (job: RunningJob<Data>) => unknown): Work {
    return new Work(this.#transport, queue, handler as Handler, options);
  }

  /** The bounds of the true time. */
  async now(given: CallOptions = {}): Promise<Interval> {
    const options = knownOptions("now", given, callRules);
    return timeOf(this.#transport, options.signal);
  }

  /** The state of replicas, acceptors and clocks, as `GET /status` shows it. */
  async status(given: StatusOptions = {}): Promise<Readonly<Record<string, unknown>>> {
    const options = knownOptions("status", given, { ...callRules, digest: is.boolean, checkers: is.boolean });
    return read(this.#transport, "/status", options, { digest: options.digest, checkers: options.checkers });
  }

  /** Ends all calls and loops. Locks, leases and registrations end after their ttl: release them first. */
  close(): void {
    this.#transport.lifetime.close("the client was closed");
  }

  /** Like `close`, but also waits until this client's pending requests for locks and elections are withdrawn. */
  async [asyncDispose](): Promise<void> {
    this.close();
    await this.#transport.idle();
  }
}

const leasePath = (id: string): string => `/leases/${segment(id, "the lease")}`;

/** A binding may have a `url`, too. It is then an instance of a class, or its `url` is not an address. */
function isSettings(target: unknown): target is SynodSettings {
  const given = Object(target) as Partial<SynodSettings>;
  if (target instanceof URL || !Object.hasOwn(given, "url")) return false;
  const isPlain = Object.getPrototypeOf(given) === Object.prototype;
  return typeof given.fetch !== "function" || (isPlain && /^https?:/.test(String(given.url)));
}

function transportTo(target: string | URL | Binding, given: SynodOptions): Transport {
  const rules = {
    token: is.string,
    namespace: is.string,
    timeout: orDigits(is.number(0)),
    fetch: is.function,
    headers: is.strings,
    share: is.boolean,
  };
  const options = knownOptions("Synod", given, rules);
  if (target instanceof URL) return new Transport(target.href, options);
  if (typeof target === "string" || !target) return new Transport(target, options);
  if (typeof target.fetch !== "function")
    throw invalid(
      "the binding has no fetch: pass an address, { url, token }, local(env, ctx), or a service binding such as env.SYNOD",
    );
  // Called through a wrapper, because the binding's `fetch` needs the binding as `this`.
  const { share = true } = options;
  const binding = deploymentOf(target);
  return new Transport(bindingUrl, { ...options, share, binding, fetch: async (url, init) => target.fetch(url, init) });
}

function decisionOf({ value, encoding, yours = false }: DecisionJson): Decision {
  const chosen = new Value(decodeValue(value, encoding));
  return Object.assign(chosen, { value: chosen.text(), yours });
}
