/**
 * Simulated service instances that register, renew, stop renewing and resume. Gateways, replicas and acceptors run the
 * production code on SQLite, in virtual time. Lookups are compared with the true state of each instance. Used by `npm
 * run bench -- fleet` and `test/sim/bench/fleet.slow.test.ts`.
 */
import { agentNode, instanceName, serviceName } from "../../src/services/keys.ts";
import type { InstanceRef, InstanceRecord, ServiceName } from "../../src/services/model.ts";
import type { ExpiryGuard } from "../../src/store/shared/command.ts";
import { regionName } from "../../src/support/brand.ts";
import { applyTasks, lookUp, type Task } from "../../workers/features/services/services.ts";
import { wholeService } from "../../src/services/lookup.ts";
import { Cluster } from "../../test/sim/cluster.ts";
import { faultFree } from "../../test/sim/swarm.ts";
import { World } from "../../test/sim/world.ts";

/** The defaults of a deployment. */
export const guard: ExpiryGuard = { percent: 85, atLeast: 10, holdTtls: 3 };
export const ttlMs = 30_000;
export const renewEveryMs = 10_000;

export interface FleetOptions {
  readonly instances: number;
  readonly services: number;
  /** The number of instances of a region that renew in one request. */
  readonly perRequest: number;
  readonly seed: number;
  /** The interval of lookups during a scenario. It is the resolution of the measured times. */
  readonly lookMs: number;
}

/** Totals since the start. */
export interface Counts {
  readonly renewals: number;
  /** From clients. */
  readonly requests: number;
  readonly slots: number;
  /** At one replica. */
  readonly rows: number;
  /** At one acceptor: each is one row. */
  readonly votes: number;
}

/** The result of looking up all services in all regions. */
export interface LookupResult {
  /** The time of the last answer, in virtual ms since the start. */
  readonly at: number;
  /** Instances that any answer wrongly omitted. */
  readonly missing: number;
  /** Instances that stopped renewing and are still listed, in the region that lists the most. */
  readonly silent: number;
  /** Those of them that are listed as suspect. */
  readonly suspects: number;
  /** Instances that are listed as suspect although they renew. */
  readonly wronged: number;
}

interface Member {
  readonly ref: InstanceRef;
  record: InstanceRecord;
  alive: boolean;
  registered: boolean;
  /** The start of the last acknowledged request. The instance lives for at least one TTL after it. */
  renewedAt: number;
}

const named = <Name>(name: Name | null): Name => {
  if (name === null) throw new Error("not a name");
  return name;
};

export class Fleet {
  readonly cluster: Cluster;
  readonly world: World;
  readonly services: readonly ServiceName[];
  readonly members: readonly Member[];
  readonly looks: LookupResult[] = [];
  readonly lookMs: number;
  /** Requests, or single tasks of them, that were not carried out. */
  failed = 0;
  /** The guard's hold after the TTL. No instance may disappear earlier. */
  graceMs = 0;
  readonly #began: number;
  readonly #byKey: ReadonlyMap<string, Member>;
  #renewals = 0;
  #requests = 0;
  #looking = 0;
  readonly #votes = new Map<string, number>();
  readonly #rows = new Map<string, number>();

