/**
 * The memory of one gateway isolate between requests. Safety never depends on it: with an empty memory, requests only
 * need more round trips. Every part of it is bounded.
 *
 * The fields of `Memory` are what several features share. A feature declares its own state with `memoryPart`
 * (`context.ts`), in the file that uses it.
 */
import { limits } from "../../src/support/limits.ts";
import type { AcceptorSet, Members } from "../../src/paxos/membership.ts";
import type { Config } from "../config.ts";
import { Lru } from "../../src/support/memory/lru.ts";
import { isolateBudget, MemoryBudget } from "../../src/support/memory/memory-budget.ts";
import { Backlogs } from "../../src/support/memory/backlogs.ts";
import { FairScheduler } from "./scheduler/fair-scheduler.ts";

/** A namespace's acceptors (Paxos voters). `seen` has each one's highest counter, which reveals a rollback (F5). */
export interface KnownSet {
  readonly current: AcceptorSet;
  readonly members: Members;
  readonly seen: Map<string, number>;
  /** The regions whose acceptor has last reported that it has no room for new decisions (write-once values). */
  readonly full: Set<string>;
  /** The largest size of decisions that an acceptor has reported (O10). */
  decisionBytes?: number;
  /** The regions whose acceptor has said that it is no member, because it has lost its storage. */
  readonly lost: Set<string>;
  /** The regions whose acceptor has left this gateway's latest call about decisions unanswered (P13). */
  readonly unresponsive: Set<string>;
  /** By region: when the last request was sent that the acceptor has answered as a member of this set (P11). */
  readonly confirmedAt: Map<string, number>;
  /** An acceptor has reported another set, so the set must be read again before its next use. */
  stale: boolean;
  /** An acceptor has reported that a later set of acceptors replaces this one. */
  sealed: boolean;
  /** How many replies have said that a new acceptor is still copying the votes of the previous set. */
  handoverRefusals: number;
  /** Until this time, the gateway makes no further background attempt to finish a change of acceptors (`heal`). */
  healsUntil: number;
}

/** The part of a request's context that says whose memory it uses. One isolate may serve several clusters. */
type Scope = { readonly config: Pick<Config, "cluster">; readonly namespace: string };

export const memoryKey = ({ config, namespace }: Scope, name: string): string =>
  `${config.cluster}\0${namespace}\0${name}`;

/** An `Lru` in which a request finds only the entries of its own namespace. A part without names uses the name "". */
export class ByNamespace<Value> {
  readonly #entries: Lru<Value>;

  constructor(entries: Lru<Value> = new Lru(limits.gateway.rememberedObjects)) {
    this.#entries = entries;
  }

  get size(): number {
    return this.#entries.size;
  }

  get(scope: Scope, name = ""): Value | null {
    return this.size === 0 ? null : this.#entries.get(memoryKey(scope, name));
  }

  set(scope: Scope, name: string, value: Value, weight?: number): void {
    this.#entries.set(memoryKey(scope, name), value, weight);
  }

  delete(scope: Scope, name = ""): void {
    this.#entries.delete(memoryKey(scope, name));
  }
}

export class Memory {
  readonly budget: MemoryBudget;
  /** This many writes in one call count as a group, which goes straight to the leader. Simulations lower it. */
  readonly groupWrites: number;
  /** Watches with this many distinct filters share one request for all changes. Simulations lower it. */
  readonly feedFilters: number;
  /** The namespaces in which a call has met a tombstone. */
  readonly deleted = new ByNamespace<true>();
  /** Decisions keep these sets. The waking of objects reads them too. */
  readonly sets = new ByNamespace<KnownSet>();
  /** The replicated log's time minus this gateway's clock, in ms. */
  readonly logLeads = new ByNamespace<number>();
  /** The version of the log's commands that each replica last reported to support, by region. */
  readonly semantics = new ByNamespace<number>();
  /** What the clients of WebSockets have not read yet. */
  readonly unreadMessages: Backlogs;
  /** What the clients of HTTP streams have not read yet. */
  readonly streams: Backlogs;
  /** The requests that have arrived in a pipeline or in a stream of etcd's API, and have no answer yet. */
  readonly waitingRequests: Backlogs;
  readonly clients = new FairScheduler();
  /** `listed`: when a namespace was last seen in the stored list of namespaces. `unlisted`: when to retry adding it. */
  readonly namespaces = {
    listed: new Lru<number>(limits.gateway.rememberedObjects),
    unlisted: new Map<string, number>(),
    /** Until when the writes of a new namespace wait for its entry. */
    awaitedUntil: new Lru<number>(limits.gateway.rememberedObjects),
  };
  readonly counters = {
    decisionCacheHits: 0,
    decisionCacheMisses: 0,
    /** How often a replica has not answered in time. The gateway then tries the other replicas first for a while. */
    replicasGivenUp: 0,
    /** The weak reads, such as `local` ones, that the gateway has served from its cache. */
    readsRemembered: 0,
  };
  /** What other modules remember, by the function that creates it. Public, so that a test's `reset` replaces it. */
  readonly parts = new Map<(memory: Memory) => object, object>();

  constructor(
    groupWrites: number = limits.gateway.straightWrites,
    feedFilters: number = limits.watches.feedFilters,
    budget: MemoryBudget = new MemoryBudget(limits.memory.isolateBufferBytes),
  ) {
    this.budget = budget;
    this.unreadMessages = new Backlogs(budget.gateway, "unreadMessages");
    this.streams = new Backlogs(budget.gateway, "streams");
    this.waitingRequests = new Backlogs(budget.gateway, "waitingRequests");
    this.groupWrites = groupWrites;
    this.feedFilters = feedFilters;
  }
}

export const isolateMemory = new Memory(undefined, undefined, isolateBudget);
