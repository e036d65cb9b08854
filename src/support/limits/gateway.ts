/** Limits of the gateway: requests to replicas, caches, and pipelines. */
import { KiB, MiB } from "./sizes.ts";

export const gatewayLimits = {
  // --- the gateway ---
  /** The time for a whole request at the gateway: below the promised 5 seconds, above a replica's `writeMs`. */
  gatewayMs: 4_800,
  /**
   * After this time without an answer the next replica is asked too. Longer than a takeover (`silenceMaxMs`), so that
   * two do not duel.
   */
  hedgeMs: 2_500,
  /** The same for further replicas. Shorter, so that there is time for all of them. */
  hedgeAgainMs: 800,
  /** The same for local reads, which a replica answers alone. */
  localHedgeMs: 500,
  /**
   * The usual gap between calls from a gateway to a replica, in ms, in which small requests gather
   * (`src/support/call-pacing.ts`); and after how long the next call is sent although one to a near replica has no
   * answer, which may never come.
   */
  coalescingMs: 25,
  coalescingWaitMs: 200,
  /** The longest wait for the call of another request, in ms: it may be repeated once. */
  sharedCallMs: 10_000,
  /** The largest request that gathers, in characters, and the most requests and characters in one call. */
  coalescedBytes: 8 * KiB,
  coalescedRequests: 256,
  coalescedGroupBytes: 512 * KiB,
  /**
   * A call with this many writes goes straight to the leader. How long the leader is remembered, and how long other
   * writes are expected to arrive in such numbers, in ms.
   */
  straightWrites: 4,
  leaderRememberedMs: 5_000,
  busyRememberedMs: 1_000,
  /** After this many slow calls (`slowMs`) of a replica that forwards, writes go straight to the leader for so many ms. */
  slowReplicaCalls: 3,
  slowReplicaMs: 10_000,
  /** With this many writes for each call of linearizable reads, on average, the reads join the calls of the writes. */
  mixedCallWrites: 0.75,
  /**
   * If the leader does not answer such a call, the nearest replica is asked too: after four times the usual duration,
   * within these bounds in ms. With the upper bound, that replica still has time to find the leader (`hedgeMs`).
   */
  leaderHedgeMs: 250,
  leaderHedgeMostMs: 1_600,
  /** How long the gateway tries to remove what a failed request has left, in ms. Far less than the store keeps outcomes. */
  insistMs: 600_000,
  /** How often an isolate logs calls that one limit of the platform has refused, in ms. */
  refusalLogMs: 10_000,
  /** How often a range of several pages is read again if history is compacted in between. */
  readsAgain: 10,
  /** How long a replica that did not answer is asked last, in ms. */
  unreachableMs: 5_000,
  /** The replicas, and the sets of members, that one gateway remembers. */
  rememberedObjects: 4096,
  /** The decisions in a gateway's cache, and their bytes. An isolate has 128 MB. */
  cachedDecisions: 4096,
  cachedDecisionBytes: 16 * MiB,
  /** The entries in a gateway's cache, and their bytes. */
  cachedEntries: 4096,
  cachedEntryBytes: 8 * MiB,
  /** How long a cached entry answers local reads without asking the replica, in ms. */
  cachedEntryMs: 50,
  /** How long an entry stays in the cache without being read again, in ms. */
  cachedEntryLifeMs: 60_000,
  /** If a store has not changed for this long, in ms, it is expected to stay unchanged during one linearizable read. */
  quietStoreMs: 250,
  /** A conditional header, in characters: a list of entity tags. */
  conditionCharacters: 1024,
  /** A query string, in characters: enough for a prefix with all bytes percent-encoded, and other parameters. */
  queryCharacters: 8192,
  /** The client's own time stamp, which is echoed, in characters. */
  stampCharacters: 64,

  // --- fairness ---
  /**
   * A client counts as active for `activeClientMs` after a request that followed its last request or response within
   * `activeGapMs`. So a probe that arrives once a second does not. Together, `crowdClients` clients count with any request.
   */
  activeClientMs: 2_000,
  activeGapMs: 500,
  crowdClients: 3,
  /** A pipeline counts writes of others as activity if they are this few of its calls apart, however long those take. */
  activeGapCalls: 4,
  /** The requests that one of several clients may start in a turn of the event loop. Others wait for so many at each step. */
  requestsPerTurn: 6,
  /** A request starts after this time in any case, in ms: well below the timeouts of clients. */
  turnWaitMs: 1_000,
  /**
   * The bytes of bodies, and the operations of `/batch`, that one of several clients may send per ms: about half of what a
   * local cluster on two slow cores can apply. A request waits for at most the given time, in ms.
   */
  sharedBytesPerMs: 3 * KiB,
  sharedOperationsPerMs: 5,
  largeRequestWaitMs: 2_000,
  /** The part of address and `User-Agent` that names a client. It bounds the memory for names. */
  clientNameCharacters: 200,
  /**
   * A pipeline while other clients are active: the requests of one batch, which take about as long as a call itself; the
   * round trip for each concurrent batch, in ms; and the most concurrent batches.
   */
  sharedPipelineCoalesced: 100,
  sharedPipelineGapMs: 20,
  sharedPipelineCalls: 10,

  // --- pipelines ---
  /** Pipelines in one isolate; and for each, its unanswered requests and the bytes of their values. */
  pipelines: 1000,
  /** WebSocket watches of limited API tokens in one isolate, which relays them. */
  relayedWatches: 2000,
  /** How long a stream may go on while its API token is read again. With the 5 s until that is due, 10 s in all. */
  tokenRecheckGraceMs: 5000,
  pipelineUnanswered: 4096,
  pipelineBytes: 8 * MiB,
  /**
   * The bytes of unread answers after which a pipeline's requests are not processed any more: for one pipeline, and for
   * all of an isolate together, divided among them. An isolate has 128 MB.
   */
  pipelineUnreadBytes: 4 * MiB,
  pipelinesUnreadBytes: 32 * MiB,
  /** A pipeline is closed when this many bytes are unread, */
  pipelineUnreadMostBytes: 24 * MiB,
  /**
   * or when its client has read nothing for this long, in ms: enough for the largest answer. How often that is checked,
   * in ms.
   */
  pipelineStallMs: 20_000,
  pipelineLookMs: 50,
  /**
   * The most requests of one kind in one batch of a pipeline, and its concurrent batches: large enough to share the
   * cost of a call, and small enough that one batch is received while another is processed.
   */
  pipelineCoalesced: 500,
  pipelineCalls: 2,
  /**
   * After this many batches a pipeline asks its client to open another socket, and earlier if the platform allows fewer
   * calls (`reservedCalls`).
   */
  pipelineCallsInAll: 1000,
  /**
   * The platform limits the calls of each request, and a connection that stays open is one request. A stream ends, and a
   * pipeline or a time socket asks for another one, when only this many are left: enough for all that is under way.
   */
  reservedCalls: 100,
} as const;
