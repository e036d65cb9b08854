/** Limits of the memory that the replicas and the gateway of one isolate share (`src/support/memory/memory-budget.ts`). */
import { KiB, MiB } from "./sizes.ts";

export const memoryLimits = {
  /**
   * The large buffers and caches of an isolate together: half of its 128 MB. Caches give way first. When the buffers
   * alone fill this, each gets only its reserve. Then writes get `overloaded`, and an object with too many unanswered
   * calls counts as unreachable. Large responses, pushed jobs and the events of watches arrive later, and the readers of
   * a snapshot or backup start again.
   *
   * The other half is for the reserves, the small caches, the code, and the copies that one event makes. It also holds
   * state, which cannot give way: each replica's outcomes of the last 15 s, and what each open connection needs.
   */
  isolateBufferBytes: 64 * MiB,

  // --- what each buffer may hold even if the isolate is short of memory, so that every namespace makes progress ---
  /** Waiting commands: room for a few thousand small ones. Below this size, a command of any size is accepted. */
  reservedCommandBytes: 256 * KiB,
  /** Rows of keys whose writing is delayed: enough for several rows to share a page of SQLite. */
  reservedRowBytes: 64 * KiB,
  /** Unanswered calls to other objects: enough for the small calls that test whether a region answers again. */
  reservedCallBytes: 256 * KiB,
  /** Rows copied for an open snapshot. Generous, because few replicas have a snapshot, and restarting one is costly. */
  reservedSnapshotBytes: 2 * MiB,
  /** Unacknowledged events of WebSockets: a few clients that do not read must not delay the others. */
  reservedEventBytes: 2 * MiB,
  /** The jobs that are being pushed: jobs with little data start as usual. */
  reservedPushBytes: 256 * KiB,
  /** Request bodies at the gateway. A lane may hold half of this, which is the largest body. */
  reservedBodyBytes: 8 * MiB,
  /** Decoded bodies, and also large responses. */
  reservedGatewayBytes: 1 * MiB,
  /** Each kind of backlog at the gateway: room for about 1,000 small requests or messages. */
  reservedBacklogBytes: 256 * KiB,
  /** All large caches together: API tokens stay known, and lookups of a few thousand small instances stay cheap. */
  reservedCacheBytes: 4 * MiB,

  // --- large values ---
  /** After reading this many bytes in one event, a replica leaves further reads and watches to a later event. */
  readBytesPerEvent: 12 * MiB,
  /** From this size on, a response counts as large, and a request body that is still arriving changes its lane. */
  largeBodyBytes: 128 * KiB,
  /** How often a waiting response checks whether there is room, in ms. */
  largeBodyLookMs: 20,
  /** A gateway reads another page of a large response only while other large responses need less memory than this. */
  largeResponsesBytes: 32 * MiB,
  /** Decoding and encoding make about this many copies of the bytes that were read for a response. */
  responseCopies: 6,
  /** The copies of a body under way, a pushed job, or the data of a response that stay in memory between two events. */
  lastingCopies: 2,
  /** How long a large response waits for memory before each page, in ms. */
  largeResponseWaitMs: 60_000,
  /** While memory is short, a large response or a stream whose client takes nothing for this many ms is cut off. */
  readerStallMs: 10_000,
  /** The size of the chunks in which a large response is sent. */
  responsePartBytes: 64 * KiB,

  // --- request bodies at a gateway (`workers/http/bodies/large-bodies.ts`) ---
  /** A body up to this size never waits and is never refused. Renewals and releases have such bodies. */
  uncountedBodyBytes: 1 * KiB,
  /** A body up to this size does not wait behind larger ones. */
  smallBodyBytes: 8 * KiB,
  /** The bodies that one isolate holds, from their arrival to their responses. One lane may hold half of this. */
  largeBodiesBytes: 32 * MiB,
  /** While a lane has this much under way, further bodies wait. A slow leader applies so much well before any timeout. */
  laneWindowBytes: 2 * MiB,
  /** The same for all lanes of an isolate. Decoding and encoding make about six copies of each body under way. */
  isolateWindowBytes: 8 * MiB,
  /** A body that has waited this many ms is refused. It leaves time for the write within a library's attempt of 6 s. */
  bodyWaitMs: 2_500,
  /** A body no longer counts this many ms after it last grew or got its turn. A gateway responds within that time. */
  largeBodyMs: 5_000,

  // --- backlogs of long-lived requests (`src/support/memory/backlogs.ts`) ---
  /** A backlog up to this size does not count, and is never refused. So small events and a few requests always pass. */
  uncountedBacklogBytes: 16 * KiB,
  /** A larger backlog leaves a part of the room to smaller ones. A full page of a watch's events is larger. */
  largeBacklogBytes: 512 * KiB,
  /** How often a gateway counts a backlog again, in ms. The runtime does not report the progress of a WebSocket. */
  backlogLookMs: 250,
  /** The size of the chunks in which a stream's message is sent. The runtime keeps one for a client that does not read. */
  streamPartBytes: 16 * KiB,
  /** The memory of a request that waits in a pipeline, without its key and value. */
  waitingRequestBytes: 256,

  // --- waiting ---
  /**
   * A Durable Object splits a long wait into steps, each one timer of the runtime. These are the shortest and the
   * longest step, in ms. The steps grow while the object only waits. After a wait is cancelled, the object stays awake
   * and billed until the step ends.
   */
  objectTimerMinMs: 20,
  objectTimerMaxMs: 1_000,
  /** How often watches that wait for memory try again, in ms. They poll, as other replicas free memory unannounced. */
  memoryRetryMs: 1_000,
  /** The least time between two sweeps of the budget, in ms. A request without activity between two counts as stalled. */
  sweepGapMs: 10_000,
  /** A replica without an event for this long, in ms, counts as evicted. The platform evicts after 140 s at most. */
  memoryShareMs: 150_000,
} as const;
