/** Reads leases, sessions, outcomes and rate limits as they were when a snapshot was opened (SPEC L7). */
import { leaseId, requestId, type LogTime, type Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { EarlierRows, type BeforeChange, type RowKind } from "../tables/earlier-rows.ts";
import type { Lease } from "../engine/leases/lease.ts";
import type { DurableOutcome } from "../tables/outcomes.ts";
import type { ClientSession } from "../tables/sessions.ts";
import { idleAt, type RateLimit } from "../rate-limits/permits.ts";
import { encodeRow } from "./snapshot-rows.ts";
import type { StoreTables } from "../tables/tables.ts";
import { oldestSemantics } from "../shared/semantics.ts";

type Row = Lease | ClientSession | DurableOutcome | RateLimit;

/** The number of rows read at once. It is small, because an outcome may have 16 KiB. */
const rowsAtOnce = 128;

export class SnapshotTables {
  /**
   * The encoded rows of the data that the store has in memory. They include the short-lived outcomes, because the batch
   * rows that contain those may be cleared before the peer reads them (SPEC X1).
   */
  readonly captured: readonly string[];
  readonly earlier = new EarlierRows();
  readonly #tables: StoreTables;
  readonly #slot: Slot;
  readonly #now: LogTime;
  readonly #briefDeadlines: ReadonlyMap<string, number>;

  constructor(tables: StoreTables, slot: Slot, now: LogTime) {
    const { compaction, semantics, outcomes } = tables;
    this.#tables = tables;
    this.#slot = slot;
    this.#now = now;
    const brief = outcomes.brief(now);
    this.#briefDeadlines = new Map(brief.map(({ id, deadline }) => [id, deadline]));
    this.captured = [
      ...(compaction.compacted > 0 ? [encodeRow({ type: "compacted", row: { revision: compaction.compacted } })] : []),
      ...(omitsSemanticsInOlderLog(tables)
        ? []
        : [encodeRow({ type: "semantics", row: { newest: semantics.newest } })]),
      ...brief.map((row) => encodeRow({ type: "outcome", row })),
    ];
    tables.snapshots.add(this.#beforeChange);
  }

  /** False after `close`, when rows are no longer copied before they change. */
  get isOpen(): boolean {
    return this.#tables.snapshots.has(this.#beforeChange);
  }

  close(): void {
    this.#tables.snapshots.delete(this.#beforeChange);
  }

  /** The rows of a table after an id, each with the id before it. Null for a row that has expired or changed since. */
  *after(kind: RowKind, id: string): Generator<readonly [after: string, encoded: string | null], void> {
    for (let after = id; ;) {
      const rows = this.#tables[`${kind}s`].after(after, rowsAtOnce);
      for (const row of rows) {
        yield [after, this.earlier.hasChanged(kind, row.id) ? null : this.#encode(row)];
        after = row.id;
      }
      if (rows.length < rowsAtOnce) return;
    }
  }

  readonly #beforeChange: BeforeChange = (kind, id) => {
    if (this.earlier.hasChanged(kind, id)) return;
    const row = this.#stored(kind, id);
    const encoded = row === null ? null : this.#encode(row);
    // A new lease needs no copy, as its `renewal` shows that it is newer than the snapshot. Each claim creates one.
    if (kind === "lease" && encoded === null) return;
    this.earlier.keep(kind, id, encoded);
    if (this.earlier.bytes > limits.store.snapshotChangeBytes) this.close();
  };

  #stored(kind: RowKind, id: string): Row | null {
    const { leases, sessions, outcomes } = this.#tables;
    if (kind === "rateLimit") return this.#tables.rateLimits.stored(id);
    if (kind === "lease") return leases.stored(leaseId(id));
    return kind === "session" ? sessions.stored(id) : outcomes.stored(requestId(id));
  }

  #encode(row: Row): string | null {
    if ("ttlMs" in row && row.renewal > this.#slot) return null;
    if ("ttlMs" in row) return encodeRow({ type: "lease", row });
    if ("entries" in row) return idleAt(row) > this.#now ? encodeRow({ type: "rate-limit", row }) : null;
    if ("expires" in row) return row.expires < this.#now ? null : encodeRow({ type: "session", row });
    // The loader prefers this row to an in-memory outcome with the same id, so it is sent only if it expires later.
    const counts = row.deadline >= this.#now && row.deadline > (this.#briefDeadlines.get(row.id) ?? -1);
    return counts ? encodeRow({ type: "outcome", row }) : null;
  }
}

// --- logs from before 0.2.0, which must replay as they did then ---

/** In 0.1.0, a snapshot had no row for the semantics. */
const omitsSemanticsInOlderLog = ({ semantics }: StoreTables): boolean => semantics.newest <= oldestSemantics;
