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

/** A service binding of a Worker, the result of `local(env, ctx)`, or any other object with a `fetch` method. */
export interface Binding {
  /** Sends one HTTP request to Synod. */
  readonly fetch: Fetch;
}

export interface SynodOptions {
  /** The API token, which the client sends as a bearer token. A server that runs without a token needs none. */
  readonly token?: string | undefined;
  /**
   * The namespace for all calls. A namespace is a separate set of keys, locks, services and queues. Default:
   * `"default"`.
   */
  readonly namespace?: string | undefined;
  /**
   * The time in seconds after which a call fails, including all of its retries. A call with the option `wait` gets
   * `wait` seconds more. Default: 15.
   */
  readonly timeout?: number | undefined;
  /** The function that sends the HTTP requests. Default: the global `fetch`. */
  readonly fetch?: Fetch | undefined;
  /** Headers that the client adds to every request, for example for a proxy. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /**
   * If true, concurrent calls of `get`, `put`, `add`, `delete`, `enqueue` and `limit` are combined into shared HTTP
   * requests. Default: true, but false with the option `fetch`.
   */
  readonly share?: boolean | undefined;
}

/** The address together with the options of the constructor, for `new Synod({ url, token })`. */
export interface SynodSettings extends SynodOptions {
  /** The address of the deployment, such as `https://synod.example`. */
  readonly url: string | URL;
}

export interface LeaseOptions extends CallOptions {
  /**
   * The time to live of the lease, in whole seconds. The lease expires if it is not renewed for this long. Default: 15.
   */
  readonly ttl?: number | undefined;
}

export interface StatusOptions extends CallOptions {
  /**
   * If true, the result includes a hash of each replica's contents. Computing the hash reads all data. Default: false.
   */
  readonly digest?: boolean | undefined;
  /** If true, the result includes the state of the Durable Objects that run health checks. Default: false. */
  readonly checkers?: boolean | undefined;
}

/** The result of `decide`. It also has the members of `Value`. */
export interface Decision extends Value {
  /** The chosen value as text. */
  readonly value: string;
  /** True if the value of this call was chosen. */
  readonly yours: boolean;
}

/** The host name for requests to a binding, which has no address. */
const bindingUrl = "http://synod";

/**
 * The client of Synod. With `new Synod<typeof handlers>(...)`, the compiler checks the queue and the data in `enqueue`.
 */
export class Synod<Jobs = Unchecked> extends JobsClient<Jobs> {
  static {
    traceMethods(this.prototype);
  }

  readonly #transport: Transport;
  readonly #once: Once;
  #limiter: Limiter | undefined;

