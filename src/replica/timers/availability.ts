/**
 * A replica's evidence that the owners of leases could have renewed them (SPEC E4). The evidence is a barrier (a query
 * that a majority of acceptors answered) near each checkpoint of a lease: at half and at seven eighths of its ttl. It
 * is stored, because a replica may lose its memory between two alarms. It influences only what this replica proposes.
 */
import { limits } from "../../support/limits.ts";
import type { Lease } from "../../store/engine/leases/lease.ts";
import { checkpointsOf } from "../../store/engine/leases/rules.ts";
import type { Store } from "../../store/store.ts";

/** An outage: from the first checkpoint without a barrier until the next completed barrier. */
type Gap = readonly [from: number, until: number];

/** What the replica has observed of the acceptors. All times are log time, which follows the acceptors' clocks. */
interface Observed {
  /** The time of the last barrier that a checkpoint needed. */
  readonly until: number;
  readonly outages: readonly Gap[];
  /** Regions whose acceptors have not answered since a barrier for leases. */
  readonly silent: readonly string[];
}

/**
 * Estimates when the last lease that a gap affects will end. A gap affects a lease only if it lasts longer than an
 * eighth of the ttl (`couldRenew`). So a gap of 10 s affects ttls of up to 80 s. Such a lease ends at most 40 s after
 * the checkpoint that it missed, which is four times the gap.
 */
const mattersUntil = ([from, until]: Gap): number => until + 4 * (until - from);

export class Availability {
  readonly #store: Pick<Store, "notes" | "nextCheckpoint">;
  #observed: Observed;

  constructor(store: Pick<Store, "notes" | "nextCheckpoint">) {
    this.#store = store;
    const stored = store.notes.get("availability");
    this.#observed = stored === null ? { until: 0, outages: [], silent: [] } : (JSON.parse(stored) as Observed);
  }

  /** A lower bound of the next checkpoint that needs a barrier. A result up to `exactUpTo` is exact. */
  next(exactUpTo = 0): number {
    return this.#store.nextCheckpoint(this.#observed.until, exactUpTo);
  }

  /**
   * Records a completed barrier, after which the store has all leases.
   * @param passed the latest time that a majority of the acceptors' clocks has shown.
   */
  confirmed(passed: number, logNow: number): void {
    const latest = Math.max(passed, logNow);
    const first = this.next(latest);
    if (first > latest || passed <= this.#observed.until) return;
    const added: readonly Gap[] = passed - first > limits.store.checkpointLateMs ? [[first, passed]] : [];
    const outages = [...this.#observed.outages, ...added].toSorted((a, b) => mattersUntil(a) - mattersUntil(b));
    this.#keep({ until: passed, outages: outages.slice(-limits.store.keptOutages) });
  }

  /** E4: whether a barrier completed in time for both checkpoints of a due lease. */
  couldRenew(lease: Lease): boolean {
    const lateMs = lease.ttlMs / 8 + limits.store.checkpointLateMs;
    const isMissed = (at: number): boolean =>
      this.#observed.outages.some(([from, until]) => from <= at && at + lateMs < until);
    return !checkpointsOf(lease).some(isMissed);
  }

  /** Records whether the acceptor in `region` has answered a call. */
  observe(region: string, isAnswered: boolean): void {
    const { silent } = this.#observed;
    if (silent.includes(region) !== isAnswered) return;
    this.#keep({ silent: isAnswered ? silent.filter((other) => other !== region) : [...silent, region] });
  }

  /** H2: whether the region of a lease group does not answer. The name of a group begins with its region. */
  isSilent(group: string): boolean {
    return this.#observed.silent.includes(group.split("/")[0] ?? "");
  }

  #keep(change: Partial<Observed>): void {
    this.#observed = { ...this.#observed, ...change };
    this.#store.notes.set("availability", JSON.stringify(this.#observed));
  }
}
