/** The input of a new replica. Its Durable Object supplies it. Tests use other limits to make rare events frequent. */
import type { ExpiryGuard } from "../store/shared/command.ts";
import type { Store } from "../store/store.ts";
import type { Random } from "../support/random.ts";
import type { MemoryShare } from "../support/memory/memory-budget.ts";
import type { ReplicaIdentity } from "./consensus/acceptor-group.ts";
import type { PlacementRule } from "./consensus/leader-placement.ts";
import type { Followed } from "./step.ts";

/** The stored state of the replica, and its configuration. */
export interface Start {
  readonly self: ReplicaIdentity;
  readonly store: Store;
  readonly random: Random;
  /** The highest ballot round that this replica has used (B2), or 0. */
  readonly round: number;
  readonly followed: Followed | null;
  /** When to extend leases because most leases of one region expire together (SPEC H1). By default never. */
  readonly expiryGuard?: ExpiryGuard | null;
  /** When acceptors may delete old votes. Tests use smaller limits. */
  readonly trimming?: Trimming;
  /** When the leadership moves to the region with the most writes. By default never. */
  readonly placement?: PlacementRule;
  /** How often the replicas compare their rows. Tests use a faster pace. */
  readonly comparisonPace?: ComparisonPace;
  /** The replica's share of the isolate's memory. By default it shares the isolate with no other replica. */
  readonly memory?: MemoryShare;
}

export interface Trimming {
  /** The number of slots that acceptors keep below the one that a majority of replicas has applied. */
  readonly keptSlots: number;
  /** The smallest number of slots whose votes are deleted at once. */
  readonly step: number;
}

export interface ComparisonPace {
  /** The replicas compare their rows at slots that are multiples of this number. */
  readonly slots: number;
  /** The most rows of each table in one round of the comparison. */
  readonly rows: number;
  /** The time from one round to the next, in ms, once all replicas agree. */
  readonly gapMs: number;
  /** The time from one round to the next, in ms, while a digest is missing or differs. */
  readonly waitMs: number;
}
