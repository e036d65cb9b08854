/**
 * Copy-on-write for the tables without history: leases, sessions, command outcomes and rate limits. Before such a row
 * changes, each open snapshot keeps its earlier content (SPEC L7). So a snapshot needs memory only for the changes.
 */
import { textMemory } from "../../support/bytes.ts";

export type RowKind = "lease" | "session" | "outcome" | "rateLimit";

/** Must be called before a row is inserted, replaced or deleted. */
export type BeforeChange = (kind: RowKind, id: string) => void;

/** The memory of an entry besides its text, in bytes. */
const entryBytes = 64;

export class EarlierRows {
  readonly #changed = new Set<string>();
  readonly #rows: string[] = [];
  #bytes = 0;

  /** The encoded earlier rows, in the order of their first change. */
  get rows(): readonly string[] {
    return this.#rows;
  }

  get bytes(): number {
    return this.#bytes;
  }

  hasChanged(kind: RowKind, id: string): boolean {
    return this.#changed.has(`${kind} ${id}`);
  }

  /** @param encoded null if the row is not part of the snapshot. */
  keep(kind: RowKind, id: string, encoded: string | null): void {
    this.#changed.add(`${kind} ${id}`);
    if (encoded !== null) this.#rows.push(encoded);
    this.#bytes += entryBytes + id.length + textMemory(encoded ?? "");
  }
}
