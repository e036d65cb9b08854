/** Limits of the replicated log: batches, messages between objects, and timeouts. */
import { KiB, MiB } from "./sizes.ts";

export const logLimits = {
  // --- the log ---
  /** An encoded batch of several commands, in bytes. Before log semantics 6, every batch. */
  batchBytes: 1 * MiB,
  /**
   * A batch of one large command, in bytes. Base64 and the escapes of keys make a request of 1.5 MiB longer. A message
   * escapes the batch again, which can double it.
   */
  largeBatchBytes: 3.5 * MiB,
  /** A longer vote, batch or page of a restore is stored in pieces of this size. A row has 2 MB on the platform. */
  pieceBytes: 1 * MiB,
  /** The commands in one batch: limits the time of applying it. */
  batchCommands: 1000,
  /** The operations in one command. A registration in Consul's catalog needs the most. */
  atomicOperations: 512,
  /** This many commands share the cost of a batch well enough. They are proposed without waiting for more. */
  ampleBatch: 400,
  /**
   * The slots that are proposed and not yet chosen. More of them compensate for distance. The gap between two batches
   * while others are under way, in ms (`src/support/call-pacing.ts`). A longer gap gives larger batches. Compare with
   * `npm run bench`.
   */
  slotsInFlight: 8,
  batchGapMs: 20,
  /** The same gap for commands forwarded to the leader, and for the barriers of linearizable reads, in ms. */
  forwardGapMs: 5,
  barrierGapMs: 15,
  /**
   * The same gap for batches sent to the other replicas. Their states are older than the leader's by this much, in ms.
   */
  learnGapMs: 50,
  /**
   * How long a leader may put off writing its own rows after it answered, in ms, so that one commit contains several
   * batches.
   */
  heldRowsMs: 50,
  /** The commands that wait at a replica. Further ones fail with `overloaded`. */
  waitingCommands: 4096,
  /** The bytes of commands that wait at a replica. All objects of an isolate share 128 MB. */
  waitingBytes: 16 * MiB,
  /** The reads that wait at a replica. */
  waitingReads: 8192,
  /** The votes or batches in one page of a promise, a barrier or a catch-up, in bytes of values. */
  messagePageBytes: 2 * MiB,
  /** The same in rows. */
  messagePageRows: 512,
  /** A message between objects, in bytes. */
  messageBytes: 8 * MiB,
  /** An unused connection between objects of two processes is closed after this time, or up to twice as late, in ms. */
  lineIdleMs: 10_000,
  /**
   * The unanswered calls of one object to a region: bytes, bytes whose callers have timed out, and calls. More than a
   * working region ever reaches. An isolate has 128 MB.
   */
  unansweredBytes: 32 * MiB,
  unansweredLateBytes: 4 * MiB,
  unansweredCalls: 1024,
  /**
   * An object with this many calls whose callers have timed out gets only one further call in this time, in ms, until it
   * answers.
   */
  unansweredLateCalls: 8,
  silentCallGapMs: 1_000,
  /**
   * The platform allows chains of 16 invocations. A replica whose chain has this many hops more than a client's request
   * offers no slots, pushes no jobs, and at last asks its peers for nothing. The request of a client takes 2, an
   * acceptor 1, and a Checker up to 2 more. A pushed job that calls Synod adds 3 hops, and 2 to reach the leader.
   */
  offerHops: 5,
  pushHops: 7,
  requestHops: 11,
  /** How long a replica near such a limit waits for a call before it sets its alarm, in ms. */
  newInvocationMs: 20,
  /**
   * The votes that acceptors keep below the trimming point, so that a replica that is a little behind needs no
   * snapshot.
   */
  keptSlots: 1000,
  /** The floor moves in steps of this many slots, because each trimming writes an extra row. */
  trimStep: 100,
  /** The slots up to the floor whose rows stay, for new votes to overwrite. A step can be larger than `trimStep`. */
  spareVotes: 200,
  /** The votes that an acceptor deletes in one event: limits its duration. */
  trimmedVotesPerEvent: 200,
  /** The value with which a log restarts, in bytes. Every pointer to the restarted set contains it. */
  restartValueBytes: 4096,
  /** The time for a restart after a lost majority, in ms. Several of its rounds may each wait for a silent region. */
  restartMs: 25_000,
  /** The calls that a gateway spends on a handover that no request waits for. It has 1,000 on the free plan. */
  healingCalls: 120,
  /** The barriers that a replica has under way at once. */
  barriersInFlight: 4,
  /** How long the nearest majority of acceptors is remembered, in ms. Then all acceptors are asked again. */
  nearestMs: 10_000,
  /** If one of them takes this much longer than twice its usual time, in ms, the other acceptors are asked too. */
  nearestTimeoutMs: 50,

  // --- waiting ---
  /** A leader that is silent for four measured round trips counts as lost, within these bounds in ms. */
  silenceMinMs: 200,
  silenceMaxMs: 2_000,
  /**
   * The back-off after a refused ballot, in ms. It doubles up to the maximum, with a random part. The maximum is
   * several times two round trips around the earth, so that one of several competing proposers can complete both
   * phases.
   */
  backOffMinMs: 25,
  backOffMaxMs: 2_000,
  /** The timeout of a call to another replica, in ms. */
  callMs: 2_000,
  /**
   * The time for a write at a replica, in ms. Then the client gets the outcome as far as known. Below the promised 5
   * seconds.
   */
  writeMs: 4_000,
  /** The time for a read at a replica, in ms. */
  readMs: 4_000,
  /**
   * A replica that lacks more slots than this for a read refuses it at once, and the gateway asks another one. Applying
   * them takes longer than that.
   */
  readBehindSlots: 256,
  /**
   * How long a barrier waits at least for the leader to complete an open slot, in ms. Then the replica completes it by
   * phase 1.
   */
  openSlotWaitMs: 150,
  /** The time for all attempts of a decision at the gateway, in ms. */
  decisionMs: 4_500,
  /** The pause before a failed forward, or a failed call of an acceptor for an open slot, is repeated, in ms. */
  askAgainMs: 100,
  /** If the acceptors do not answer a batch for this long, in ms, the leader has lost its majority. */
  stalledMs: 1_000,
  /** How long a command waits until all replicas have reported its semantics, in ms. They are asked at most so often. */
  semanticsMs: 500,
  /** After that wait, commands do not wait again for this long, in ms. */
  askSemanticsAgainMs: 30_000,
  /** The pause before a digest is sent to a peer after new slots, in ms, so that a burst can pass. */
  gossipMs: 250,
  /** The digests sent to a peer without an answer. The pause doubles each time, until new slots are applied. */
  gossipAttempts: 9,
  /** The timeout of a status request to one object, in ms. */
  statusMs: 1_500,
  /** How long `/status` warns of a full disk after the last write that failed for it, in ms. */
  fullDiskMs: 60_000,

  // --- moving the leadership (docs/internals/decisions/0014) ---
  /** A leader counts for this long, in ms, from which regions its commands come. */
  driftWindowMs: 5_000,
  /** It needs at least this many commands for a decision, because moving the leadership costs a phase 1. */
  driftCommands: 25,
  /** It moves the leadership to a region that sent this share of them. High, because the other regions get slower. */
  driftShare: 0.9,
  /** The shortest time between two moves, in ms. */
  driftRestMs: 20_000,
  /** How often the invited region may measure its way to the acceptors, in ms. Each answer costs them a row. */
  majorityInquiryMs: 5_000,

  // --- a slow leader (docs/internals/decisions/0059) ---
  /** A replica is slow if it needs this long to reach a majority, in ms: more than a round trip between any two regions. */
  slowMs: 400,
  /** A leader offers the leadership after it was slow for this long, in ms. */
  slowForMs: 1_500,
  /** Its successor must be faster by this much, in ms. */
  slowGainMs: 250,
  /** The timer with which a probe begins, in ms. It shows a process that runs only now and then. */
  probeGapMs: 50,
  /** The pause between two series of probes, in ms. It doubles after each offer, up to the second value. */
  slowPauseMs: 1_000,
  slowRestMs: 30_000,
  /** A successor that is slow itself within this time, in ms, keeps the leadership for `slowRestMs`. */
  slowTrialMs: 3_000,
  /** How long a replica remembers its own delay, in ms. */
  ownDelayMs: 3_000,
  /**
   * A leader with late timers is overloaded, not slow, if its work explains this share of the time. The work is estimated
   * for a slow host, in ms for each event and command, and by the bytes of commands.
   */
  overloadShare: 0.25,
  eventWorkMs: 0.25,
  commandWorkMs: 0.1,
  workBytesPerMs: 6 * KiB,
} as const;
