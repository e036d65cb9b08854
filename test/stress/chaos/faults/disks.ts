/**
 * Gives each region a tmpfs that can become full. The fault shrinks it and fills the rest with a file, so every write
 * that needs a new page fails with ENOSPC. Needs the right to mount. Without it, `Disks.mount` returns the reason.
 */
import { spawnSync } from "node:child_process";
import { appendFileSync, rmSync, statfsSync } from "node:fs";
import { join } from "node:path";

/** Never reached: a tmpfs takes memory only for what it holds. */
const ampleSize = "2g";

/** The kernel refuses a size below the contents, and the region keeps writing after they are measured. */
const marginBytes = 32 * 1024 * 1024;

const fillerName = "filler";

export class Disks {
  readonly #mounted = new Map<string, string>();

  /** @returns the disks, or the reason why they cannot be mounted. */
  static mount(dataDir: string, regions: readonly string[]): Disks | string {
    const disks = new Disks();
    for (const region of regions) {
      const at = join(dataDir, region, "objects");
      const { status, stderr, error } = run("mount", "-t", "tmpfs", "-o", `size=${ampleSize}`, "synod-chaos", at);
      if (status !== 0) {
        disks.unmount();
        return (error?.message ?? stderr).trim();
      }
      disks.#mounted.set(region, at);
    }
    return disks;
  }

  fill(region: string): void {
    const at = this.#at(region);
    const { blocks, bfree, bsize } = statfsSync(at);
    const size = (blocks - bfree) * bsize + marginBytes;
    const { status, stderr } = run("mount", "-o", `remount,size=${size}`, at);
    if (status !== 0) throw new Error(`the disk of ${region} cannot be filled: ${stderr}`);
    try {
      for (;;) appendFileSync(join(at, fillerName), Buffer.alloc(marginBytes));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
    }
  }

  free(region: string): void {
    const at = this.#at(region);
    rmSync(join(at, fillerName), { force: true });
    const { status, stderr } = run("mount", "-o", `remount,size=${ampleSize}`, at);
    if (status !== 0) throw new Error(`the disk of ${region} cannot be freed: ${stderr}`);
  }

  unmount(): void {
    for (const at of this.#mounted.values()) run("umount", at);
    this.#mounted.clear();
  }

  #at(region: string): string {
    const at = this.#mounted.get(region);
    if (at === undefined) throw new Error(`${region} has no disk of its own`);
    return at;
  }
}

const run = (program: "mount" | "umount", ...args: readonly string[]) =>
  spawnSync(program, [...args], { encoding: "utf8" });
