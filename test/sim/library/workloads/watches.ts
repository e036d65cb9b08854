/** Programs that watch the keys of two writers, and compare every change with the log. They check G5. */
import { SynodError, type WatchOptions, type WatchState } from "../../../../src/client/index.ts";
import { violated } from "../../violated.ts";
import { gaveUp } from "../client-process.ts";
import type { Program, Stage, Workload } from "../stage.ts";
import type { TrueChange, Truth } from "../truth.ts";
import { keyPrefix, put, recordKeyEffects, replace, startWriters, transact } from "./keys.ts";

const prefix = `k${keyPrefix}`;

const lineOf = ({ key, mark, revision }: Pick<TrueChange, "key" | "mark" | "revision">): string =>
  `${key}=${mark}@${revision}`;

/** The changes that a program has received since it began, or since a reset. */
class Received {
  readonly lines: string[] = [];
  readonly #truth: Truth;
  readonly #from: number;
  readonly #isListed: boolean;

  /** @param isListed the changes begin with a listing at `from` or later. Otherwise they begin just after `from`. */
  constructor(truth: Truth, from: number, isListed: boolean) {
    this.#truth = truth;
    this.#from = from;
    this.#isListed = isListed;
  }

  /** @returns how many changes are still to come. @throws {Error} if one is missing, repeated or invented. */
  check(name: string): number {
    const later = this.#truth.changes.filter(({ key, revision }) => key.startsWith(prefix) && revision > this.#from);
    const starts = this.#isListed ? new Set([this.#from, ...later.map(({ revision }) => revision)]) : [this.#from];
    let best = { matching: -1, expected: [] as readonly string[] };
    for (const start of starts) {
      const listing = this.#isListed ? this.#truth.keys(prefix, start) : [];
      const expected = [...listing, ...later.filter(({ revision }) => revision > start)].map(lineOf);
      const differs = this.lines.findIndex((line, at) => line !== expected[at]);
      if (differs === -1 && expected.length === this.lines.length) return 0;
      const matching = differs === -1 ? Infinity : differs;
      if (matching > best.matching) best = { matching, expected };
    }
    const { matching, expected } = best;
    if (matching === Infinity) return expected.length - this.lines.length;
    return violated("G5", `${name} received ${this.lines[matching]} instead of ${expected[matching] ?? "nothing"}`);
  }
}

interface Watchers {
  readonly received: Map<Program, Received>;
  /** The programs whose watch says that it has caught up. */
  readonly caughtUp: Set<Program>;
}

export function watches(stage: Stage): Workload {
  recordKeyEffects(stage);
  const writing = startWriters(stage, [put, replace, transact]);
  const watchers: Watchers = { received: new Map(), caughtUp: new Set() };
  for (const name of ["watcher0", "watcher1"]) {
    stage.start(name, async (program) => {
      for (;;) await follow(stage, program, watchers);
    });
  }
  return {
    awaited: () => {
      if (writing()) return ["liveness", "a call has not ended"];
      for (const [program, received] of watchers.received) {
        const { name, isAlive } = program.process;
        const isBehind = received.check(name) > 0 || !watchers.caughtUp.has(program);
        if (isBehind && isAlive) return ["G5", `${name} has not caught up`];
      }
      return null;
    },
  };
}

/** Watches until the history is gone. A fast reader also ends its watch now and then, and continues at its place. */
async function follow({ truth, world }: Stage, program: Program, watchers: Watchers): Promise<void> {
  const { rng, synod, process } = program;
  const [initial, relist, isSlow] = [rng.chance(0.5), rng.chance(0.7), rng.chance(0.3)];
  const begin = (isListed: boolean, from: number): Received => {
    watchers.received.get(program)?.check(process.name);
    const next = new Received(truth, from, isListed);
    watchers.received.set(program, next);
    return next;
  };
  let received = begin(initial, truth.revision);
  let seen = truth.revision;
  let start: WatchOptions | null = initial ? { initial } : { after: seen };
  while (start !== null) {
    const signal = isSlow ? undefined : process.abortAfter(rng.between(5_000, 60_000));
    const onProgress = (place: string): void => void (start = { place });
    const onState = ({ caughtUp }: WatchState): void => {
      if (caughtUp) watchers.caughtUp.add(program);
      else watchers.caughtUp.delete(program);
    };
    const options = { ...start, relist, signal, onProgress, onState };
    const ended = await program.attempt("watch", async () => {
      for await (const change of synod.watch({ prefix: keyPrefix }, options)) {
        world.count(`watch-${change.type}`, process.name);
        start = change.place === null ? null : { place: change.place };
        if (change.type === "reset") received = begin(true, seen);
        else {
          const { key, revision } = change;
          seen = Math.max(seen, revision);
          received.lines.push(
            lineOf({ key: `k${key}`, mark: change.type === "put" ? change.entry.text() : null, revision }),
          );
        }
        if (isSlow) await program.sleep(0, 400);
      }
    });
    if (!relist && SynodError.is(ended, "revision-compacted")) return world.count("watch-compacted");
    if (ended !== gaveUp) violated("G5", `the watch of ${process.name} ended: ${ended?.message ?? "without an error"}`);
    // The listing has not come yet.
    if (start?.initial === true) return;
    world.count("watch-continued");
  }
}
