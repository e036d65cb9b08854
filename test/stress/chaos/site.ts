/**
 * Starts the region processes of a chaos run and monitors their output. Each gets its own disk if mounting is allowed.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startCluster, type Cluster } from "../../../src/launcher/cluster.ts";
import type { LauncherSettings } from "../../../src/launcher/settings.ts";
import { Disks } from "./faults/disks.ts";

export interface Site {
  readonly cluster: Cluster;
  /** The disks, or the reason why they could not be mounted. */
  readonly disks: Disks | string;
  readonly received: RegionOutput;
  readonly close: () => Promise<void>;
}

/** The relevant output of the regions. */
export interface RegionOutput {
  /** Lines that say that a write failed because the disk was full. */
  diskFull: number;
  /** Stops that no full disk explains: an invariant broke. */
  readonly stops: string[];
}

/** @param mounts false keeps the data on the machine's disk, for runs that write more than a mounted one holds. */
export async function openSite(mounts = true, settings: LauncherSettings = {}): Promise<Site> {
  const dataDir = mkdtempSync(join(tmpdir(), "synod-chaos-"));
  const received: RegionOutput = { diskFull: 0, stops: [] };
  const listen = (line: string): void => {
    if (line.includes("SQLITE_FULL")) received.diskFull += 1;
    else if (/replica stops|unexpected error in the gateway/.test(line)) received.stops.push(line.slice(0, 500));
  };
  let disks: Disks | string = "not tried";
  const clear = (): void => {
    if (disks instanceof Disks) disks.unmount();
    rmSync(dataDir, { recursive: true, force: true });
  };
  try {
    // The first start creates the directories that become mount points.
    const first = await startCluster({ dataDir });
    const regions = first.regions.map(({ region }) => region);
    await first.stop();
    if (mounts) disks = Disks.mount(dataDir, regions);
    const cluster = await startCluster({ ...settings, dataDir, log: listen });
    const close = async (): Promise<void> => {
      await cluster.stop();
      clear();
    };
    return { cluster, disks, received, close };
  } catch (error) {
    clear();
    throw error;
  }
}
