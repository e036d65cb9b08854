/**
 * The leases under which workers have recently claimed jobs, all in one row of `store_meta`. Most end within a few
 * batches, and would otherwise write two rows each. A lease is either here or in the table `leases`, and replicas may
 * differ in where they keep it (SPEC L3).
 */
import type { LeaseId } from "../../../support/brand.ts";
import { textIn, type Sql } from "../../../support/storage/sql.ts";
import type { Lease } from "./lease.ts";

export class RecentClaims {
  readonly #sql: Sql;
  #loaded: Map<LeaseId, Lease> | null = null;
  #hasChanged = false;

  constructor(sql: Sql) {
    this.#sql = sql;
  }

  get #leases(): Map<LeaseId, Lease> {
    if (this.#loaded !== null) return this.#loaded;
    const [row] = this.#sql.all("SELECT value FROM store_meta WHERE name = 'claims'");
    const leases = row === undefined ? [] : (JSON.parse(textIn(row, "value")) as readonly Lease[]);
    return (this.#loaded = new Map(leases.map((lease) => [lease.id, lease])));
  }

  get size(): number {
    return this.#leases.size;
  }

  get(id: LeaseId): Lease | undefined {
    return this.#leases.get(id);
  }

  /** The change is written by the next `flush`. @param lease null if it has ended. */
  set(id: LeaseId, lease: Lease | null): void {
    if (lease === null) this.#leases.delete(id);
    else this.#leases.set(id, lease);
    this.#hasChanged = true;
  }

  /** Passes all leases to `write`, and only then removes them here, because no transaction may be open. */
  moveTo(write: (leases: readonly Lease[]) => void): void {
    const leases = [...this.#leases.values()];
    write(leases);
    for (const { id } of leases) this.set(id, null);
    this.flush();
  }

  flush(): void {
    if (!this.#hasChanged) return;
    this.#hasChanged = false;
    const value = JSON.stringify([...this.#leases.values()]);
    this.#sql.all("INSERT OR REPLACE INTO store_meta (name, value) VALUES ('claims', ?)", value);
  }
}
