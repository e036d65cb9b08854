/** Writes one backup from the pages that a replica returns. Only one part (compressed file) is in memory at a time. */
import { textMemory } from "../support/bytes.ts";
import { limits } from "../support/limits.ts";
import { version } from "../support/version.ts";
import { backupName, manifestFile, partFile, type BackupPlace, type WritableArchive } from "./archive.ts";
import { gzip, sha256 } from "./bytes.ts";
import { encodeManifest, formatOf, type Manifest } from "./manifest.ts";
import { verifyChecksums } from "./read.ts";
import { unwrapped } from "./wrapping.ts";

export interface FetchedPage {
  /** When the backup began, in ms since 1970. This field and the next three are equal in all pages of a backup. */
  readonly time: number;
  readonly slot: number;
  readonly revision: number;
  readonly logTime: number;
  /** Only in the first page. See `Manifest`. */
  readonly history?: string;
  /** True if this page of one region's votes has left out a damaged one. */
  readonly lacksVotes?: boolean;
  readonly lines: readonly { readonly type: string; readonly space?: string }[];
  readonly cursor: string | null;
}

export interface BackupSource {
  readonly namespace: string;
  readonly replica: string | null;
  /** True to write a backup even if the replica has no data. */
  readonly keepsEmpty?: boolean;
  /** @returns "gone" if the replica no longer has the snapshot from which the earlier pages came. */
  page(cursor: string | null): Promise<FetchedPage | "gone">;
  onProgress?(lines: number): void;
  /** Gets the bytes that the current part takes in memory. @returns false if the part must end, as memory is short. */
  mayHold?(bytes: number): boolean;
}

export interface WrittenBackup {
  readonly place: BackupPlace;
  readonly manifest: Manifest;
}

/**
 * Writes a backup, and verifies its checksums. A restore takes the newest backup, so no files are left if the backup
 * fails, or if the namespace is empty because it was never written or has lost its data.
 * @returns "gone" if, in every attempt, the replica dropped its snapshot before the last page.
 * @throws {DamagedBackup} if the files differ from what was written.
 */
export async function writeBackup(
  source: BackupSource,
  archive: WritableArchive,
  partCharacters: number = limits.backup.backupPartCharacters,
): Promise<WrittenBackup | "gone" | "empty"> {
  for (let attempt = 0; attempt < limits.backup.backupAttempts; attempt += 1) {
    const first = await source.page(null);
    if (first === "gone") continue;
    const place = { namespace: source.namespace, name: backupName(first.time, first.revision) };
    let isGood = false;
    try {
      const manifest = await writeFiles(source, first, new Parts(source, archive, place, partCharacters));
      if (manifest === "gone") continue;
      if (manifest === "empty") return manifest;
      await verifyChecksums(archive, place);
      isGood = true;
      return { place, manifest };
    } finally {
      // A failure of the cleanup must not hide the original error.
      if (!isGood) await archive.remove(place).catch(() => undefined);
    }
  }
  return "gone";
}

async function writeFiles(
  source: BackupSource,
  first: FetchedPage,
  parts: Parts,
): Promise<Manifest | "gone" | "empty"> {
  const counts: Record<string, number> = {};
  let [lines, format] = [0, 1];
  for (let page: FetchedPage | "gone" | null = first; page !== null;) {
    if (page === "gone") return page;
    for (const line of page.lines) {
      const { type, space = type } = unwrapped(line);
      counts[space] = (counts[space] ?? 0) + 1;
      format = Math.max(format, formatOf(line));
    }
    lines += page.lines.length;
    source.onProgress?.(lines);
    // The replica reads the next page while this one is compressed.
    const next: Promise<FetchedPage | "gone"> | null = page.cursor === null ? null : source.page(page.cursor);
    const added = parts.add(page.lines.map((line) => `${JSON.stringify(line)}\n`));
    // Waits for both, even if one fails. The files are removed after a failure, so no write may still be running.
    await Promise.allSettled([next, added]);
    [page] = await Promise.all([next, added]);
  }
  const { time, slot, revision, logTime, history } = first;
  if (slot === 0 && lines === 0 && source.keepsEmpty !== true) return "empty";
  const { namespace, replica } = source;
  return parts.finish({
    format,
    version,
    ...(history !== undefined && { history }),
    namespace,
    time,
    slot,
    revision,
    logTime,
    replica,
    counts,
  });
}

class Parts {
  readonly #source: BackupSource;
  readonly #archive: WritableArchive;
  readonly #place: BackupPlace;
  readonly #mostCharacters: number;
  readonly #written: Manifest["parts"] = [];
  #texts: string[] = [];
  #lines = 0;
  #characters = 0;
  #textBytes = 0;

  constructor(source: BackupSource, archive: WritableArchive, place: BackupPlace, mostCharacters: number) {
    this.#source = source;
    this.#archive = archive;
    this.#place = place;
    this.#mostCharacters = mostCharacters;
  }

  async add(lines: readonly string[]): Promise<void> {
    const text = lines.join("");
    this.#texts.push(text);
    this.#lines += lines.length;
    this.#characters += text.length;
    this.#textBytes += textMemory(text);
    // While the part is compressed, the joined text is a second copy.
    const hasRoom = this.#source.mayHold?.(this.#textBytes * limits.memory.lastingCopies) ?? true;
    if (this.#characters >= this.#mostCharacters || !hasRoom) await this.#write();
  }

  async finish(fields: Omit<Manifest, "parts">): Promise<Manifest> {
    // The backup of a store whose keys were all deleted has a part too, so that `zcat *.gz` works.
    if (this.#lines > 0 || this.#written.length === 0) await this.#write();
    const manifest = { ...fields, parts: this.#written };
    await this.#archive.write(this.#place, manifestFile, await encodeManifest(manifest));
    return manifest;
  }

  async #write(): Promise<void> {
    const [bytes, file] = [await gzip(this.#texts.join("")), partFile(this.#written.length)];
    await this.#archive.write(this.#place, file, bytes);
    this.#written.push({ file, lines: this.#lines, bytes: bytes.length, sha256: await sha256(bytes) });
    [this.#texts, this.#lines, this.#characters, this.#textBytes] = [[], 0, 0, 0];
    this.#source.mayHold?.(0);
  }
}
