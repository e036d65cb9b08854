/** Compares backups with each other, and with a working namespace (SPEC Y16). */
import { isSameHistory, supersedes, type State } from "../../../backup/history.ts";
import { hasTokens, totalLines } from "../../../backup/manifest.ts";
import { systemNamespace } from "../../../support/names/system-namespace.ts";
import type { Backup } from "../choose.ts";

/** A working namespace. `beganAt` is when its history began, if that is known. */
export type PresentState = State & { readonly beganAt: number | undefined };

/** False if nothing was written. Y10: even a new deployment writes to the system namespace, so only API tokens count. */
export const hasData = ({ manifest }: Backup): boolean =>
  manifest.namespace === systemNamespace ? hasTokens(manifest) : manifest.revision > 1 || totalLines(manifest) > 0;

/** The backups of other histories that `chosen` does not supersede. */
export const rivalsOf = ({ manifest: chosen }: Backup, backups: readonly Backup[]): readonly Backup[] =>
  backups.filter(({ manifest }) => !isSameHistory(chosen, manifest) && !supersedes(chosen, manifest));

/** One backup for each history that has data. @param backups the one with the highest revision comes first. */
export function bestOfEachHistory(backups: readonly Backup[]): readonly Backup[] {
  const best: Backup[] = [];
  for (const one of backups.filter(hasData))
    if (!best.some((better) => supersedes(better.manifest, one.manifest))) best.push(one);
  return best;
}