  constructor({ instances, services, perRequest, seed, lookMs }: FleetOptions) {
    this.lookMs = lookMs;
    this.world = new World(seed);
    this.#began = this.world.now;
    this.cluster = new Cluster(
      this.world,
      faultFree,
      { expiryGuard: guard },
      {
        onAcceptorStep: ({ acceptor: { region } }) => void this.#votes.set(region, (this.#votes.get(region) ?? 0) + 1),
        onReplicaStep: ({ replica: { region }, instance }) => void this.#rows.set(region, instance.sql.changes),
      },
    );
    this.services = Array.from({ length: services }, (_, n) => named(serviceName(`service-${n}`)));
    const { regions } = this.cluster;
    this.members = Array.from({ length: instances }, (_, n) => {
      const service = named(this.services[n % services] ?? null);
      const region = regions[Math.floor(n / services) % regions.length] ?? "";
      return memberOf(service, region, n);
    });
    this.#byKey = new Map(this.members.map((member) => [member.ref.instance, member]));
    for (const region of regions) {
      const here = this.members.filter(({ record }) => record.region === region);
      for (let from = 0; from < here.length; from += perRequest) {
        const some = here.slice(from, from + perRequest);
        this.world.after(1_000 + this.world.random.next() * renewEveryMs, () => this.#live(region, some));
      }
    }
  }

  /** Since the fleet began, in virtual ms. */
  get at(): number {
    return this.world.now - this.#began;
  }

  get counts(): Counts {
    return {
      renewals: this.#renewals,
      requests: this.#requests,
      slots: Math.max(...[...this.cluster.replicas.values()].map(({ store }) => store.appliedSlot)),
      rows: Math.max(0, ...this.#rows.values()),
      votes: Math.max(0, ...this.#votes.values()),
    };
  }

  /** Leases that the first region's replica holds. */
  get leases(): number {
    const [region = ""] = this.cluster.regions;
    return this.cluster.replica(region).store.leases("", 1_000_000).length;
  }

  async pass(ms: number): Promise<void> {
    await this.world.run(ms);
  }

  // --- instances ---

  /** Renews all live members periodically, in one request. The first request registers them. */
  #live(region: string, members: readonly Member[]): void {
    this.world.after(renewEveryMs, () => this.#live(region, members));
    const living = members.filter(({ alive }) => alive);
    if (living.length === 0) return;
    const startedAt = this.world.now;
    const tasks = living.map(({ ref, record, registered }): Task => {
      if (registered) return { type: "renew", ref };
      return { type: "register", registration: { ref, record, initial: {}, indexed: false } };
    });
    this.#requests += 1;
    this.cluster.gateway(region).serve(
      async (context) => applyTasks(context, tasks),
      (received) => {
        if (received?.type !== "answer") {
          this.failed += living.length;
          return;
        }
        for (const [index, result] of received.answer.entries()) {
          const member = living[index];
          if (member === undefined || result.type !== "done") this.failed += 1;
          else {
            if (member.registered) this.#renewals += 1;
            member.registered = true;
            member.renewedAt = startedAt;
          }
        }
      },
    );
  }

  /** Stops the renewals of `share` of each region's instances. @returns their number. */
  silence(share: number): number {
    let silenced = 0;
    for (const region of this.cluster.regions) {
      const here = this.members.filter(({ alive, record }) => alive && record.region === region);
      const shuffled = here
        .map((member) => ({ member, drawn: this.world.random.next() }))
        .toSorted((a, b) => a.drawn - b.drawn);
      for (const { member } of shuffled.slice(0, Math.round(here.length * share))) member.alive = false;
      silenced += Math.round(here.length * share);
    }
    return silenced;
  }

  /** Resumes all stopped renewals. */
  revive(): void {
    for (const member of this.members) member.alive = true;
  }

  /** Changes the registration of one instance of a service. */
  change(service: ServiceName): void {
    const member = this.members.find((one) => one.ref.service === service);
    if (member === undefined) throw new Error(`no instance offers ${service}`);
    member.record = { ...member.record, meta: { ...member.record.meta, changedAt: String(this.at) } };
    const { ref, record } = member;
    this.cluster.gateway(record.region).serve(
      async (context) =>
        applyTasks(context, [{ type: "register", registration: { ref, record, initial: {}, indexed: false } }]),
      (received) => {
        if (received?.type !== "answer" || received.answer[0]?.type !== "done") this.failed += 1;
      },
    );
  }

  /** The leader's region, according to the replicas. */
  async leader(): Promise<string> {
    const leading: string[] = [];
    for (const [region, replica] of this.cluster.replicas) {
      replica.ask({ type: "status", digest: false }, (reply) => {
        if (reply?.type === "status" && reply.status.leading) leading.push(region);
      });
    }
    await this.pass(100);
    const [region] = leading;
    if (region === undefined || leading.length > 1) throw new Error(`not one leads: ${leading.join(", ")}`);
    return region;
  }

  // --- lookups ---

  /** Looks up all services in all regions. The result is recorded when the answers arrive. */
  look(): void {
    this.#looking += 1;
    const answers = this.cluster.regions.flatMap((region) => this.services.map((service) => ({ region, service })));
    const found = new Map(this.cluster.regions.map((region) => [region, new Map<string, boolean>()]));
    let open = answers.length;
    for (const { region, service } of answers) {
      this.cluster.gateway(region).serve(
        async (context) => lookUp(context, { type: "local", maxAgeMs: null }, wholeService(service)),
        (received) => {
          if (received?.type !== "answer" || received.answer.result.more)
            throw new Error("a look was not answered in full");
          for (const { instance, suspect } of received.answer.result.instances)
            found.get(region)?.set(instance, suspect);
          open -= 1;
          if (open > 0) return;
          this.#looking -= 1;
          this.looks.push(this.#judged([...found.values()]));
        },
      );
    }
  }

  /** Repeats the lookups every `everyMs` for `forMs`. */
  async watch(forMs: number, everyMs: number): Promise<readonly LookupResult[]> {
    const from = this.looks.length;
    for (let passed = 0; passed < forMs; passed += everyMs) {
      this.look();
      await this.pass(everyMs);
    }
    while (this.#looking > 0) await this.pass(100);
    return this.looks.slice(from);
  }

  #judged(found: readonly ReadonlyMap<string, boolean>[]): LookupResult {
    let missing = 0;
    for (const [name, { alive, registered, renewedAt }] of this.#byKey) {
      const hasToBe = registered && (alive || this.world.now < renewedAt + ttlMs + this.graceMs);
      if (hasToBe && found.some((one) => !one.has(name))) missing += 1;
    }
    const isSilent = (name: string): boolean => this.#byKey.get(name)?.alive !== true;
    const most = (isCounted: (name: string, suspect: boolean) => boolean): number =>
      Math.max(...found.map((one) => [...one].filter(([name, suspect]) => isCounted(name, suspect)).length));
    return {
      at: this.at,
      missing,
      silent: most((name) => isSilent(name)),
      suspects: most((name, suspect) => suspect && isSilent(name)),
      wronged: most((name, suspect) => suspect && !isSilent(name)),
    };
  }
}

function memberOf(service: ServiceName, region: string, n: number): Member {
  const record: InstanceRecord = {
    address: `10.${n >> 16}.${(n >> 8) & 255}.${n & 255}`,
    port: 8080,
    protocol: "tcp",
    tags: ["v1", n % 2 === 0 ? "blue" : "green"],
    meta: { version: "1.4.2", host: `host-${n}.example` },
    weights: { passing: 1, warning: 1 },
    region: regionName(region),
    ttlMs,
    checks: [],
    taggedAddresses: {},
    enableTagOverride: false,
  };
  const ref = { service, node: agentNode, instance: named(instanceName(`instance-${n}`)) };
  return { ref, record, alive: true, registered: false, renewedAt: 0 };
}
