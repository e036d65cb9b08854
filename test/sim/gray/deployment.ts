/**
 * A simulated deployment with fixed distances, and with only the faults that a test causes. It records what callers
 * notice: how long their requests take, and whether any fails. It also records ballots and calls.
 */
import matrix from "../../support/wan-matrix.json" with { type: "json" };
import { defaultPlacement } from "../../../src/replica/consensus/leader-placement.ts";
import { userKey } from "../../../src/store/shared/key-space.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { fromNow, readEvents } from "../../../workers/replica-client/watching/watching.ts";
import { changesIn } from "../../../workers/replica-client/watching/read-until.ts";
import { hubOf, roundTripMs } from "../../support/cities.ts";
import type { HttpAnswer } from "../../support/gateway/http.ts";
import { Driver } from "../actors/driver.ts";
import { Cluster, type Watchers } from "../cluster.ts";
import type { Tuning } from "../nodes/replica-instance.ts";
import type { PushTarget } from "../nodes/sim-pusher.ts";
import { faultFree } from "../swarm.ts";
import { World } from "../world.ts";

type RoundTrips = Readonly<Record<string, number>>;
export type Layout = string | readonly string[];
export const three = ["wnam", "enam", "weur"];

/** The mean time until a write is durable, for published figures, in ms. Users of Cloudflare report about 38. */
export const usualCommitMs = 40;
/** The scorecard, and the bounds in tests of behaviour, are for this time. No published figure may rest on it. */
export const testedCommitMs = 20;

/** The regions with the round trips of `cities.ts`, so that they agree with those of gateways in cities. */
function amongCities(regions: readonly string[]): readonly [readonly string[], RoundTrips] {
  const pairs = regions.flatMap((from) =>
    regions.map((to) => [`${from}-${to}`, roundTripMs(hubOf(from), to)] as const),
  );
  return [regions, Object.fromEntries(pairs)];
}

const layouts: Readonly<Record<string, readonly [readonly string[], RoundTrips]>> = {
  near: [three, {}],
  distant: [three, { "wnam-enam": 60, "enam-weur": 80, "wnam-weur": 100 }],
  atlantic: [three, { "wnam-enam": 66, "enam-weur": 84, "wnam-weur": 140 }],
  worldwide: [["wnam", "enam", "weur", "apac-se", "sam"], matrix],
  farthest: [["wnam", "apac-se", "sam"], matrix],
  cities: amongCities(three),
  pacific: amongCities(["wnam", "enam", "apac"]),
};

export const key = userKey(utf8("k"));
const put = { type: "put", key, value: utf8("v"), condition: { type: "always" } } as const;
const get = { type: "read", consistency: { type: "linearizable" }, query: { type: "get", key } } as const;

interface Timed {
  readonly what: string;
  readonly region: string;
  readonly at: number;
  /** `Infinity` while the call is open. */
  tookMs: number;
}

export class Deployment {
  /** Each phase 1 since the first leader's: its region, and when the first acceptor promised. */
  readonly takeovers: { readonly region: string; readonly at: number }[] = [];
  readonly cluster: Cluster;
  readonly driver: Driver;
  readonly world: World;
  readonly #timed: Timed[] = [];
  readonly #ballots = new Set<string>();
  failures = 0;
  steps = 0;
  acceptorCalls = 0;
  stutters = true;
  /** The further delay of one message between regions, in ms. */
  noiseMs = (): number => 0;
  /** Receives the pushed jobs. */
  pushTarget: PushTarget = async () => new Promise(() => undefined);

