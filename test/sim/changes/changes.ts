/**
 * Changes of the acceptor set in a simulated run. Two operators replace acceptors and move the namespace, regions lose
 * their storage, and a fault may strike at each crash point. The operators vanish when the faults end, so whatever they
 * leave incomplete must heal without them.
 */
import { randomIdentity } from "../../../src/support/random.ts";
import type { AcceptorSet, SetObjects } from "../../../src/paxos/membership.ts";
import type { AcceptorRequest } from "../../../src/paxos/messages.ts";
import { encodeAcceptorRequest } from "../../../src/wire/acceptor-codec.ts";
import { changeRegions, type Progress } from "../../../workers/features/regions/change.ts";
import type { Driver } from "../actors/driver.ts";
import type { Checker } from "../checkers/checker.ts";
import type { Cluster } from "../cluster.ts";
import { brokenMinority } from "../faults/minority.ts";
import type { AcceptorNode, AcceptorStepRecord } from "../nodes/acceptor-node.ts";
import type { ReplicaStepRecord } from "../nodes/replica-node.ts";
import type { RunOptions } from "../run-options.ts";
import type { Swarm } from "../swarm.ts";
import { violated } from "../violated.ts";
import type { World } from "../world.ts";
import { regionsIn, Sets, type CrashPoint } from "./sets.ts";

/** These assume that the regions never change: they pick a fixed minority. Regions lose their storage instead. */
const ofFixedRegions = new Set(["acceptor-amnesia", "replica-amnesia", "wild-clock", "wrong-clock", brokenMinority]);

/** Fewer faults, because a plan needs some 40 messages in a row. */
export const amongChanges = (world: World, swarm: Swarm): Swarm => ({
  ...swarm,
  networkConditions: { ...swarm.networkConditions, loss: swarm.networkConditions.loss / 10 },
  clocks: swarm.clocks === "true" ? "true" : "skewed",
  faults: new Set([...swarm.faults].filter((name) => !ofFixedRegions.has(name) && world.chance(0.6))),
});

/** Six regions, of which the configuration names three, or all in two lists. */
export function withChanges(world: World, swarm: Swarm): Swarm {
  const regions = ["wnam", "enam", "weur", "eeur", "oc", "apac"];
  const [newest, earlier] = [regions.slice(0, 3), regions.slice(3)];
  const lists = world.chance(0.5) ? [newest] : [newest, earlier];
  return { ...amongChanges(world, swarm), regions, lists };
}

/** Every third seed changes the regions under the clients of decisions, of jobs and of the library. */
export const changesRegions = ({ seed, swarm, clocks }: RunOptions): boolean =>
  seed % 3 === 0 && swarm === undefined && clocks === undefined;

export class Changes implements Checker {
  readonly #cluster: Cluster;
  readonly #driver: Driver;
  readonly #sets = new Sets((point, plan) => this.#reached(point, plan));
  /** The regions of the gateways at which an operator's request runs. */
  readonly #busy = new Map<number, string>();
  /** The first page of the log that each set has got. */
  readonly #pages = new Map<string, string>();
  /** The floor with which each plan's set has opened, and the highest slot that each replica has had. */
  readonly #floors = new Map<string | null, number>();
  readonly #applied = new Map<string, number>();
  /** The last accept of the log that each acceptor has voted for. The network delivers it again in the next set. */
  readonly #accepts = new Map<AcceptorNode, AcceptorRequest>();
  readonly #strikeChance: number;
  #leader = "";
  #running = false;

  constructor(driver: Driver) {
    this.#driver = driver;
    this.#cluster = driver.cluster;
    this.#strikeChance = driver.world.pick([0.1, 0.25, 0.5]);
  }

