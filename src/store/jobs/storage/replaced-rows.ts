/**
 * The rows of runs and schedules that the latest commands have replaced. A gateway reads a run, and then its parts and
 * results at the same revision (SPEC J90). The rows are in memory only, so no command may read them (SPEC L3).
 */
import type { ByteString, Revision } from "../../../support/brand.ts";
import { limits } from "../../../support/limits.ts";
import { covers, type KeyRange } from "../../shared/transaction.ts";

interface Version {
  readonly mod: Revision;
  readonly value: string;
}

interface Change {
  readonly key: ByteString;
  readonly at: Revision;
  readonly before: Version | null;
}

/** What a change counts besides its texts. */
const changeCharacters = 64;

export class ReplacedRows {
  /** In the order of revisions. When `#newer` is full it replaces `#older`. */
  #older: readonly Change[] = [];
  #newer: Change[] = [];
  #characters = 0;
  #oldestRevision: Revision;

  constructor(current: Revision) {
    this.#oldestRevision = current;
  }

  /** The rows of earlier revisions are unknown. */
  get oldestRevision(): Revision {
    return this.#oldestRevision;
  }

  /** @param before null if the change at this revision creates the row. */
  add(key: ByteString, at: Revision, before: Version | null): void {
    if (this.#characters > limits.jobs.replacedRowCharacters) {
      this.#oldestRevision = this.#older.at(-1)?.at ?? this.#oldestRevision;
      this.#older = this.#newer;
      this.#newer = [];
      this.#characters = 0;
    }
    this.#newer.push({ key, at, before });
    this.#characters += changeCharacters + key.length + (before?.value.length ?? 0);
  }

  /** The rows of a range that have changed since a revision, as they were then. Null: the row did not exist. */
  at(range: KeyRange, past: Revision): ReadonlyMap<ByteString, Version | null> {
    const rows = new Map<ByteString, Version | null>();
    for (const changes of [this.#older, this.#newer]) {
      for (const { key, before } of changes.slice(changes.findLastIndex(({ at }) => at <= past) + 1))
        if (covers(range, key) && !rows.has(key)) rows.set(key, before);
    }
    return rows;
  }
}
