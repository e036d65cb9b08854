/**
 * Records when regions and links had faults. A region counts as down from just before a fault until it has recovered.
 * So the cluster was always at least as healthy as recorded.
 */
export interface ClusterState {
  readonly since: number;
  readonly away: ReadonlySet<string>;
  /** `from>to` of each direction that is cut. */
  readonly cuts: ReadonlySet<string>;
}

export interface Period {
  readonly from: number;
  to: number;
}

export class Ledger {
  readonly entries: ClusterState[] = [{ since: performance.now(), away: new Set(), cuts: new Set() }];
  /** The injected faults, in order. */
  readonly faults: { readonly kind: string; readonly at: number }[] = [];

  /** The times at which the leader's region was killed. */
  readonly leaderKills: number[] = [];

  /** From each loss of a region's storage until its acceptor was replaced. */
  readonly emptied: Period[] = [];

  get now(): ClusterState {
    const last = this.entries.at(-1);
    if (last === undefined) throw new Error("the ledger begins with an entry");
    return last;
  }

  begins(kind: string): void {
    this.faults.push({ kind, at: performance.now() });
  }

  leaves(region: string): void {
    this.#note({ away: new Set([...this.now.away, region]) });
  }

  returns(region: string): void {
    this.#note({ away: new Set([...this.now.away].filter((one) => one !== region)) });
  }

  cut(directions: readonly string[]): void {
    this.#note({ cuts: new Set([...this.now.cuts, ...directions]) });
  }

  heal(): void {
    this.#note({ cuts: new Set() });
  }

  #note(change: Partial<ClusterState>): void {
    this.entries.push({ ...this.now, ...change, since: performance.now() });
  }
}

/** True if some running region has links in both directions to enough running regions for a majority. */
export function hasMajority({ away, cuts }: ClusterState, regions: readonly string[]): boolean {
  const up = regions.filter((region) => !away.has(region));
  const joined = (one: string, other: string): boolean => !cuts.has(`${one}>${other}`) && !cuts.has(`${other}>${one}`);
  return up.some((centre) => 2 * up.filter((other) => joined(centre, other)).length > regions.length);
}
