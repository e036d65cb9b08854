/**
 * The simulated network between regions. Each direction of a link has its own delay. Messages can be lost, duplicated
 * and reordered. Links can be cut or slowed. A gateway in a city has the delays of that city, and the faults of one region.
 */
import { roundTripMs, type City } from "../support/cities.ts";
import type { NetworkConditions } from "./swarm.ts";
import type { World } from "./world.ts";

/** Whose messages a cut drops. With `objects`, gateways still reach every region. */
export type CutScope = "all" | "objects";

export class Network {
  readonly #world: World;
  readonly #regions: readonly string[];
  readonly #networkConditions: NetworkConditions;
  /** One-way delay in ms, by `from>to`. */
  readonly #delays = new Map<string, number>();
  readonly #cuts = { all: new Set<string>(), objects: new Set<string>() } as const;
  readonly #slow = new Map<string, number>();
  readonly #lags = new Map<string, number>();
  /** By the address of a city, the region whose cuts and slowness it shares. */
  readonly #regionsOfCities = new Map<string, string>();
  #calm = false;

  constructor(world: World, regions: readonly string[], networkConditions: NetworkConditions) {
    this.#world = world;
    this.#regions = regions;
    this.#networkConditions = networkConditions;
    for (const from of regions) {
      for (const to of regions) {
        const back = this.#delays.get(`${to}>${from}`);
        // The two directions of a link have similar delays.
        const ms =
          back === undefined ? networkConditions.delayMs * world.between(0.3, 1.7) : back * world.between(0.8, 1.2);
        this.#delays.set(`${from}>${to}`, from === to ? 0 : ms);
      }
    }
  }

  /** Drops messages from one region to the other, in that direction only. */
  cut(from: string, to: string, scope: CutScope = "all"): void {
    this.#world.count(scope === "all" ? "cut" : "cut-between-objects", `${from}>${to}`);
    this.#cuts[scope].add(`${from}>${to}`);
  }

  /** Multiplies the delay of all messages to and from this region. */
  slow(region: string, factor: number): void {
    this.#world.count("slow-region", region);
    this.#slow.set(region, factor);
  }

  /** Adds this time to every round trip between this region and another one. `heal` does not end it. */
  lag(region: string, ms: number): void {
    this.#world.count("lagging-region", region);
    this.#lags.set(region, ms);
  }

  get isLagging(): boolean {
    return [...this.#lags.values()].some((ms) => ms > 0);
  }

  setRoundTrip(one: string, other: string, ms: number): void {
    this.#delays.set(`${one}>${other}`, ms / 2);
    this.#delays.set(`${other}>${one}`, ms / 2);
  }

  /** @returns the city's address for `carry`. Its links are cut or slow whenever those of `region` are. */
  connect(city: City, region: string): string {
    const address = `${city} via ${region}`;
    if (this.#regionsOfCities.has(address)) return address;
    this.#regionsOfCities.set(address, region);
    for (const other of this.#regions) this.setRoundTrip(address, other, roundTripMs(city, other));
    return address;
  }

  #regionOf(address: string): string {
    return this.#regionsOfCities.get(address) ?? address;
  }

  heal(): void {
    this.#cuts.all.clear();
    this.#cuts.objects.clear();
    this.#slow.clear();
  }

  get isCalm(): boolean {
    return this.#calm;
  }

  /** Permanently ends loss, duplication, cuts and slowness. */
  calm(): void {
    this.#calm = true;
    this.#lags.clear();
    this.heal();
  }

  /**
   * Delivers a message after a delay, twice or never. Messages within a region are faster but equally unreliable.
   * @param once disables duplication, for calls that rely on the platform's at-most-once delivery.
   */
  carry(from: string, to: string, deliver: () => void, once = false): void {
    const world = this.#world;
    if (this.#cuts.all.has(`${this.#regionOf(from)}>${this.#regionOf(to)}`)) return world.count("blocked");
    if (!this.#calm && world.chance(this.#networkConditions.loss)) return world.count("lost");
    world.after(this.#travelMs(from, to), deliver);
    if (!once && !this.#calm && world.chance(this.#networkConditions.duplication)) {
      world.count("duplicated");
      world.after(this.#travelMs(from, to), deliver);
    }
  }

  /** Like `carry`, for a message that is neither from nor to a gateway. */
  carryBetweenObjects(from: string, to: string, deliver: () => void, once = false): void {
    if (this.#cuts.objects.has(`${from}>${to}`)) return this.#world.count("blocked-between-objects");
    this.carry(from, to, deliver, once);
  }

  #travelMs(sender: string, receiver: string): number {
    const from = this.#regionOf(sender);
    const to = this.#regionOf(receiver);
    const factor = Math.max(this.#slow.get(from) ?? 1, this.#slow.get(to) ?? 1);
    const jitter = this.#world.random.next() * (this.#calm ? 1 : this.#networkConditions.jitterMs);
    const lagMs = from === to ? 0 : ((this.#lags.get(from) ?? 0) + (this.#lags.get(to) ?? 0)) / 2;
    return ((this.#delays.get(`${sender}>${receiver}`) ?? 0) + jitter) * factor + lagMs;
  }
}