  /**
   * @param layout a name of `layouts`, or regions with the round trips of `cities.ts`.
   * @param confirmMs the mean time until a write is durable.
   */
  constructor(layout: Layout, seed = 1, confirmMs = 0, tuning: Tuning = {}) {
    this.world = new World(seed, null);
    const [regions = three, roundTrips = {}] =
      typeof layout === "string" ? (layouts[layout] ?? []) : amongCities(layout);
    const watchers: Watchers = {
      onAcceptorStep: ({ request }) => {
        this.acceptorCalls += 1;
        if (request.type !== "protocol" || request.body.type !== "prepare") return;
        const { proposer: region, round } = request.body.ballot;
        if (this.#ballots.size > 0 && !this.#ballots.has(`${region} ${round}`))
          this.takeovers.push({ region, at: this.world.now });
        this.#ballots.add(`${region} ${round}`);
      },
      onReplicaStep: () => void (this.steps += 1),
    };
    const pushTarget: PushTarget = async (...push) => this.pushTarget(...push);
    this.cluster = new Cluster(
      this.world,
      { ...faultFree, regions, confirmMs },
      { placement: defaultPlacement, pushTarget, ...tuning },
      watchers,
    );
    this.driver = new Driver(this.cluster);
    const { network } = this.cluster;
    for (const one of regions) {
      for (const other of regions.filter((region) => region !== one))
        network.setRoundTrip(one, other, roundTrips[`${one}-${other}`] ?? roundTrips[`${other}-${one}`] ?? 2);
    }
    const carry = network.carry.bind(network);
    network.carry = (from, to, deliver, once) => {
      const ms = from === to ? 0 : this.noiseMs();
      carry(from, to, ms === 0 ? deliver : () => this.world.after(ms, deliver), once);
    };
  }

  static async ledBy(leader: string, layout: string): Promise<Deployment> {
    const deployment = new Deployment(layout);
    deployment.driver.begin(async () => {
      await deployment.driver.write("first", put, { region: leader });
    });
    await deployment.world.run(3_000);
    return deployment;
  }

  /** The region that has begun the last phase 1, if any followed the first leader's. */
  get lastLeader(): string | undefined {
    return this.takeovers.at(-1)?.region;
  }

  /** Records how long `call` takes. */
  async time<Result>(what: string, region: string, call: () => Promise<Result>): Promise<Result> {
    const timed = { what, region, at: this.world.now, tookMs: Infinity };
    this.#timed.push(timed);
    const result = await call();
    timed.tookMs = this.world.now - timed.at;
    return result;
  }

  async put(region: string): Promise<void> {
    const outcome = await this.time("put", region, async () => this.driver.write(region, put, { region }));
    if (outcome === null) this.failures += 1;
  }

  async get(region: string): Promise<void> {
    const heard = await this.time("get", region, async () =>
      this.driver.hear((tell) => this.cluster.gateway(region).ask(get, tell), 6_000),
    );
    if (heard?.type !== "answer") this.failures += 1;
  }

  /** Waits for the next put. */
  async watch(region: string): Promise<unknown> {
    const filter = changesIn([{ key, end: null }]);
    const read = async (context: RequestContext) => readEvents(context, filter, await fromNow(context, filter));
    return this.driver.hear((tell) => this.cluster.gateway(region).serve(read, tell), 30_000);
  }

  /** Sends a request of the public API, such as `POST /leases`. @returns its JSON. Any error counts as a failure. */
  async send<Body>(region: string, line: string, json?: object, headers: Record<string, string> = {}): Promise<Body> {
    const [method = "", path = ""] = line.split(" ");
    const body = json === undefined ? null : JSON.stringify(json);
    const init = { method, body, headers: { ...(json && { "content-type": "application/json" }), ...headers } };
    const request = new Request(`http://127.0.0.1${path}`, init);
    const heard = await this.driver.hear<HttpAnswer>(
      (tell) => this.cluster.gateway(region).fetch(request, tell),
      60_000,
    );
    const isDone = heard?.type === "answer" && heard.answer.status < 300;
    if (!isDone) this.failures += 1;
    return JSON.parse((isDone && heard.answer.text) || "{}") as Body;
  }

  /** Repeats `call` until the driver stops, with a pause in between. */
  repeat(pauseMs: number, call: () => Promise<unknown>): void {
    this.driver.begin(async () => {
      while (this.driver.running) {
        await call();
        await this.driver.pause(pauseMs);
      }
    });
  }

  /** Starts one writer in each of the regions, and a linearizable reader if wanted. */
  load(regions: readonly string[], pauseMs = 150, reads = false): void {
    for (const region of regions) {
      this.repeat(pauseMs, async () => this.put(region));
      if (reads) this.repeat(pauseMs, async () => this.get(region));
    }
  }

  /** The region's replica, and its acceptor if wanted, run no code for `ms`. */
  hang(region: string, withAcceptor: boolean, ms = Infinity): void {
    const nodes = [this.cluster.replica(region), ...(withAcceptor ? [this.cluster.acceptor(region)] : [])];
    for (const { hang } of nodes) hang.begin();
    if (ms < Infinity) this.world.after(ms, () => nodes.forEach(({ hang }) => hang.end()));
  }

  /** The region's objects run for 25 ms after each pause of 500 ms. */
  stutter(region: string, withAcceptor: boolean): void {
    if (!this.stutters) return;
    this.hang(region, withAcceptor, 500);
    this.world.after(525, () => this.stutter(region, withAcceptor));
  }

  /** The median time of a region's puts in the last 5 s. */
  medianMs(region: string): number {
    const recent = this.#timesOf("put", region).filter(
      ({ at, tookMs }) => at > this.world.now - 5_000 && tookMs < Infinity,
    );
    return recent.map(({ tookMs }) => tookMs).toSorted((a, b) => a - b)[recent.length >> 1] ?? Infinity;
  }

  /** The longest call of a kind in a region. An open call counts with its time so far. 0 if there was none. */
  longestMs(what: string, region: string): number {
    return Math.max(0, ...this.#timesOf(what, region).map(({ at, tookMs }) => Math.min(tookMs, this.world.now - at)));
  }

  count(what: string): number {
    return this.#timed.filter((timed) => timed.what === what).length;
  }

  #timesOf(what: string, region: string): readonly Timed[] {
    return this.#timed.filter((timed) => timed.what === what && timed.region === region);
  }
}
