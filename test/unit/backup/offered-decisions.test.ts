/** Which decisions a restore sends from several backups. */
import { expect, it } from "vitest";
import { writeBackup } from "../../../src/backup/write.ts";
import type { Backup } from "../../../src/cli/backup/choose.ts";
import { offerDecisions } from "../../../src/cli/backup/offered-decisions.ts";
import { idAt, MemoryArchive } from "../workers/features/decisions/many.ts";

/** Each decision has the backup's `value`. */
async function backupOf(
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

async function offered(...backups: readonly Promise<Backup>[]): Promise<readonly string[]> {
  const sent: string[] = [];
  await offerDecisions(await Promise.all(backups), async (lines) => void sent.push(...lines));
  return sent.map((line) => JSON.parse(line) as { id: string; value: string }).map(({ id, value }) => `${id}=${value}`);
}

it("[Y13] offers each vote and the first chosen value, of the latest history that has the decision", async () => {
  const vote = { ballot: [1, "p", "p"] };
  const sent = await offered(
    backupOf("vote", "new", ["b", "z"], vote),
    backupOf("first", "new", ["a", "b"]),
    backupOf("vote", "new", ["a"], vote),
    backupOf("other", "old", ["a", "c", "z"]),
    backupOf("unknown", null, ["b", "c", "z"]),
  );
  expect(sent).toEqual(["b=vote", "z=vote", "a=first", "b=first", "a=vote", "c=other", "z=unknown"]);
});

it("[Y13] offers a decision once, across many pages and in the order of UTF-8", { tags: "long" }, async () => {
  const ids = ["\u2028", "\uffee", "\u{1f600}"].flatMap((start) =>
    Array.from({ length: 4_000 }, (_, at) => start + idAt(at)),
  );
  const even = ids.filter((_, at) => at % 2 === 0);
  const odd = ids.filter((_, at) => at % 2 === 1);
  const sent = await offered(backupOf("1", "h", even), backupOf("2", "h", ids), backupOf("3", "h", ids.slice(8_000)));
  expect(sent).toEqual([...even.map((id) => `${id}=1`), ...odd.map((id) => `${id}=2`)]);
});
