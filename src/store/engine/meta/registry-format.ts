/**
 * The format number of the service registry's keys. They are migrated by commands of the log (`registry-migration.ts`),
 * so the number is recorded when that migration has ended. Applying a batch must never read the number (SPEC L3).
 */
import { forgetFormat, readableFormat, recordFormat } from "../../../support/storage/formats.ts";
import type { Sql } from "../../../support/storage/sql.ts";
import type { TouchedKeys } from "../history/change-log.ts";
import { serviceSpace } from "../../shared/key-space.ts";

/** In format 4, every stored health state and index entry belongs to a health check that its instance still has. */
export const registryKind = { name: "registry", format: 4 } as const;

export class RegistryFormat {
  /** The revision at which the store was opened, if its log had only semantics 1 until then. Otherwise 0. */
  originalRevision = 0;
  /** Grows whenever a key of the registry may have changed. */
  changes = 0;
  readonly #sql: Sql;
  #isCurrent: boolean;

  /** @throws {NewerFormat} when the registry has a format that this version does not know. */
  constructor(sql: Sql) {
    this.#sql = sql;
    this.#isCurrent = readableFormat(sql, registryKind) === registryKind.format;
  }

  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  /**
   * The store calls this when it opens with a log that has only semantics 1. If that is at revision 40, a check of
   * `agentNode` that was created up to 40 counts for all instances of that node, as in format 1. A later one counts for none.
   */
  openedAt(revision: number): void {
    if (!this.#isCurrent) this.originalRevision = revision;
  }

  touched(keys: TouchedKeys): void {
    if (keys?.some((key) => key.startsWith(serviceSpace)) !== false) this.changes += 1;
  }

  record(): void {
    recordFormat(this.#sql, registryKind);
    this.#isCurrent = true;
  }

  /** Deletes the recorded format. Called before a snapshot is loaded, because its source may not be migrated. */
  forget(): void {
    forgetFormat(this.#sql, registryKind);
    this.#isCurrent = false;
  }
}
