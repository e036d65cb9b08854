/**
 * Chooses the decisions (write-once values) that a restore sends from several backups (SPEC Y6, Y13). Memory grows
 * neither with the decisions nor with the backups. A backup has its decisions in the order of their ids, so each is
 * merged with a temporary file of the ids that the backups before it had. A single backup needs no file.
 */
import { createReadStream } from "node:fs";
import { appendFile, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pagesOf } from "../../backup/read.ts";
import { compareText } from "../../support/storage/sql.ts";
import { limits } from "../../support/limits.ts";
import type { Backup } from "./choose.ts";

/** What the backups so far had of one decision. */
interface Seen {
  readonly id: string;
  /** The first history that had the decision. */
  readonly owner: string | undefined;
  readonly hasChosenValue: boolean;
}

/** The backup's lines of decisions, in pages that fit one request. @throws {DamagedBackup} */
export async function* decisionPages({ archive, place, manifest }: Backup): AsyncGenerator<readonly string[], void> {
  for await (const { type, lines } of pagesOf(archive, place, manifest)) if (type === "decision") yield lines;
}

/** @param backups the latest first. @param send gets the lines of one request. @throws {DamagedBackup} */
export async function offerDecisions(
  backups: readonly Backup[],
  send: (lines: readonly string[], from: Backup) => Promise<void>,
): Promise<void> {
  const sources = backups.filter(({ manifest }) => manifest.parts.length > 0);
  if (sources.length <= 1) {
    for (const only of sources) for await (const lines of decisionPages(only)) await send(lines, only);
    return;
  }
  const directory = await mkdtemp(join(tmpdir(), "synod-restore-"));
  const fileBefore = (at: number): string => join(directory, String(at));
  try {
    await writeFile(fileBefore(0), "");
    for (const [at, backup] of sources.entries()) {
      for await (const lines of newPages(backup, fileBefore(at), fileBefore(at + 1))) await send(lines, backup);
      await rm(fileBefore(at));
    }
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** The backup's lines that the file `before` does not rule out. Writes the ids of both to the file `after`. */
async function* newPages(backup: Backup, before: string, after: string): AsyncGenerator<readonly string[], void> {
  const earlier = readSeen(before);
  const merged = new SeenWriter(after);
  try {
    let head = await earlier.next();
    for await (const lines of decisionPages(backup)) {
      const offered: string[] = [];
      for (const line of lines) {
        const { id, ballot } = JSON.parse(line) as { readonly id: string; readonly ballot?: unknown };
        let seen: Seen = { id, owner: undefined, hasChosenValue: false };
        for (; head.done !== true && compareText(head.value.id, id) <= 0; head = await earlier.next()) {
          if (head.value.id === id) seen = head.value;
          else await merged.add(head.value);
        }
        const { history } = backup.manifest;
        const owner = seen.owner ?? history;
        // Y6: two histories can have different values. The latest one counts, even if it has only a vote.
        const counts = history === undefined || history === owner;
        // A line with a `ballot` is a surviving region's vote. Each is sent, because the server ranks them (M18).
        const isVote = ballot !== undefined;
        if (counts && (isVote || !seen.hasChosenValue)) offered.push(line);
        await merged.add({ id, owner, hasChosenValue: seen.hasChosenValue || (counts && !isVote) });
      }
      if (offered.length > 0) yield offered;
    }
    for (; head.done !== true; head = await earlier.next()) await merged.add(head.value);
    await merged.flush();
  } finally {
    await earlier.return();
  }
}

async function* readSeen(file: string): AsyncGenerator<Seen, void> {
  let rest = "";
  for await (const chunk of createReadStream(file, "utf8") as AsyncIterable<string>) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) yield JSON.parse(line) as Seen;
  }
}

class SeenWriter {
  readonly #file: string;
  #text = "";

  constructor(file: string) {
    this.#file = file;
  }

  async add(seen: Seen): Promise<void> {
    this.#text += `${JSON.stringify(seen)}\n`;
    if (this.#text.length >= limits.backup.backupPageBytes) await this.flush();
  }

  async flush(): Promise<void> {
    await appendFile(this.#file, this.#text);
    this.#text = "";
  }
}
