/**
 * Keeps a leader's floor, the slot up to which acceptors may delete their votes, over a restart (SPEC L5). The floor
 * travels with the next batch. A leader that is evicted after each batch would otherwise never send one.
 */
import type { AcceptorSet } from "../../paxos/membership.ts";
import type { LocalNotes } from "../../store/engine/meta/local-notes.ts";

/** M12: a floor holds only for the set whose replicas have reported their slots. */
const prefixOf = ({ lineage, epoch }: AcceptorSet): string => `${lineage} ${epoch} `;

export function storeFloor(notes: LocalNotes, set: AcceptorSet | null, floor: number): void {
  if (set !== null) notes.set("vote-floor", `${prefixOf(set)}${floor}`);
}

/** @returns 0 if no floor was stored for this set. */
export function storedFloor(notes: LocalNotes, set: AcceptorSet | null): number {
  const note = notes.get("vote-floor");
  if (set === null || note === null || !note.startsWith(prefixOf(set))) return 0;
  return Number(note.slice(prefixOf(set).length));
}
