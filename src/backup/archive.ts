/** Storage of backups: a directory, an R2 bucket, or that bucket through the API. Paths are `namespace/name/file`. */

export interface BackupPlace {
  readonly namespace: string;
  readonly name: string;
}

export interface Archive {
  /** The path that the operator has given. Absent for a bucket. */
  readonly directory?: string;
  namespaces(): Promise<readonly string[]>;
  /** The names of a namespace's backups, oldest first, unfinished ones included. */
  names(namespace: string): Promise<readonly string[]>;
  /** @returns null if the file does not exist. */
  read(place: BackupPlace, file: string): Promise<Uint8Array<ArrayBuffer> | null>;
}

export interface WritableArchive extends Archive {
  /** Writes atomically: readers never see a partial file. The file is durable when the promise resolves. */
  write(place: BackupPlace, file: string, bytes: Uint8Array<ArrayBuffer>): Promise<void>;
  /** Deletes a backup. The manifest goes first, so that a partly deleted backup never counts as complete. */
  remove(place: BackupPlace): Promise<void>;
}

export const manifestFile = "manifest.json";

/** The file name of a part, one compressed file of a backup's lines. @param index from 0. */
export const partFile = (index: number): string => `${String(index + 1).padStart(5, "0")}.jsonl.gz`;

export const isBackupFile = (file: string): boolean => file === manifestFile || /^\d{5,}\.jsonl\.gz$/.test(file);

/** The name of a backup. Names sort by time. They have no colon, which Windows does not allow. */
export const backupName = (time: number, revision: number): string =>
  `${new Date(time).toISOString().replaceAll(/[-:]/g, "")}-${revision}`;

/** @returns the time in a name that `backupName` made, in ms, or null for any other name. */
export function timeOfBackup(name: string): number | null {
  const iso = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z-\d{1,16}$/;
  const time = iso.test(name) ? Date.parse(name.replace(iso, "$1-$2-$3T$4:$5:$6Z")) : Number.NaN;
  return Number.isNaN(time) ? null : time;
}

/** @returns the revision in a name that `backupName` made, with any suffix. NaN for any other name. */
export const revisionOfBackup = (name: string): number => Number(/^\d{8}T[\d.]{10}Z-(\d+)/.exec(name)?.[1]);

/** The backup cannot be restored. The message names the file and the cause. */
export class DamagedBackup extends Error {}
