/**
 * Decides whether some data makes a backup needless (SPEC Y15, Y16). A history is the life of a namespace in one
 * deployment, from its first write until all regions lose their storage. Each history counts its revisions from 1.
 */
import { limits } from "../support/limits.ts";
import type { Manifest } from "./manifest.ts";

/** The data of a backup, or of a working namespace. `replica` is null if a majority has confirmed it at `time`. */
export type State = Pick<Manifest, "history" | "revision" | "time"> & Partial<Pick<Manifest, "replica" | "logTime">>;

const wentBack = (from: State, to: State): boolean =>
  to.revision < from.revision &&
  (to.replica === null ? to.time > from.time : (to.logTime ?? 0) > (from.logTime ?? Infinity));

/** A stored namespace or a manifest may name no history. Then only a revision that went back shows that there are two. */
export const isSameHistory = (a: State, b: State): boolean =>
  a.history !== undefined && b.history !== undefined ? a.history === b.history : !wentBack(a, b) && !wentBack(b, a);

/** Y2: a restore derives its first revision from the time, and writes alone never reach such a revision. */
export const wasRestoredAfter = ({ revision }: State, time: number): boolean =>
  revision >= time * limits.backup.revisionsPerMs;

/** True if `state` has all writes of `backup`, or is of another history, which a later restore has put in its place. */
export const supersedes = (state: State, backup: State): boolean =>
  isSameHistory(state, backup) ? state.revision >= backup.revision : wasRestoredAfter(state, backup.time);
