/** Writes backups of decisions, and lists what a restore sends from them. */
import { expect } from "vitest";
import { writeBackup } from "../../../src/backup/write.ts";
import type { Backup } from "../../../src/cli/backup/choose.ts";
import { offerDecisions } from "../../../src/cli/backup/offered-decisions.ts";
import { MemoryArchive } from "../workers/features/decisions/many.ts";

/** Each decision has the backup's `value`. */
export async function backupOf(
  value: string,
  history: string | null,
  ids: readonly string[],
  more: object = {},
): Promise<Backup> {
  const lines = ids.map((id) => ({ type: "decision", id, value, proposal: "p", ...more }));
  const page = { time: 1, slot: 1, revision: 1, logTime: 1, lines, cursor: null, ...(history !== null && { history }) };
  const archive = new MemoryArchive();
  const written = await writeBackup({ namespace: "n", replica: null, page: async () => page }, archive);
  return typeof written === "string" ? expect.fail(written) : { archive, ...written };
}

export async function offered(...backups: readonly Promise<Backup>[]): Promise<readonly string[]> {
  const sent: string[] = [];
  await offerDecisions(await Promise.all(backups), async (lines) => void sent.push(...lines));
  return sent.map((line) => JSON.parse(line) as { id: string; value: string }).map(({ id, value }) => `${id}=${value}`);
}
