/**
 * The peers that have begun to copy this replica, and have not caught up from it. Nothing else names a planned region, so
 * `/status` finds it here (SPEC L35). The record is stored, because the replica sleeps during a peer's pauses.
 */
import type { LocalNotes } from "../../store/engine/meta/local-notes.ts";
import type { Instant } from "../../support/brand.ts";

export interface UnfinishedCopy {
  readonly region: string;
  readonly beganAt: number;
}

export const unfinishedCopiesIn = (notes: LocalNotes): readonly UnfinishedCopy[] =>
  JSON.parse(notes.get("unfinished-copies") ?? "[]") as readonly UnfinishedCopy[];

const othersThan = (notes: LocalNotes, region: string): readonly UnfinishedCopy[] =>
  unfinishedCopiesIn(notes).filter((one) => one.region !== region);

export function noteCopyBegun(notes: LocalNotes, region: string, now: Instant): void {
  notes.set("unfinished-copies", JSON.stringify([...othersThan(notes, region), { region, beganAt: Math.floor(now) }]));
}

export function noteCopyFinished(notes: LocalNotes, region: string): void {
  const others = othersThan(notes, region);
  notes.set("unfinished-copies", others.length === 0 ? null : JSON.stringify(others));
}