  start(): void {
    this.#running = true;
    for (const operator of [1, 2]) this.#driver.begin(async () => this.#operate(operator));
    this.#driver.begin(async () => {
      while (await this.#rest(2_000, 12_000)) this.#loseStorage(this.#cluster.world.pick(this.#cluster.members));
    });
  }

  stop(): void {
    this.#running = false;
    this.#killOperators();
  }

  /** @returns whether the faults still go on. */
  async #rest(leastMs: number, mostMs: number): Promise<boolean> {
    await this.#driver.pause(this.#cluster.world.between(leastMs, mostMs));
    return this.#running;
  }

  async #operate(operator: number): Promise<void> {
    const { world, regions: all } = this.#cluster;
    while (await this.#rest(0, 1_500)) {
      const { members } = this.#cluster;
      const others = all.filter((region) => !members.includes(region));
      const resized = members.length === 5 ? members.slice(2) : [...members, ...others].slice(0, 5);
      const regions = world.pick([members, resized, resized, [...others, ...members].slice(0, 3), all.slice(0, 3)]);
      const request = {
        regions,
        epoch: this.#sets.open?.epoch ?? 0,
        id: randomIdentity(world.random).slice(0, 13),
        allowSharedDataCentre: true,
      };
      for (let isLoading = true; isLoading && this.#running;) {
        const region = world.pick(all);
        this.#busy.set(operator, region);
        const gateway = this.#cluster.gateway(region);
        const heard = await this.#driver.hear<Progress>(
          (tell) => gateway.serve(async (context) => changeRegions(context, request), tell),
          60_000,
        );
        this.#busy.delete(operator);
        const end = heard === null ? "driver-died" : heard.type === "answer" ? heard.answer.state : heard.code;
        world.count(`change-${end}`, heard?.type === "problem" ? "" : regions.join());
        if (
          end === "done" &&
          heard?.type === "answer" &&
          this.#sets.complete(heard.answer.set).size * 2 <= regions.length
        )
          violated("M8", `an operator was told that epoch ${heard.answer.set.epoch} is done`);
        if (end === "done" && heard?.type === "answer")
          this.#expectSelfSufficient(heard.answer.set, "when it was done");
        isLoading = end === "loading" || end === "inheriting";
      }
    }
  }

  /** M12: the old regions may go away when an operator is told `done`, and a second change needs the same. */
  #expectSelfSufficient(set: AcceptorSet, when: string): void {
    const regions = regionsIn(set);
    const floor = this.#floors.get(set.plan) ?? 0;
    const having = regions.filter((region) => (this.#applied.get(region) ?? 0) >= floor);
    if (2 * having.length <= regions.length)
      violated("M12", `${when}, only ${having.length} replicas of epoch ${set.epoch} had the slots up to ${floor}`);
  }

  #killOperators(): void {
    for (const region of new Set(this.#busy.values())) this.#cluster.gateway(region).restart();
  }

  // --- lost storage ---

  /** The sets of which a majority is still needed: the latest, those planned to follow it, and the one that it inherits from. */
  #needed(): readonly { readonly plan: string | null; readonly regions: readonly string[] }[] {
    const { latest, planned } = this.#sets;
    const named = (set: SetObjects) => ({ plan: set.plan, regions: regionsIn(set) });
    const following = [...planned.values()].filter(({ epoch }) => epoch > (latest?.epoch ?? 0)).map(named);
    if (latest === null || latest.previous === null)
      return [{ plan: null, regions: this.#cluster.members }, ...following];
    const isInherited = this.#sets.complete(latest).size === latest.members.length;
    return [named(latest), ...following, ...(isInherited ? [] : [named(latest.previous)])];
  }

  /** True if every needed set keeps a majority without these acceptors. */
  #canLose(lost: readonly AcceptorNode[]): boolean {
    return this.#needed().every(({ plan, regions }) => {
      const nodes = regions.map((region) => this.#cluster.acceptor(region, plan));
      return 2 * nodes.filter((node) => node.amnesia !== null || lost.includes(node)).length < nodes.length;
    });
  }

  /** F2, F3: an initialization needs every acceptor. So a loss stops it for ever, unless another one knows of its end. */
  #isInitializedWithout(region: string): boolean {
    if ((this.#sets.open?.epoch ?? 0) > 0) return true;
    const others = [...this.#cluster.acceptors.values()].filter((node) => node.region !== region);
    return others.some(({ storage }) => storage.storedIdentity?.open === true);
  }

  #loseStorage(region: string): void {
    const cluster = this.#cluster;
    const nodes = cluster.acceptorsIn(region);
    if (!cluster.replica(region).up || !this.#canLose(nodes)) return;
    // An acceptor that has stored no set yet has promised nothing, so F2 lets it join the first set after the loss.
    if (cluster.acceptor(region).storage.storedIdentity?.members === null) return;
    if (!this.#isInitializedWithout(region)) return;
    cluster.world.count("storage-lost", region);
    for (const node of nodes) if (node.storage.storedIdentity !== null) node.empty();
    cluster.replica(region).wipe();
  }

  // --- crash points ---

  #reached(point: CrashPoint, plan: string): void {
    const { world } = this.#cluster;
    world.count(`reached-${point}`, plan);
    this.#countCases(point, plan);
    if (!this.#running || !world.chance(this.#strikeChance / (point === "some-minted" ? 3 : 1))) return;
    world.count(`struck-${point}`, plan);
    world.after(0, () => this.#strike(point, plan));
  }

  #countCases(point: CrashPoint, plan: string): void {
    const cluster = this.#cluster;
    const { world } = cluster;
    const { latest, planned } = this.#sets;
    const set = planned.get(plan);
    if (set?.previous === undefined || set.previous === null) return;
    const [from, to] = [regionsIn(set.previous), regionsIn(set)];
    const before = planned.get(set.previous.plan ?? "");
    if (point === "all-joined" && before !== undefined) this.#expectSelfSufficient(before, "at the next plan");
    if (point === "all-joined" && latest !== null && this.#sets.complete(latest).size < latest.members.length)
      world.count("planned-while-one-inherits");
    if (point === "chosen" && [...planned.values()].some((other) => other !== set && other.epoch === set.epoch))
      world.count("chosen-among-plans");
    if (point === "majority-sealed" && [...from, ...to].some((region) => cluster.replica(region).store.loading))
      world.count("snapshot-across-seal");
    if (
      point === "majority-sealed" &&
      from.some(
        (region) =>
          cluster.replica(region).store.exists &&
          cluster
            .replica(region)
            .store.leases("", 100)
            .some(({ ttlMs }) => ttlMs <= 1_500),
      )
    )
      world.count("short-lease-across-seal");
    if (point === "all-joined" && this.#running) this.#disturb(from);
    if (point === "first-vote" && this.#running) {
      const node = cluster.acceptor(world.pick(from), set.previous.plan);
      const accept = this.#accepts.get(node);
      if (accept !== undefined) world.after(0, () => node.receive(encodeAcceptorRequest(accept), () => undefined));
    }
    if (point !== "majority-complete" || this.#sets.open !== set) return;
    cluster.follow(set.plan, to);
    const { plan: oldPlan } = set.previous;
    if (from.some((region) => to.includes(region) && cluster.acceptor(region, oldPlan).amnesia !== null))
      world.count("lost-acceptor-replaced");
    if ([...this.#sets.verdicts].some(([doubted, by]) => by === plan && doubted !== plan))
      world.count("lost-plan-replaced");
    if (from.length !== to.length) world.count(`from-${from.length}-to-${to.length}`);
    if (to.every((region) => !from.includes(region))) world.count("moved-to-other-regions");
  }

  /** Prepares two cases that chance alone hardly reaches. */
  #disturb(regions: readonly string[]): void {
    const { world, network } = this.#cluster;
    const cutsLeader = world.chance(0.5);
    if (cutsLeader) {
      // Only the leader's own acceptor gets the last votes, so the drivers' majorities differ.
      for (const other of this.#cluster.regions) if (other !== this.#leader) network.cut(this.#leader, other);
      world.after(world.between(300, 1_500), () => network.heal());
    } else if (world.chance(0.5)) {
      // The replica loads a snapshot at the seal.
      world.after(0, () => this.#loseStorage(world.pick(regions)));
    }
  }

  #strike(point: CrashPoint, plan: string): void {
    const cluster = this.#cluster;
    const { world } = cluster;
    if (!this.#running) return;
    const set = this.#sets.planned.get(plan);
    const oldOne = world.pick(set?.previous?.members.map(({ region }) => region) ?? cluster.members);
    const newOne = world.pick(set === undefined ? cluster.regions : regionsIn(set));
    // Its driver has not learned of the choice yet, so nothing is sealed (M27).
    if (point === "chosen" && set !== undefined && world.chance(0.5)) {
      world.count("plan-lost", plan);
      this.#killOperators();
      for (const region of regionsIn(set).slice(1)) cluster.acceptor(region, plan).empty();
      return;
    }
    if (world.chance(0.7)) this.#killOperators();
    // Replicas drive a handover too.
    if (world.chance(0.3)) for (const replica of cluster.replicas.values()) if (replica.up) replica.restart();
    if (world.chance(0.5)) cluster.acceptor(oldOne, set?.previous?.plan ?? null).restart();
    if (world.chance(0.5)) cluster.acceptor(newOne, plan).restart();
    if (world.chance(0.3)) {
      const region = world.pick([oldOne, newOne]);
      for (const other of cluster.regions)
        cluster.network.cut(
          ...world.pick([
            [region, other],
            [other, region],
          ] as const),
        );
      world.after(world.between(100, 3_000), () => cluster.network.heal());
    }
    const node = cluster.acceptor(newOne, plan);
    if ((point === "all-joined" || point === "chosen") && world.chance(0.5) && this.#canLose([node])) {
      world.count("emptied-before-inheriting");
      node.empty();
    }
  }

  // --- checks ---

  onAcceptorStep(turn: AcceptorStepRecord): void {
    const { world } = this.#cluster;
    this.#sets.watch(turn);
    const { acceptor, request, reply } = turn;
    if (reply.type === "protocol" && request.body.type === "accept" && request.body.subject === "log") {
      this.#accepts.set(acceptor, request);
      this.#leader = request.body.ballot.proposer;
    }
    if (request.type === "protocol" && reply.type === "sealed") {
      const { epoch = 0 } = this.#sets.planned.get(acceptor.plan ?? "") ?? {};
      if (request.body.type === "accept" && epoch < (this.#sets.open?.epoch ?? 0))
        world.count("old-accept-after-opening");
      if (epoch + 2 <= (this.#sets.open?.epoch ?? 0)) world.count("message-after-two-changes");
    }
    if (request.body.type !== "inherit" || request.body.page.kind !== "log") return;
    if (request.body.page.upTo === null && this.#sets.open?.plan !== acceptor.plan)
      this.#floors.set(acceptor.plan, Math.min(this.#floors.get(acceptor.plan) ?? Infinity, turn.after.floor));
    const [key, page] = [`${request.body.set} ${request.body.page.after}`, JSON.stringify(request.body.page)];
    if ((this.#pages.get(key) ?? page) !== page) world.count("different-majorities");
    this.#pages.set(key, page);
  }

  onReplicaStep({ replica: { region }, instance: { store } }: ReplicaStepRecord): void {
    if (!store.loading) this.#applied.set(region, Math.max(this.#applied.get(region) ?? 0, store.appliedSlot));
  }

  end(): void {
    const { open } = this.#sets;
    if (open !== null && 2 * this.#sets.complete(open).size <= open.members.length)
      violated("liveness", `no majority of epoch ${open.epoch} has inherited the decisions`);
  }
}
