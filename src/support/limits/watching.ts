/** Limits of watches, event streams and WebSockets. */
import { KiB, MiB } from "./sizes.ts";

export const watchLimits = {
  /** The watches that wait at one replica. */
  waitingWatches: 4096,
  /** The key ranges of one watch: those of a service, and of the nodes of its instances. */
  watchRanges: 1024,
  /** How long one request for events waits at a replica, in ms. Then it gets an answer without events. */
  watchWaitMs: 20_000,
  /**
   * A replica with waiting watches asks the acceptors whether it is behind, if it has received nothing for this long,
   * in ms.
   */
  watchConfirmMs: 10_000,
  /** After two changes within this time, in ms, a replica with watches expects a further one. */
  frequentChangeMs: 2_000,
  /** If that change is this late, in ms, the replica checks whether it is cut off. */
  lateChangeMs: 200,
  /** How long a replica that is cut off delays a new WebSocket, in ms. A gateway gives up after `hedgeMs`. */
  cutOffSocketMs: 1_500,
  /** The events in one answer, and the bytes of their keys and values. */
  watchEvents: 1000,
  watchBytes: 1 * MiB,
  /**
   * The longest silence of an event stream, in ms. Proxies close connections that are silent for longer. A stream whose
   * client has disconnected stops calling its replica within this time.
   */
  watchBeatMs: 10_000,
  /** How often an event stream reports its position, in ms: before it would be silent for too long. */
  watchProgressMs: 9_000,
  /**
   * A gateway sends one shared request for watches with the same filter. This is how long that request waits, in ms: a
   * little less than each watch waits (`watchProgressMs`), so that all watches get the answer in time.
   */
  sharedWatchMs: 8_500,
  /**
   * After a shared answer, the gateway pauses before its next request, so that the events in between arrive together.
   * The pause is one ms for each `sharedWatchRepliesPerMs` watches, and at most `sharedWatchRestMs`. A replica pauses
   * equally long between two rounds of sending events to many WebSockets.
   */
  sharedWatchRepliesPerMs: 10,
  sharedWatchRestMs: 20,
  /** While writes come in quick succession, a second pause of at most this many ms gives the gateway time for them. */
  sharedWatchFreeMs: 100,
  /** If shared answers have only one revision each, the second pause gains little, so only one in this many gets it. */
  sharedWatchTrialEvery: 4,
  /** After this many ms without a shared answer, the second pause is left out, and the count of answers restarts. */
  sharedWatchStaleMs: 500,
  /** Once a gateway's watches of a namespace have this many filters, they share a feed: one request for all changes. */
  feedFilters: 32,
  /** How long a feed's request waits, in ms: less than `sharedWatchMs`, so that its watches get the answer in time. */
  feedWaitMs: 8_000,
  /** A feed without watches continues at its position if a watch joins within this time, in ms. */
  feedFreshMs: 1_000,
  /**
   * The bytes of events that cost as much as a call. A feed that costs more than it saves closes for `feedClosedMs`.
   */
  feedBytesPerCall: 16 * KiB,
  feedClosedMs: 60_000,
  /**
   * A replica remembers which keys changed recently, for this many ms of the log's time and up to this many bytes. So
   * an open watch can continue after a compaction if none of its keys changed (SPEC N6).
   */
  recentKeyMs: 60_000,
  recentKeyBytes: 256 * KiB,
  /** The shared answers cached for watches that ask just after them, and their bytes. An isolate has 128 MB. */
  sharedAnswers: 1024,
  sharedAnswerBytes: 4 * MiB,
  /** An event stream ends if its client does not read for this long, in ms. No events are kept for it. */
  watchStallMs: 60_000,
  /**
   * The shortest reconnect delay of event streams, in ms. Up to twice as much is added at random, to spread clients.
   */
  watchRetryMs: 1_000,
  /** The WebSockets of one replica. The platform allows 32,768, but each gets a message for every matching write. */
  watchSockets: 10_000,
  /** A client that has not read a message for this long, in ms, may be disconnected to make room for another. */
  watchTakenMs: 10_000,
  /** With at most this many WebSockets, events are sent before the answer of a write, otherwise after it. */
  watchSocketsNotifiedAtOnce: 32,
  /**
   * The events in one WebSocket message, and the bytes of their keys and values. Small, as all sockets share memory.
   */
  watchSocketEvents: 256,
  watchSocketBytes: 64 * KiB,
  /** A WebSocket is blocked when this many messages, or bytes of them, are unacknowledged. */
  watchUnackedMessages: 16,
  watchUnackedBytes: 256 * KiB,
  /** The unacknowledged bytes of all WebSockets of a replica. Unread messages occupy the isolate's 128 MB. */
  watchAllUnackedBytes: 24 * MiB,
  /** Further bytes for the WebSockets that have answered a probe within `watchPromptMs`. Silent ones cannot take them. */
  watchReserveBytes: 8 * MiB,
  watchPromptMs: 1_000,
  /** A WebSocket without unacknowledged messages always gets a page up to this size. All together get 10 MiB at most. */
  watchSmallPageBytes: 1 * KiB,
  /** A WebSocket that is blocked for this long, in ms, is closed in the next pass over the sockets. */
  watchBehindMs: 30_000,
  /** A client that sends messages but leaves more than this unread is disconnected. One page of events always fits. */
  watchUnreadBytes: 8 * MiB,
  /** A client's messages that may queue behind its `progress` request. Limited, as the runtime has no backpressure. */
  watchWaitingMessages: 1_000,
  /** The changes that are read for WebSockets in one pass. The next pass follows after other events. */
  watchChangesPerRound: 50_000,
  /** How many revisions a WebSocket's stored position may lag. After a hibernation, those revisions are read again. */
  watchPositionRevisions: 100,
  /** Positions that lag further are stored after this delay, in ms, so that a burst of writes stores each only once. */
  watchPositionMs: 1_000,
  /** How often a replica with WebSockets checks for missed changes, in ms, without any request. */
  watchAlarmMs: 300_000,
  /** A message of a WebSocket's client, in characters. */
  watchMessageCharacters: 1024,
} as const;
