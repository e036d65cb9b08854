/**
 * Starts a local Synod with counters (`worker/entry.ts`), all regions in one process. Used by `npm run cost`, `npm run
 * bench -- growth` and their tests.
 */
import { join } from "node:path";
import { startSingle, type Single } from "../../../src/launcher/single.ts";
import { pause } from "../processes/gateway.ts";
import { difference, requestsIn, rowsWrittenIn, wrote, type Counts, type Reading, type ObjectState } from "./counts.ts";

/** Longer than the pauses between gossip messages (`limits.log.gossipMs` and its first retries). */
const defaultQuietMs = 1_200;
const timeLimitMs = 60_000;

export class Counted {
  readonly single: Single;
  readonly #quietMs: number;

  constructor(single: Single, quietMs: number) {
    this.single = single;
    this.#quietMs = quietMs;
  }

  get url(): string {
    return this.single.url;
  }

  async reading(): Promise<Reading> {
    return this.#json("/counted");
  }

  /** Waits until nothing has been called and nothing written for a while. @returns the counts, with the awake time. */
  async quiet(): Promise<Counts> {
    const end = performance.now() + timeLimitMs;
    let last = await this.reading();
    for (let since = performance.now(); performance.now() - since < this.#quietMs;) {
      if (performance.now() > end) throw new Error("the objects do not come to rest");
      await pause(50);
      const next = await this.reading();
      const moved = difference(next.counts, last.counts);
      if (requestsIn(moved) + rowsWrittenIn(moved) > 0) since = performance.now();
      last = next;
    }
    return { ...last.counts, awake: Object.values(last.awakeMs).reduce((sum, ms) => sum + ms, 0) };
  }

  /**
   * Counts the cost of `work`, including the background work that it causes.
   * @param namespace its write-behind rows are flushed and counted, too.
   */
  async count(work: () => Promise<unknown>, namespace: string | null = null): Promise<Counts> {
    if (namespace !== null) {
      // A follower may learn the last write late. Its rows would miss the flush, and count as a cost of `work`.
      await this.quiet();
      await this.#writeAll(namespace);
    }
    const before = await this.quiet();
    await work();
    const after = await this.quiet();
    const counts = difference(after, before);
    if (namespace === null) return counts;
    await this.#writeAll(namespace);
    const behind = wrote("replica", "entries", "INSERT");
    const waited = difference(await this.quiet(), after)[behind] ?? 0;
    return { ...counts, [behind]: (counts[behind] ?? 0) + waited };
  }

  /** Flushes the write-behind rows by requesting a digest, which reads the whole table. */
  async #writeAll(namespace: string): Promise<void> {
    await this.#json(`/ns/${namespace}/status?digest=true`);
  }

  async weigh(namespace: string): Promise<readonly ObjectState[]> {
    return this.#json(`/counted/weigh?namespace=${namespace}`);
  }

  /** For each replica of the namespace `default`, the rows that it will delete some day, by table. */
  async expiring(): Promise<readonly Counts[]> {
    await this.#writeAll("default");
    return this.#json("/counted/expiring");
  }

  /** Advances the clock of all objects. */
  async forward(ms: number): Promise<void> {
    await this.#json(`/counted/forward?ms=${ms}`);
  }

  async #json<Result>(path: string): Promise<Result> {
    return (await fetch(this.url + path)).json() as Promise<Result>;
  }
}

export async function startCounted(dataDir: string, quietMs: number = defaultQuietMs): Promise<Counted> {
  const entry = join(import.meta.dirname, "worker", "entry.ts");
  return new Counted(
    await startSingle({ dataDir, port: 0, entry, checkPrivate: true, environment: { SYNOD_HIBERNATE: "true" } }),
    quietMs,
  );
}
