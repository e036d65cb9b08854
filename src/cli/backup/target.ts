/** Finds out how the namespace that a restore will change is related to the backup (SPEC Y24). Changes nothing. */
import { isSameHistory } from "../../backup/history.ts";
import { SynodError } from "../../client/index.ts";
import { systemNamespace } from "../../support/names/system-namespace.ts";
import type { Backup } from "./choose.ts";
import { decisionPages } from "./offered-decisions.ts";
import { examine } from "./recovery/examine.ts";
import type { PresentState } from "./recovery/history.ts";
import { presentPages } from "./saving.ts";
import { decisionParts, type Position } from "./sending.ts";
import { nullIfNotRoot, type BackupSession } from "./session.ts";

/**
 * - `own`: the backup is of this history, so the restore is in place.
 * - `unused`: the namespace has no data of its own.
 * - `derived`: the namespace has another history, but its last restore was from the backup's.
 * - `other`: the namespace has data of another history.
 * - `lost`: the namespace has lost its majority, and some region still has its data.
 * - `forbidden`: the API token lacks the permission `operator:backup`.
 * - `unknown`: the namespace cannot be read for another reason.
 */
export type Relation = "own" | "unused" | "derived" | "other" | "lost" | "forbidden" | "unknown";

export interface Target {
  readonly relation: Relation;
  /** True if the namespace has the backup's data, or has had it and was changed since. */
  readonly hasBackup: boolean;
}

/** @throws {SynodError} in an outage, and if the namespace was deleted. */
export async function examineTarget(
  session: BackupSession,
  namespace: string,
  backup: Backup,
  { last }: Pick<Position, "last">,
): Promise<Target> {
  const { manifest } = backup;
  const isDerived = last !== null && last.history === manifest.history;
  const wasRestored = isDerived && last.revision >= manifest.revision && last.time >= manifest.time;
  try {
    const present = await presentState(session, namespace);
    if (typeof present === "string") return { relation: present, hasBackup: false };
    // A manifest may name no history. It is then of another one if it is older than the namespace.
    const beganLater = manifest.history === undefined && (present.beganAt ?? 0) > manifest.time;
    if (isSameHistory({ ...present, replica: null }, manifest) && !beganLater)
      return { relation: "own", hasBackup: present.revision >= manifest.revision };
    if (isDerived) return { relation: "derived", hasBackup: wasRestored };
    return { relation: (await hasOwnData(session, namespace, backup)) ? "other" : "unused", hasBackup: false };
  } catch (error) {
    if (!SynodError.is(error) || isOutage(error) || error.code === "namespace-deleted") throw error;
    return { relation: error.code === "forbidden" ? "forbidden" : "unknown", hasBackup: wasRestored };
  }
}

export function isOutage(error: unknown): boolean {
  // After a rollback, a gateway may not understand the present rows. It can still replace them.
  if (!SynodError.is(error) || error.code === "unknown-semantics") return false;
  return error.status === 503 || error.code === "network" || error.code === "deadline";
}

async function presentState(session: BackupSession, namespace: string): Promise<PresentState | Relation> {
  const condition = await examine(session, namespace, 1).catch(nullIfNotRoot);
  if (condition?.present !== undefined) return condition.present;
  // A recovery has closed the namespace, and waits for this restore.
  if (condition?.type === "closed") return "own";
  if (condition?.type === "unused" || condition?.type === "lost") {
    if (condition.survivors.length > 0 && condition.lost.length > 0) return "lost";
    if (condition.survivors.length === 0) return "unused";
  }
  // The API token may not read `/status`, or regions are silent. In an outage, this read fails with the cause.
  try {
    const { value: page } = await presentPages(session, { namespace, replica: null, final: ["awaits-restore"] }).next();
    if (page === undefined || (page.history === undefined && page.slot === 0)) return "unused";
    return { history: page.history, revision: page.revision, time: page.time, beganAt: undefined };
  } catch (error) {
    if (SynodError.is(error, "awaits-restore")) return "own";
    throw error;
  }
}

interface Line {
  readonly type: string;
  readonly space?: string;
  readonly proposal?: string;
}

/** False if the namespace has only what an interrupted restore of this backup has left: its first decisions. */
async function hasOwnData(session: BackupSession, namespace: string, backup: Backup): Promise<boolean> {
  // Y10: even a new deployment writes to the system namespace, so only API tokens count.
  const isData = ({ type, space }: Line): boolean =>
    namespace === systemNamespace ? space === "system-number" : type !== "outcome" && type !== "session";
  for await (const { lines } of presentPages(session, { namespace, replica: null })) {
    const first = (lines as readonly Line[]).find(isData);
    if (first === undefined) continue;
    if (first.type !== "decision") return true;
    const saved = await decisionPages(decisionParts(backup)).next();
    return saved.done === true || !saved.value.some((line) => (JSON.parse(line) as Line).proposal === first.proposal);
  }
  return false;
}