  /**
   * Creates a client. The constructor sends no request. With `new Synod<typeof handlers>(...)`, the compiler checks the
   * queue's name and the job's data in `enqueue`.
   * @param target The address of Synod, a binding in a Worker, or the address and the options in one object.
   * @throws {SynodError} `invalid-argument` if the address or an option is invalid.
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
   * Takes a lock, which only one client can hold at a time. The library renews the lock until you call `release`, so a
   * script that never releases its lock does not exit. `await using` releases the lock at the end of the block.
   * @throws {SynodError} `lock-held` if another client still holds the lock after `wait` seconds.
   */
  async lock(name: string, options: LockOptions = {}): Promise<Lock<Jobs>> {
    return takeLock(this.#transport, name, options) as Promise<Lock<Jobs>>;
  }

  /**
   * Computes a result once, and shares it with all callers. If a fresh result is stored under `key`, the call returns
   * that result. Otherwise only one caller runs `work`, and the other callers in all regions wait for the result. If
   * `work` throws or its caller crashes, another caller takes over. To discard a result, delete the key.
   * @returns The result of `work`, converted to JSON and back, so a `Date` becomes a string. The result may be
   * `undefined`.
   * @throws The error of `work`, if `work` has thrown in this call.
   * @throws {SynodError} `lock-lost` if another caller has taken over.
   * @throws {SynodError} `invalid-value` if the result is not JSON or is too large, or if the key has a value that
   * `once` did not store.
   */
  async once<Result>(key: string, options: OnceOptions, work: OnceWork<Result>): Promise<Result> {
    return this.#once.call(key, options, work);
  }

  /**
   * Makes this client a candidate in an election, and resolves when this client has become the leader. The library
   * renews the leadership until you call `release`.
   * @throws {SynodError} `not-elected` if another client still leads after `wait` seconds.
   */
  async stand(name: string, options: StandOptions): Promise<Seat<Jobs>> {
    return stand(this.#transport, name, options) as Promise<Seat<Jobs>>;
  }

  /**
   * Follows an election. The stream yields the current leader, and then each new leader. It yields null when the
   * election has no leader.
   */
  leader(name: string, given: CallOptions = {}): Stream<Leader | null> {
    const options = knownOptions("leader", given, callRules);
    const path = `${waitListPath("election", name)}/observe`;
    return new Stream(this.#transport.lifetime, options.signal, (own) => leadersOf(this.#transport, path, own));
  }

  /** Reads who holds a lock, and who waits for the lock. */
  async lockInfo(name: string, options: ReadOptions = {}): Promise<LockInfo> {
    return lockInfo(this.#transport, name, options);
  }

  /** Reads the leader of an election, and the candidates that wait. */
  async electionInfo(name: string, options: ReadOptions = {}): Promise<ElectionInfo> {
    return electionInfo(this.#transport, name, options, true);
  }

  /**
   * Takes a lock away from its holder. The holder's writes through the lock fail at once. The holder's `signal` aborts
   * only at the next renewal or other request through the lock, so the holder may keep working until then.
   * @returns The fencing token of the removed holder or waiter, or null if nobody was removed.
   */
  async breakLock(name: string, options: BreakOptions = {}): Promise<number | null> {
    return removeEntry(this.#transport, "lock", name, options);
  }

  /**
   * Takes the leadership of an election away from the leader, as `breakLock` takes a lock from its holder.
   * @returns The fencing token of the removed leader or candidate, or null if nobody was removed.
   */
  async breakElection(name: string, options: BreakOptions = {}): Promise<number | null> {
    return removeEntry(this.#transport, "election", name, options);
  }

  /**
   * Creates a lease, and renews the lease in the background until you call `release`. Keys that you write with the
   * option `lease` are deleted when the lease is released or expires.
   */
  async lease(given: LeaseOptions = {}): Promise<Lease> {
    const options = knownOptions("lease", given, { ...callRules, ttl: ttlRule });
    return holdLease(this.#transport, options.ttl ?? defaultTtl, options.signal);
  }

  /** Creates a lease that the library does not renew. Call `renewLease` within each `ttl` to keep the lease. */
  async grantLease(
    given: LeaseOptions & {
      /** The id of the lease, as a decimal number. Default: a new id. */
      readonly id?: string | undefined;
    } = {},
  ): Promise<LeaseGrantedJson> {
    const options = knownOptions("grantLease", given, { ...callRules, ttl: ttlRule, id: is.string });
    const { ttl = defaultTtl, id } = options;
    return resourceAt(this.#transport, "/leases")("POST", "", options, { ttl, id });
  }

  /**
   * Renews a lease, so that its time to live starts again.
   * @throws {SynodError} `lease-not-found` if the lease has expired or was revoked.
   */
  async renewLease(id: string, given: CallOptions = {}): Promise<LeaseGrantedJson> {
    const options = knownOptions("renewLease", given, callRules);
    const limits = { repeatable: "same-effect", signal: options.signal } as const;
    return (await exchange(this.#transport, "PUT", leasePath(id), undefined, limits)).json as LeaseGrantedJson;
  }

  /**
   * Revokes a lease, and deletes the keys that are attached to the lease.
   * @throws {SynodError} `lease-not-found` if the lease has expired or was revoked.
   */
  async revokeLease(id: string, given: CallOptions = {}): Promise<LeaseRevokedJson> {
    const options = knownOptions("revokeLease", given, callRules);
    return resource(this.#transport, "lease", id)("DELETE", "", options);
  }

  /**
   * Reads the remaining time of a lease.
   * @returns The lease, or null if the lease has expired or was revoked.
   */
  async leaseInfo(
    id: string,
    given: ReadOptions & {
      /** If true, the result lists the keys that are attached to the lease. Default: false. */
      readonly keys?: boolean | undefined;
    } = {},
  ): Promise<LeaseJson | null> {
    const options = knownOptions("leaseInfo", given, { ...readRules, keys: is.boolean });
    return read<LeaseJson>(this.#transport, leasePath(id), options, { keys: options.keys }).catch(
      nullIf("lease-not-found"),
    );
  }

  /** Lists all leases, except the leases that Synod keeps for locks, elections and services. */
  async *leases(given: ReadOptions = {}): AsyncGenerator<LeasePageJson["leases"][number], void> {
    const options = knownOptions("leases", given, readRules);
    for await (const page of readPages<LeasePageJson>(this.#transport, "/leases", options)) yield* page.leases;
  }

  /**
   * Takes permits from a rate limit, if enough permits are left. Synod grants at most `limit` permits in any interval
   * of `per` seconds, counted over all clients and regions. A refusal does not throw: check `allowed` in the result.
   * @param name Says who or what is limited, such as `login/ada`. A name needs no setup.
   */
  async limit(name: string, options: LimitOptions): Promise<LimitResult> {
    return this.#limits.take(name, options);
  }

  /** Checks whether `limit` would allow a call now, without taking permits. Each call sends a request to Synod. */
  async peekLimit(name: string, options: PeekLimitOptions & ReadOptions): Promise<LimitResult> {
    return this.#limits.peek(name, options);
  }

  /**
   * Makes all permits of a rate limit available again. Another client that was recently refused may repeat that refusal
   * for up to 2 minutes, without asking Synod.
   * @returns False if the rate limit was not in use.
   */
  async resetLimit(name: string, options: CallOptions = {}): Promise<boolean> {
    return this.#limits.reset(name, options);
  }

  /** Lists the rate limits that are in use, sorted by name. */
  async *limits(
    given: ReadOptions & {
      /** Only rate limits whose names begin with this prefix are listed. */
      readonly prefix?: string | undefined;
    } = {},
  ): AsyncGenerator<LimitPageJson["limits"][number], void> {
    const options = knownOptions("limits", given, { ...readRules, prefix: is.string });
    const query = { prefix: options.prefix ? encodeURIComponent(options.prefix.toWellFormed()) : undefined };
    for await (const page of readPages<LimitPageJson>(this.#transport, "/limits", options, query)) yield* page.limits;
  }

  get #limits(): Limiter {
    return (this.#limiter ??= new Limiter(this.#transport));
  }

  /**
   * Deletes the history of all keys before a revision. Reads and watches of older revisions then fail with
   * `revision-compacted`.
   * @returns The revision at which the history now begins.
   */
  async compact(revision: number, given: CallOptions = {}): Promise<number> {
    checkArgument("compact: the revision", revision, is.integer(1));
    const options = knownOptions("compact", given, callRules);
    const call = resourceAt(this.#transport, "/compaction");
    return (await call<{ readonly compactedRevision: number }>("POST", "", options, { revision })).compactedRevision;
  }

  /**
   * Registers an instance of a service. The library renews the registration until you call `release`. If the instance
   * expires during an outage or is removed, the library registers the instance again.
   */
  async register(service: string, options: RegisterOptions): Promise<Registration> {
    return register(this.#transport, service, options);
  }

  /** Lists the services that have instances. */
  async *services(
    given: ReadOptions & {
      /** Only services whose names begin with this prefix are listed. */
      readonly prefix?: string | undefined;
    } = {},
  ): AsyncGenerator<ServicePageJson["services"][number], void> {
    const options = knownOptions("services", given, { ...readRules, prefix: is.string });
    const query = { prefix: options.prefix ? segment(options.prefix, "the prefix") : undefined };
    for await (const page of readPages<ServicePageJson>(this.#transport, "/services", options, query))
      yield* page.services;
  }

  /**
   * Returns an object that looks up the instances of a service. This call sends no request. Keep the object, because it
   * caches the instances.
   */
  service(name: string, options: ServiceOptions = {}): Service {
    return new Service(this.#transport, name, options);
  }

  /**
   * Proposes a value for a decision. Synod chooses one of the proposed values for each `id`, and that value never
   * changes.
   * @returns The chosen value, which may be the proposal of another client.
   */
  async decide(id: string, value: Bytes, given: CallOptions = {}): Promise<Decision> {
    const { signal } = knownOptions("decide", given, callRules);
    const body = bytesFrom(value, "the value");
    const path = `/decisions/${segment(id, "the decision's id")}`;
    const { json } = await this.#transport.send({ method: "PUT", path, body, repeatable: "once", signal });
    return decisionOf(json as DecisionJson);
  }

  /**
   * Reads a decision without proposing a value.
   * @returns The chosen value, or null if no value has been chosen yet.
   */
  async decision(id: string, given: CallOptions = {}): Promise<Value | null> {
    const options = knownOptions("decision", given, callRules);
    const path = `/decisions/${segment(id, "the decision's id")}`;
    return read<DecisionJson>(this.#transport, path, options).then(decisionOf, nullIf("decision-not-found"));
  }

  /**
   * Starts a worker, which runs `handler` for each job of a queue until you stop the worker. The value that the handler
   * returns becomes the job's result, and must be JSON.
   *
   * If the handler throws, Synod retries the job. An error with the property `retry: false` prevents the retry. An
   * error with the property `after` delays the retry by that many seconds.
   */
  work<Data = unknown>(queue: string, options: WorkOptions, handler: (job: RunningJob<Data>) => unknown): Work {
    return new Work(this.#transport, queue, handler as Handler, options);
  }

  /**
   * Reads the time from Synod.
   * @returns An interval that contains the true time.
   */
  async now(given: CallOptions = {}): Promise<Interval> {
    const options = knownOptions("now", given, callRules);
    return timeOf(this.#transport, options.signal);
  }

  /**
   * Reads the state of Synod's replicas, acceptors and clocks.
   * @returns The JSON of `GET /status`.
   */
  async status(given: StatusOptions = {}): Promise<Readonly<Record<string, unknown>>> {
    const options = knownOptions("status", given, { ...callRules, digest: is.boolean, checkers: is.boolean });
    return read(this.#transport, "/status", options, { digest: options.digest, checkers: options.checkers });
  }

  /**
   * Closes the client. Pending calls fail with `closed`, and watches, workers and renewals stop. Release locks, leases
   * and registrations first, because they otherwise remain until their `ttl` has passed.
   */
  close(): void {
    this.#transport.lifetime.close("the client was closed");
  }

  /**
   * Closes the client at the end of an `await using` block. It also waits until pending calls of `lock` and `stand`
   * have left their wait lists, so that they do not hold up other clients.
   */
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
