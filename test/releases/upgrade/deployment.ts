/** Three regions, each a process of the runtime with its own data and its own version. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startCluster, type Cluster } from "../../../src/launcher/cluster.ts";
import type { Builds, Version } from "./builds.ts";

export const regions = ["wnam", "enam", "weur"] as const;
export type Region = (typeof regions)[number];

export class Deployment {
  /** What the processes printed. Each line begins with the region. */
  readonly log: string[] = [];
  /** The lines in which a replica of the current version reports a broken invariant. */
  readonly stops: string[] = [];
  readonly #builds: Builds;
  readonly #cluster: Cluster;
  readonly #directory: string;
  /** The regions that run. */
  readonly #versions = new Map<Region, Version>();
  #aheadMs = 0;

  static async start(builds: Builds, version: Version): Promise<Deployment> {
    const directory = mkdtempSync(join(tmpdir(), "synod-upgrade-"));
    let deployment: Deployment | undefined;
    try {
      const entry = join(directory, "first.js");
      writeFileSync(entry, builds(version, null));
      const options = { regions, entry, dataDir: join(directory, "data"), links: false };
      const cluster = await startCluster({ ...options, log: (line) => deployment && deployment.#printed(line) });
      deployment = new Deployment(builds, cluster, directory, version);
      return deployment;
    } catch (error) {
      rmSync(directory, { recursive: true, force: true });
      throw error;
    }
  }

  private constructor(builds: Builds, cluster: Cluster, directory: string, version: Version) {
    this.#builds = builds;
    this.#cluster = cluster;
    this.#directory = directory;
    for (const region of regions) this.#versions.set(region, version);
  }

  #printed(line: string): void {
    this.log.push(line);
    const isCurrent = regions.some((region) => line.startsWith(region) && this.versionIn(region) === "current");
    if (isCurrent && line.includes('"replica stops"')) this.stops.push(line);
  }

  get running(): readonly Region[] {
    return regions.filter((region) => this.#versions.has(region));
  }

  versionIn(region: Region): Version | undefined {
    return this.#versions.get(region);
  }

  urlOf(region: Region): string {
    return this.#cluster.regions.find((one) => one.region === region)?.url ?? "";
  }

  /** Kills the region's process, and starts this version on its data. Calls must not overlap. */
  async run(region: Region, version: Version, stopAfter: string | null = null): Promise<void> {
    await this.kill(region);
    const aheadMs = this.#aheadMs;
    const settings = aheadMs === 0 && stopAfter === null ? null : { aheadMs, stopAfter };
    // A process reads this file at its start only.
    writeFileSync(join(this.#directory, "data/gateway.js"), this.#builds(version, settings));
    await this.#cluster.restart(region);
    this.#versions.set(region, version);
  }

  async kill(region: Region): Promise<void> {
    this.#versions.delete(region);
    await this.#cluster.kill(region);
  }

  /** Kills the region's process at once, also while `run` waits for it. */
  interrupt(region: Region): void {
    for (const one of this.#cluster.regions) if (one.region === region) process.kill(one.pid, "SIGKILL");
  }

  /** Restarts the running regions with their clocks ahead. */
  async skip(ms: number): Promise<void> {
    const running = [...this.#versions];
    for (const [region] of running) await this.kill(region);
    this.#aheadMs += ms;
    for (const [region, version] of running) await this.run(region, version);
  }

  async stop(): Promise<void> {
    await this.#cluster.stop();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
