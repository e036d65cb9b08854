/**
 * Refuses requests for decisions (write-once values) from a restart after a lost majority until the end of the restore
 * (SPEC Y1). The new acceptors lack the decisions that only the backup has, and could choose other values for them.
 */
import type { RequestContext } from "../../../context.ts";
import { actingAs } from "../../../http/permissions/permit.ts";
import { system } from "../../../http/permissions/principal.ts";
import { Problem } from "../../../http/responses/problems.ts";
import type { KnownSet } from "../../../isolate/memory.ts";
import { read } from "../../../replica-client/reads.ts";
import { findSet } from "./acceptors.ts";
import type { PendingIdentities } from "./search.ts";

/** The sets of acceptors that are known not to wait for a restore. Only a new log waits, so one check is enough. */
const restored = new WeakSet<KnownSet>();

/** Like `findSet`. @throws {Problem} also like `requireRestored`. */
export async function findOpenSet(
  context: RequestContext,
  mode: "lookup" | "initialize",
  until: number,
  pending?: PendingIdentities,
): Promise<KnownSet | null> {
  const set = await findSet(context, mode, until, pending);
  if (set !== null) await requireRestored(context, set);
  return set;
}

/** @throws {Problem} unless the namespace was never restarted, or its restore has finished. */
export async function requireRestored(context: RequestContext, set: KnownSet): Promise<void> {
  if (set.current.lineage === set.current.origin || restored.has(set)) return;
  const asked = read(actingAs(context, system), { type: "linearizable" }, { type: "position" }, "position");
  const { result } = await asked.catch((error: unknown) => {
    throw error instanceof Problem ? new Problem("no-quorum", error.message, { outcome: "not-applied" }) : error;
  });
  // A replica that reports slot 0 has not found the new log.
  if (result.isClosed || result.slot === 0) {
    const detail = "the namespace has lost its majority, and waits for synod recover";
    throw new Problem("awaits-restore", detail, { outcome: "not-applied" });
  }
  restored.add(set);
}
