/**
 * The memory of one gateway isolate between requests. Safety never depends on it: with an empty memory, requests only
 * need more round trips. Every part of it is bounded.
 */
import { limits } from "../../src/support/limits.ts";
import type { AcceptorSet, Members } from "../../src/paxos/membership.ts";
import type { Config, LocationHint } from "../config.ts";
import type { Decided } from "../../src/wire/decision-value.ts";
import { EntryCache } from "../replica-client/memory/entry-cache.ts";
import { LargeResponses } from "../http/responses/large-responses.ts";
import { Leaders } from "../replica-client/memory/leaders.ts";
import { Lru } from "../../src/support/memory/lru.ts";
import { isolateBudget, MemoryBudget } from "../../src/support/memory/memory-budget.ts";
import { RefusalMemory } from "../../src/support/memory/refusal-memory.ts";
import type { SharedRequest } from "../replica-client/watching/open-request.ts";
import type { EventPage } from "../replica-client/watching/event-page.ts";
import type { Feed } from "../replica-client/watching/feed.ts";
import type { Rest } from "../replica-client/watching/rest.ts";
import type { Bucket } from "../http/permissions/time-rate-limit.ts";
import { ConnectionLimit } from "../http/streams/connection-limit.ts";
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

/** The requests that share one wait for a decision (`features/decisions/reading/waiting.ts`). */
interface DecisionWatch {
  readonly until: number;
  readonly waiters: Set<(watched: (Decided & { readonly set: KnownSet }) | "not-held" | null) => void>;
}

/** What the replicas have reported of a namespace's regions. */
export interface ReportedRegions {
  /** The report as received, so that an identical report need not be parsed again. */
  readonly text: string;
  readonly epoch: number;
  readonly regions: readonly LocationHint[];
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
  readonly entries: EntryCache;
  readonly leaders: Leaders;
  /** The regions that replicas have reported. */
  readonly regions = new ByNamespace<ReportedRegions>();
  /** The namespaces in which a call has met a tombstone. */
  readonly deleted = new ByNamespace<true>();
  readonly sets = new ByNamespace<KnownSet>();
  /** Write-once values that are known to be decided, by set and id. */
  readonly decisions: ByNamespace<Decided>;
  /** The waits for decisions, by id. */
  readonly decisionWatches = new ByNamespace<DecisionWatch>();
  /** The bytes that decisions may take, or null, and when that was last asked (O10). */
  readonly decisionQuotas = new ByNamespace<{ bytes: number | null; readonly askedAt: number }>();
  /** The replicated log's time minus this gateway's clock, in ms. */
  readonly logLeads = new ByNamespace<number>();
  /** The version of the log's commands that each replica last reported to support, by region. */
  readonly semantics = new ByNamespace<number>();
  /** The open requests for events that several watchers share, by filter. */
  readonly sharedRequests: ByNamespace<SharedRequest>;
  /** The pause before the next shared request for events, by filter (`watching/rest.ts`). */
  readonly rests: ByNamespace<Rest>;
  /** Recent replies to shared requests for events, by position and filter. */
  readonly answers: ByNamespace<EventPage>;
  /** One request for all changes, which watches share once they have `feedFilters` distinct filters. */
  readonly feeds = new ByNamespace<Feed>();
  readonly feedFilters: number;
  /** The last position of round-robin lookups, by service. */
  readonly turns = new ByNamespace<number>();
  /** Until when service lookups start no further background check that the replica is up to date. */
  readonly confirming = new ByNamespace<number>();
  /** The time until which a queue is expected to have ready jobs, by queue (`claims.ts`). */
  readonly busyQueues = new ByNamespace<number>();
  /** The recent waits for declared workflows and schedules, by workflow (`jobs/routes/plans/requests.ts`). */
  readonly plans = new ByNamespace<{ readonly until: number; readonly work: Promise<string | undefined> }>();
  /** The recent refusals of rate limits, by the `memoryKey` of their name. */
  readonly limitRefusals = new RefusalMemory();
  /** The names of the recent calls of rate limits that were not refused, by idempotency key. */
  readonly sentTakes = new ByNamespace<string>(new Lru(limits.rateLimits.rememberedNames));
  /** The token bucket of each address that asks for the time. */
  readonly timeBudgets = new Lru<Bucket>(limits.gateway.rememberedObjects);
  /** The period in which this gateway's own clock is considered wrong, and the open WebSockets of `/time`. */
  readonly time = { doubtedSince: 0, doubtedUntil: 0, sockets: new ConnectionLimit() };
  readonly pipelines = new ConnectionLimit();
  readonly largeResponses: LargeResponses;
  /** What the clients of WebSockets have not read yet. */
  readonly unreadMessages: Backlogs;
  /** What the clients of HTTP streams have not read yet. */
  readonly streams: Backlogs;
  /** The requests that have arrived in a pipeline or in a stream of etcd's API, and have no answer yet. */
  readonly waitingRequests: Backlogs;
  /** The lines that scheduled backups have read and not yet written. */
  readonly backupParts: Backlogs;
  readonly relayedWatches = new ConnectionLimit();
  readonly rootWatches = new ConnectionLimit();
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
  readonly parts = new Map<(budget: MemoryBudget) => unknown, unknown>();

  constructor(
    several: number = limits.gateway.straightWrites,
    feedFilters: number = limits.watches.feedFilters,
    budget: MemoryBudget = new MemoryBudget(limits.memory.isolateBufferBytes),
  ) {
    const { gateway, watches } = limits;
    this.budget = budget;
    this.entries = new EntryCache(budget);
    this.decisions = new ByNamespace(budget.createCache(gateway.cachedDecisions, gateway.cachedDecisionBytes, 1));
    this.answers = new ByNamespace(budget.createCache(watches.sharedAnswers, watches.sharedAnswerBytes, 1));
    // These two are weighed by the characters of their names.
    this.sharedRequests = new ByNamespace(budget.createCache(gateway.rememberedObjects, watches.sharedAnswerBytes, 2));
    this.rests = new ByNamespace(budget.createCache(gateway.rememberedObjects, watches.sharedAnswerBytes, 2));
    this.largeResponses = new LargeResponses(budget.gateway);
    this.unreadMessages = new Backlogs(budget.gateway, "unreadMessages");
    this.streams = new Backlogs(budget.gateway, "streams");
    this.waitingRequests = new Backlogs(budget.gateway, "waitingRequests");
    this.backupParts = new Backlogs(budget.gateway, "backupParts");
    this.feedFilters = feedFilters;
    this.leaders = new Leaders(several);
  }
}

export const isolateMemory = new Memory(undefined, undefined, isolateBudget);
