/** A reload replaces a store's rows by a peer's snapshot (SPEC L14). Its reasons, and the notes that record it. */
import type { Slot } from "../../../support/brand.ts";
import type { LocalNotes } from "./local-notes.ts";

/**
 * The least reliable rows come first. The names are stored.
 * - `differs`: a majority of replicas has another digest.
 * - `stale`: the store has keys in formats 1 and 3, and the last write went to the outdated ones of format 3.
 * - `rolled-back`: the store has keys in formats 1 and 3, and the last write went to those of format 1.
 * - `requested`: nothing is known against the rows. `synod doctor` tests the transfer of a snapshot.
 */
export const reloadReasons = ["differs", "stale", "rolled-back", "requested"] as const;
export type ReloadReason = (typeof reloadReasons)[number];

export interface Reload {
  readonly reason: ReloadReason;
  /** The last log slot that the replaced rows had applied. The snapshot must not be older (L5). */
  readonly slot: Slot;
}

export interface EndedReload extends Reload {
  /** When the reload ended: the timestamp of the last batch in the rows that the replica continued with, in ms. */
  readonly at: number;
  /** True if no replica had better rows, so this one kept its own. */
  readonly keptRows: boolean;
}

export function reloadReasonIn(notes: LocalNotes): ReloadReason | null {
  const note = notes.get("reload");
  return reloadReasons.find((reason) => reason === note) ?? null;
}

export function noteReloaded(notes: LocalNotes, reload: EndedReload): void {
  notes.set("last-reload", JSON.stringify(reload));
}

export function lastReloadIn(notes: LocalNotes): EndedReload | null {
  return JSON.parse(notes.get("last-reload") ?? "null") as EndedReload | null;
}
