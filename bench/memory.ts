/**
 * `npm run bench -- memory`: what a store with very many keys takes of the memory that it shares with all objects of an
 * isolate (128 MB on the platform). Nothing may grow with the number of keys beyond one page of what is read.
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import type { Measured } from "./memory-child.ts";
import { runBenchmark, whole, type Table } from "./run.ts";

/** The heap limit is below the platform's 128 MB, so the child crashes if its memory grows with the keys. */
const heapMb = 96;

function measure(keys: number): readonly Measured[] {
  const directory = mkdtempSync(join(tmpdir(), "synod-memory-"));
  try {
    const flags = ["--expose-gc", `--max-old-space-size=${heapMb}`, "--max-semi-space-size=1"];
    const child = spawnSync(
      process.execPath,
      [...flags, resolve(import.meta.dirname, "memory-child.ts"), String(keys), directory],
      { encoding: "utf8", maxBuffer: 1024 * 1024, stdio: ["ignore", "pipe", "inherit"] },
    );
    if (child.status !== 0) throw new Error(`${keys} keys: the child ended with ${child.status ?? child.signal}`);
    return JSON.parse(child.stdout) as readonly Measured[];
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function tableOf(keys: number): Table {
  const mib = (bytes: number): string => (bytes / 2 ** 20).toFixed(1);
  const rows = measure(keys).map((one) => [
    one.name,
    ...[one.peakBytes, one.keptBytes, one.rssBytes].map(mib),
    whole(one.ms),
  ]);
  return [[`${whole(keys)} keys`, "Peak, MiB", "Kept, MiB", "RSS, MiB", "ms"], ...rows];
}

await runBenchmark({
  name: "memory",
  method: `A store on a file, in a process with a heap of ${heapMb} MiB. Keys have 12 bytes and values 16. One key in five has a lease.
Peak: the heap and the buffers of rows, seen at every statement, above what was in use before. Some of it is garbage.
Kept: what is still in use afterwards. RSS: the growth of the whole process, with SQLite's cache of 2 MB.`,
  flags: { keys: "the size of the larger store (1000000)" },
  measure: async ({ isQuick, integer }) => ({
    tables: { small: tableOf(10_000), large: tableOf(integer("keys", isQuick ? 20_000 : 1_000_000)) },
  }),
});
