/** Limits of moving a namespace to other regions, which replaces its set of acceptors (the voters of Paxos). */
export const regionLimits = {
  /** The lists of regions in `SYNOD_REGIONS`. A namespace's first write calls the regions of all these lists. */
  regionLists: 32,
  /** How often a gateway may look for an empty system namespace in the unlisted regions. Strangers can cause that. */
  unlistedCheckMs: 60_000,
  /** The same after their silence, during which API tokens get 503. */
  unlistedRetryMs: 5_000,
  /** How long a replica prepares for an announced change of regions: several times the longest request. */
  plannedChangeMs: 20_000,
  /** How long a request waits for the new regions' replicas to load the store. Short, to leave time for the change. */
  loadingWaitMs: 1_000,
  /** How long a replica of the new regions may take for its first answer. It may be new, or busy with a large store. */
  plannedReplicaMs: 6_000,
  /** The pause between two polls of the new replicas' progress in loading the store. */
  loadingPollMs: 50,
  /** How long one request drives a change: its eight round trips, with time for calls that fail. */
  changeMs: 20_000,
  /** The first pause before a replica retries a failed step of a change. It doubles up to `changeRetryMaxMs`. */
  changeRetryMs: 100,
  changeRetryMaxMs: 60_000,
  /**
   * The retries for which a replica sets a timer, about 13 s in all. Later ones wait for a request, so an idle namespace
   * stays idle. A replica that has left the namespace can therefore keep its rows until its next request.
   */
  changeRetries: 7,
  /**
   * What a restart after a lost majority adds to the epoch, which counts the changes of regions. The lost regions may
   * know of later changes, and the new epoch must be higher than theirs.
   */
  restartEpochs: 1_000_000,
  /**
   * An acceptor reports a change of regions as abandoned this long after it was proposed. A live proposer needs only
   * one more round trip to make the old acceptors stop voting.
   */
  abandonedPlanMs: 2_000,
  /** The shortest time between two searches of a replica for a newer set of acceptors. */
  setSearchGapMs: 4_000,
} as const;
