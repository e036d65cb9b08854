/** Several namespaces and the system namespace, with one network and one gateway in each region. */
import { systemNamespace } from "../../../src/support/names/system-namespace.ts";
import { Lineages } from "../changes/lineages.ts";
import { Cluster } from "../cluster.ts";
import type { AcceptorStepRecord } from "../nodes/acceptor-node.ts";
import type { Tuning } from "../nodes/replica-instance.ts";
import type { ReplicaStepRecord } from "../nodes/replica-node.ts";
import type { Swarm } from "../swarm.ts";
import type { World } from "../world.ts";

/** Clients begin to use `late` only after the first backup. */
export const clientNamespaces = ["default", "shop", "late"] as const;

/** Clients use it only after the first recovery. */
export const quietNamespace = "quiet";

export class Deployment {
  readonly world: World;
  /** The cluster of `default`, which has the network and the gateways. */
  readonly first: Cluster;
  readonly clusters: ReadonlyMap<string, Cluster>;
  /** The regions that will keep their storage: the largest minority, or one less. */
  readonly survivors: readonly string[];
  readonly doomed: readonly string[];
  onAcceptorStep: (turn: AcceptorStepRecord) => void = () => undefined;
  /** By namespace, the checker of its present history. */
  readonly #lineages = new Map<string, Lineages>();

  constructor(world: World, swarm: Swarm, tuning: Tuning) {
    const clusterOf = (namespace: string, first?: Cluster): Cluster => {
      const watchers = {
        onAcceptorStep: (turn: AcceptorStepRecord): void => {
          this.#lineagesOf(namespace).onAcceptorStep(turn);
          this.onAcceptorStep(turn);
        },
        onReplicaStep: (turn: ReplicaStepRecord): void => this.#lineagesOf(namespace).onReplicaStep(turn),
      };
      return new Cluster(world, { ...swarm, namespace }, tuning, watchers, first);
    };
    this.world = world;
    this.first = clusterOf("default");
    this.clusters = new Map(
      [systemNamespace, ...clientNamespaces, quietNamespace].map((name) => [
        name,
        name === "default" ? this.first : clusterOf(name, this.first),
      ]),
    );
    for (const gateway of this.first.gateways.values()) gateway.listsNamespaces = true;
    const { regions } = swarm;
    const from = world.pick(regions.map((_, at) => at));
    const count = regions.length > 3 && world.chance(0.7) ? 2 : 1;
    this.survivors = [...regions, ...regions].slice(from, from + count);
    this.doomed = regions.filter((region) => !this.survivors.includes(region));
  }

  #lineagesOf(namespace: string): Lineages {
    const lineages = this.#lineages.get(namespace) ?? new Lineages(this.world, () => undefined);
    this.#lineages.set(namespace, lineages);
    return lineages;
  }

  get slots(): number {
    return [...this.#lineages.values()].reduce((sum, { slots }) => sum + slots, 0);
  }

  /** Cuts all links of these regions to all others. */
  isolate(regions: readonly string[]): void {
    for (const region of regions) {
      for (const other of this.first.regions.filter((one) => one !== region)) {
        this.first.network.cut(region, other);
        this.first.network.cut(other, region);
      }
    }
  }

  restartGateways(): void {
    for (const gateway of this.first.gateways.values()) gateway.restart();
  }

  loseMajority(): void {
    this.#lose(this.doomed);
  }

  loseEverything(): void {
    this.#lose(this.first.regions);
    this.#lineages.clear();
  }

  #lose(regions: readonly string[]): void {
    for (const cluster of this.clusters.values()) {
      for (const region of regions) {
        for (const node of cluster.acceptorsIn(region)) node.empty();
        cluster.replica(region).wipe();
      }
    }
    for (const region of regions) this.first.gateway(region).restart();
  }
}
