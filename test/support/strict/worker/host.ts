/**
 * One request of a gateway, or one instance of an object: the unit to which the platform applies its limits. Synod's
 * code finds its host through the asynchronous context, so it needs no change.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { documented } from "../switches.ts";
import { HostClock } from "./clock.ts";
import { isListed, nameOf, real, state, type Identity } from "./state.ts";

const hosts = new AsyncLocalStorage<Host>();

/** Undefined in the wrapper's own code. */
export const currentHost = (): Host | undefined => hosts.getStore();

/** How often a hung object looks whether it may continue, in ms. */
const hungPollMs = 20;

const tooDeep = "Subrequest depth limit exceeded. This request recursed through Workers too many times.";

export class Host {
  readonly identity: Identity;
  readonly clock: HostClock;
  /** True if no invocation begins a new chain any more. */
  isStuck = false;
  /** The newest invocation. */
  #invocation = { depth: 1, fetches: 0, objectCalls: 0, workerCalls: 0 };
  #connections = 0;
  readonly #waitingConnections: (() => void)[] = [];
  readonly #held: (() => void)[] = [];
  #endsAt = Infinity;
  #hasEnded = false;
  readonly #ended = Promise.withResolvers<void>();

  constructor(identity: Identity) {
    this.identity = identity;
    this.clock = new HostClock(identity, (then) => this.#whenRunning(then));
  }

  /** Runs `work` as this host, after I/O. */
  run<Result>(work: () => Result): Result {
    this.clock.now();
    return hosts.run(this, work);
  }

  /** A request, a call, an alarm or a WebSocket message has arrived. */
  invoked(depth: number): void {
    this.#invocation = { depth, fetches: 0, objectCalls: 0, workerCalls: 0 };
    state.report.deepestCall = Math.max(state.report.deepestCall, depth);
  }

  /** @returns the depth of the call. @throws {Error} as the platform does beyond a limit. */
  callObject(): number {
    const { switches, report } = state;
    const invocation = this.#invocation;
    if (this.isStuck || invocation.depth >= (switches.callDepth ?? Infinity)) throw this.#refuse("callDepth", tooDeep);
    if (switches.accountError !== null) throw this.#refuse("accountError", switches.accountError);
    if (invocation.objectCalls >= (switches.objectCalls ?? Infinity)) {
      throw this.#refuse("objectCalls", "Too many API requests by single worker invocation.");
    }
    invocation.objectCalls += 1;
    report.objectCalls += 1;
    report.mostObjectCalls = Math.max(report.mostObjectCalls, invocation.objectCalls);
    return invocation.depth + 1;
  }

  /** Counts a call of a Worker's entrypoint. @returns its depth. @throws {Error} as the platform does beyond a limit. */
  callWorker(): number {
    const { switches, report } = state;
    const invocation = this.#invocation;
    if (invocation.depth >= (switches.callDepth ?? Infinity)) throw this.#refuse("callDepth", tooDeep);
    if (invocation.workerCalls >= (switches.workerCalls ?? Infinity)) throw this.#refuse("workerCalls", tooDeep);
    this.countFetch();
    invocation.workerCalls += 1;
    report.workerCalls += 1;
    return invocation.depth + 1;
  }

  /** @returns the invocations that are left for the target. @throws {Error} as the platform does beyond the limit. */
  countFetch(): number {
    const invocation = this.#invocation;
    if (invocation.fetches >= (state.switches.fetches ?? Infinity))
      throw this.#refuse("fetches", "Too many subrequests.");
    invocation.fetches += 1;
    state.report.mostFetches = Math.max(state.report.mostFetches, invocation.fetches);
    return documented.callDepth - invocation.depth;
  }

  #refuse(limit: string, message: string): Error {
    state.report.refused.push(`${limit}: ${nameOf(this.identity)}`);
    return new Error(message);
  }

  /** Calls `open` when a connection is free. The connection counts until the promise settles. */
  async connection<Result>(open: () => Promise<Result>): Promise<Result> {
    if (this.#connections < (state.switches.connections ?? Infinity)) this.#connections += 1;
    else await new Promise<void>((resolve) => void this.#waitingConnections.push(resolve));
    state.report.mostConnections = Math.max(state.report.mostConnections, this.#connections);
    try {
      return await open();
    } finally {
      const next = this.#waitingConnections.shift();
      if (next === undefined) this.#connections -= 1;
      else next();
    }
  }

  /** Settles like `io`, but not while this host hangs, and never after it has ended. */
  async delivered<Result>(io: Promise<Result>): Promise<Result> {
    try {
      return await io;
    } finally {
      await this.running();
      this.clock.now();
    }
  }

  async running(): Promise<void> {
    return new Promise((resolve) => this.#whenRunning(resolve));
  }

  #whenRunning(then: () => void): void {
    if (real.now() >= this.#endsAt) return this.#end();
    if (this.#held.length === 0 && !this.#hangs()) return then();
    if (this.#held.push(then) === 1) this.#resumeLater();
  }

  #hangs(): boolean {
    return isListed(state.switches.hung, this.identity);
  }

  #resumeLater(): void {
    real.setTimeout(() => {
      if (this.#hangs()) this.#resumeLater();
      else for (const then of this.#held.splice(0)) this.run(then);
    }, hungPollMs);
  }

  /** The response of this request has ended, or its client has disconnected. */
  responded(): void {
    this.#endsAt = Math.min(this.#endsAt, real.now() + (state.switches.waitUntilMs ?? Infinity));
  }

  /** Resolves when work of this request was cancelled. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  #end(): void {
    if (!this.#hasEnded) state.report.endedWaitUntil += 1;
    this.#hasEnded = true;
    this.#ended.resolve();
  }
}
