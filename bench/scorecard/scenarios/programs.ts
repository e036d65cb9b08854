/**
 * Programs in each region that use the real library with an API token and default settings. They make calls, and hold a
 * lock, a leadership, a job and two registrations. The caller must use `withLibrary`.
 */
import type { Synod } from "../../../src/client/index.ts";
import { startProgram } from "../../../test/sim/gray/library.ts";
import type { QuietApp } from "../../../test/sim/gray/quiet-app.ts";
import type { Figures } from "../comparison.ts";
import type { TimedCall } from "./scenario.ts";

/** The mean time between two calls of one kind in one region, in ms. */
const gapMs = 8_000;

const ports = [8001, 8002];

const sleep = async (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Each resolves once it holds its resource, and calls `onLost` when it loses that. */
type Holder = (synod: Synod, region: string, onLost: () => void) => Promise<void>;

const holdLock: Holder = async (synod, region, onLost) => {
  const { signal } = await synod.lock(`lock-${region}`);
  signal.addEventListener("abort", onLost);
};

const holdLeadership: Holder = async (synod, region, onLost) => {
  const { signal } = await synod.stand(`election-${region}`, { value: "v" });
  signal.addEventListener("abort", onLost);
};

const holdJob: Holder = async (synod, region, onLost) => {
  const { promise: started, resolve: onStarted } = Promise.withResolvers<AbortSignal>();
  const ignore = (): void => undefined;
  await synod.enqueue(`queue-${region}`, 1);
  synod.work(`queue-${region}`, { sigterm: false, onError: ignore, onFailure: ignore }, async ({ signal }) => {
    onStarted(signal);
    return new Promise<never>(ignore);
  });

  const signal = await started;
  signal.addEventListener("abort", onLost);
};

function holdRegistration(port: number): Holder {
  return async (synod, region, onLost) => {
    const onState = (state: string): void => (state === "lost" ? onLost() : undefined);
    await synod.register("api", { instance: `${region}-${port}`, address: "127.0.0.1", port, region, onState });
  };
}

/** By the figure that counts their losses. */
const holders: Readonly<Record<string, readonly Holder[]>> = {
  "lost locks and leaderships": [holdLock, holdLeadership],
  "lost jobs": [holdJob],
  "lost registrations": ports.map(holdRegistration),
};

interface Holding {
  readonly figure: string;
  state: "wanted" | "held" | "lost";
}

export interface LibraryCall extends TimedCall {
  hasSucceeded: boolean;
}

export class Programs {
  readonly #app: QuietApp;
  readonly #seed: number;
  readonly #holdings: Holding[] = [];
  readonly #calls: LibraryCall[] = [];
  #started = 0;

  constructor(app: QuietApp, seed: number) {
    this.#app = app;
    this.#seed = seed;
  }

  /** @throws {Error} unless all of them get what they want. */
  async startHolders(): Promise<void> {
    const { world, cluster } = this.#app;
    for (const region of cluster.regions) {
      for (const [figure, ofFigure] of Object.entries(holders)) {
        for (const hold of ofFigure) this.#startHolder(region, figure, hold);
      }
    }

    await world.run(10_000);
    if (this.#holdings.some(({ state }) => state !== "held")) throw new Error("a holder has failed before the fault");
  }

  #startHolder(region: string, figure: string, hold: Holder): void {
    const holding: Holding = { figure, state: "wanted" };
    this.#holdings.push(holding);
    this.#start(region, async (synod) => {
      await sleep(7_000 * Math.random());
      await hold(synod, region, () => (holding.state = "lost"));
      holding.state = "held";
    });
  }

  startCallers(): void {
    const { regions } = this.#app.cluster;
    const lookUpAll = async (synod: Synod): Promise<void> => {
      const instances = await synod.service("api").instances();
      if (instances.length < regions.length * ports.length) throw new Error("the lookup misses a healthy instance");
    };

    for (const region of regions) {
      this.#startCaller(region, "proposal", async (synod, count) => synod.decide(`${region}-${count}`, "v"));
      this.#startCaller(region, "lookup", lookUpAll);
      this.#startCaller(region, "time", async (synod) => synod.now());
      this.#startCaller(region, "put", async (synod, count) => synod.put(region, String(count)));
      this.#startCaller(region, "get", async (synod) => synod.get(region));
    }
  }

  /** The program begins each call whether or not the last one has ended. */
  #startCaller(region: string, kind: string, call: (synod: Synod, count: number) => Promise<unknown>): void {
    const { world } = this.#app;
    const record = async (synod: Synod, count: number): Promise<void> => {
      const timed: LibraryCall = { kind, at: world.now, endedAt: null, hasSucceeded: false };
      this.#calls.push(timed);
      const [outcome] = await Promise.allSettled([call(synod, count)]);
      timed.hasSucceeded = outcome.status === "fulfilled";
      timed.endedAt = world.now;
    };

    this.#start(region, async (synod) => {
      await sleep(gapMs * Math.random());
      for (let count = 0; ; count += 1) {
        void record(synod, count);
        await sleep(gapMs * (0.5 + Math.random()));
      }
    });
  }

  #start(region: string, main: (synod: Synod) => Promise<void>): void {
    this.#started += 1;
    startProgram(this.#app, region, main, { seed: 100 * this.#seed + this.#started, token: this.#app.token.secret });
  }

  callsBetween(from: number, until: number): readonly LibraryCall[] {
    return this.#calls.filter(({ at }) => at >= from && at < until);
  }

  get losses(): Figures {
    const lost = this.#holdings.filter(({ state }) => state === "lost");
    const countOf = (figure: string): number => lost.filter((holding) => holding.figure === figure).length;
    return Object.fromEntries(Object.keys(holders).map((figure) => [figure, countOf(figure)]));
  }
}
