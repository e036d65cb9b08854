/** Counts the decisions in a backup. */
import { finishedManifest } from "../../../src/backup/read.ts";
import type { MemoryArchive } from "../workers/features/decisions/many.ts";

export async function savedDecisions(archive: MemoryArchive): Promise<number | undefined> {
  const name = (await archive.names()).at(-1) ?? "";
  return (await finishedManifest(archive, { namespace: "n", name })).counts["decision"];
}
