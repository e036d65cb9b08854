/**
 * Tests commit to thousands of small databases, and a disk costs them a tenth of their time. No test can cut the power,
 * so none needs a disk.
 */
import { mkdtempSync, readFileSync, rmSync, statfsSync } from "node:fs";
import { freemem } from "node:os";

/** Several times what the databases of all tests need at once. */
const roomBytes = 8 * 2 ** 30;

const diskNotice =
  "The tests keep their data on disk, because /dev/shm is missing, has less than 8 GiB free, or cannot run programs. " +
  "On a slow disk, the first write of a namespace can fail with 503.";

/** @returns null if there is no large file system in memory that can run programs. */
function directoryInMemory(): string | null {
  try {
    const { bavail, bsize } = statfsSync("/dev/shm");
    const runsPrograms = !/ \/dev\/shm .*noexec/.test(readFileSync("/proc/mounts", "utf8"));
    return runsPrograms && Math.min(bavail * bsize, freemem()) > roomBytes ? mkdtempSync("/dev/shm/synod-") : null;
  } catch {
    return null;
  }
}

/** Sets `TMPDIR` for this process and its children, unless the user has set it. Removes the directory at the exit. */
export function keepTemporaryFilesInMemory(): void {
  if (process.env["TMPDIR"] !== undefined) return;

  const directory = directoryInMemory();
  if (directory === null) return console.log(diskNotice);
  process.env["TMPDIR"] = directory;
  process.on("exit", () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
}
