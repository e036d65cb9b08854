/** A new simulated cluster with one region, and the programs that use it. */
import { createHash } from "node:crypto";
import { Synod } from "../../../src/client/index.ts";
import { digestAtOnce, drawUuids } from "../../support/gateway/http.ts";
import { RandomStream } from "../../support/random-stream.ts";
import { Cluster } from "../cluster.ts";
import { replace, useVirtualGlobals } from "../library/globals.ts";
import { faultFree } from "../swarm.ts";
import { World } from "../world.ts";
import { Line } from "./line.ts";
import { useVirtualIntervals, WatchedProcess } from "./watched-process.ts";

export const url = "http://127.0.0.1";
const region = "wnam";
/** The library sees only the gateway, so further regions would only make the table slower. */
const oneRegion = {
  ...faultFree,
  regions: [region],
  networkConditions: { loss: 0, duplication: 0, delayMs: 0, jitterMs: 0 },
};
const noWatchers = { onAcceptorStep: () => undefined, onReplicaStep: () => undefined };
/** No set-up and no cell takes this long. */
const longestMs = 300_000;

export interface Program {
  readonly process: WatchedProcess;
  readonly line: Line;
}

const streamOf = (seed: string): RandomStream =>
  new RandomStream(createHash("sha256").update(seed).digest().readUInt32BE());

export class Stage {
  readonly world = new World(1);
  readonly #cluster = new Cluster(this.world, oneRegion, {}, noWatchers);

  /** @param name determines the ids that the program draws. @param pauseSeed determines its random pauses. */
  start(name: string, pauseSeed = name): Program {
    const process = new WatchedProcess(this.world, name, streamOf(pauseSeed), streamOf(`ids of ${name}`));
    return { process, line: new Line(this.world, this.#cluster.gateway(region), process) };
  }

  /** Runs `main` with the current library on a healthy line, in a process that dies afterwards. */
  async runElsewhere<Result>(name: string, main: (synod: Synod) => Promise<Result>): Promise<Result> {
    const { process, line } = this.start(name);
    const result = await process.enter(async () => main(new Synod(url, { fetch: line.fetch })));
    process.die();
    return result;
  }

  /** Resolves after `ms` of virtual time. Unlike a timer of a program, it keeps no process busy. */
  async sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.world.after(ms, () => {
        this.world.stir();
        resolve();
      });
    });
  }

  /** Lets virtual time pass until `main` has ended. @throws its error, or a rejection that nobody has handled. */
  async play<Result>(main: () => Promise<Result>): Promise<Result> {
    const { world } = this;
    const restorers = [
      useVirtualGlobals((error) => world.fail(error)),
      useVirtualIntervals(),
      // The gateway's time routes read this clock too.
      replace(Date, "now", () => world.now),
      digestAtOnce(),
      drawUuids(1),
    ];
    const state = { hasEnded: false };

    try {
      const result = this.sleep(0).then(main);
      result.then(
        () => (state.hasEnded = true),
        (error: unknown) => world.fail(error),
      );
      while (!state.hasEnded) {
        if (world.now - world.began > longestMs) throw new Error("a program's set-up does not end");
        await world.run(1_000);
      }
      return await result;
    } finally {
      for (const restore of restorers.toReversed()) restore();
    }
  }
}
