/**
 * What the log has recorded about restores of backups: the last one, the one under way, and its first pages. The pages
 * are kept so that a replica that loads a peer's snapshot during a restore gets the same rows as its peers (SPEC L2).
 */
import { assert } from "../../support/assert.ts";
import { isCount, isTime } from "../../support/json/json-shape.ts";
import { LongTexts } from "../../support/storage/long-texts.ts";
import { textIn, type Sql } from "../../support/storage/sql.ts";
import { isName } from "../shared/stored-names.ts";
import { pagePieces } from "../engine/schema.ts";
import { restoreCommandCodec, type BeginRestore } from "./command.ts";

export interface FinishedRestore {
  readonly id: string;
  /** The time at which the backup replaced the store, and the first revision after that. */
  readonly time: number;
  readonly revision: number;
}

export interface RunningRestore {
  readonly begin: BeginRestore;
  /** The ms of log time from the backup to the beginning of the restore. */
  readonly elapsedMs: number;
  readonly pages: number;
}

export interface RestoreState {
  readonly last: FinishedRestore | null;
  readonly running: RunningRestore | null;
  /** True while the namespace awaits a restore. It then refuses reads, and all commands except those of a restore. */
  readonly isClosed: boolean;
}

const never: RestoreState = { last: null, running: null, isClosed: false };

export class Restores {
  readonly #sql: Sql;
  readonly #longPages: LongTexts;
  #state: RestoreState;

  constructor(sql: Sql, exists: boolean) {
    this.#sql = sql;
    this.#longPages = new LongTexts(sql, pagePieces);
    const [row] = exists ? sql.all("SELECT value FROM store_meta WHERE name = 'restore'") : [];
    const state = row === undefined ? never : readRestoreState(JSON.parse(textIn(row, "value")));
    assert(state !== null, "the state of restores must be readable");
    this.#state = state;
  }

  get state(): RestoreState {
    return this.#state;
  }

  /** True once a restore command was applied. Until then snapshots omit this state. */
  get isUsed(): boolean {
    return this.#state !== never;
  }

  /** Y3: true for the fencing token of a job's attempt that began before the last restore. */
  isOutdated(token: number): boolean {
    return token < (this.#state.last?.revision ?? 0);
  }

  change(changes: Partial<RestoreState>): void {
    this.#state = { ...this.#state, ...changes };
    const value = JSON.stringify(packRestoreState(this.#state));
    this.#sql.all("INSERT OR REPLACE INTO store_meta (name, value) VALUES ('restore', ?)", value);
  }

  keepPage(page: number, rows: string): void {
    const packed = this.#longPages.pack(page, rows);
    this.#sql.all("INSERT OR REPLACE INTO restore_pages (page, rows) VALUES (?, ?)", page, packed);
  }

  page(page: number): string {
    const [row] = this.#sql.all("SELECT rows FROM restore_pages WHERE page = ?", page);
    assert(row !== undefined, "Y12 the first pages are kept until their restore ends");
    return this.#longPages.unpack(page, row, "rows");
  }
}

export const packRestoreState = ({ last, running, isClosed }: RestoreState): readonly unknown[] => [
  last && [last.id, last.time, last.revision],
  running && [restoreCommandCodec.pack(running.begin), running.elapsedMs, running.pages],
  isClosed,
];

const partsOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);

export function readRestoreState(packed: unknown): RestoreState | null {
  const [packedLast, packedRunning, isClosed] = partsOf(packed);
  const [id, time, revision] = partsOf(packedLast);
  const last = isName(id) && isTime(time) && isCount(revision) ? { id, time, revision } : null;
  const [packedBegin, elapsedMs, pages] = partsOf(packedRunning);
  const begin = restoreCommandCodec.read(packedBegin);
  const running = begin?.type === "begin" && isCount(elapsedMs) && isCount(pages) ? { begin, elapsedMs, pages } : null;
  const isWellFormed = (last === null) === (packedLast === null) && (running === null) === (packedRunning === null);
  return isWellFormed && typeof isClosed === "boolean" ? { last, running, isClosed } : null;
}
