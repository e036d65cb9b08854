/**
 * Says whether a namespace has room for new decisions (SPEC O9, O10). Acceptors report their size in their replies. The
 * quota is a key of the store, which the gateway reads only in the background: a decision never waits for a replica.
 */
import { decisionQuotaIn, quotaKey } from "../../../../src/store/settings/records.ts";
import { sizeText } from "../../../../src/store/settings/usage.ts";
import { limits } from "../../../../src/support/limits.ts";
import { memoryPart, type RequestContext } from "../../../context.ts";
import { actingAs } from "../../../http/permissions/permit.ts";
import { root } from "../../../http/permissions/principal.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { ByNamespace, type KnownSet } from "../../../isolate/memory.ts";
import { read } from "../../../replica-client/reads.ts";

/** The bytes that a namespace's decisions may take, or null without a quota, and when the gateway last asked. */
const quotasOf = memoryPart(() => new ByNamespace<{ bytes: number | null; readonly askedAt: number }>());

const exceeded = (detail: string): Problem => new Problem("quota-exceeded", detail, { outcome: "not-applied" });

/** @returns the refusal of new decisions by what this gateway knows now, or null if there is room. */
export function noRoomIn(context: RequestContext, set: KnownSet): Problem | null {
  // A full acceptor gets no new decision, as the log needs its space too.
  if (set.full.size > 0)
    return exceeded(
      `the decisions of the namespace take ${sizeText(limits.store.fullAcceptorBytes)}: use another namespace for new ones`,
    );
  const quota = quotasOf(context).get(context)?.bytes ?? Infinity;
  if ((set.decisionBytes ?? 0) < quota) return null;
  return exceeded(
    `the decisions of the namespace have reached its quota of ${sizeText(quota)}: ask for a higher quota, because decisions cannot be deleted`,
  );
}

/** Starts to read the quota, unless it was read recently, or the decisions are far below any quota. */
export function refreshQuota(context: RequestContext, set: KnownSet): void {
  if (set.decisionBytes === undefined) return;
  const last = quotasOf(context).get(context);
  if (last !== null && Math.abs(context.now() - last.askedAt) < limits.store.decisionQuotaMs) return;
  const known = noteQuota(context, last?.bytes ?? null);
  // A proposer needs no permission to read the quota. After a failure, the last known quota stays in force.
  const reading = read(
    { ...actingAs(context, root), wakesObjects: false },
    { type: "local", maxAgeMs: null },
    { type: "get", key: quotaKey },
    "entry",
  );
  context.afterwards(
    reading.then(
      ({ result }) => void (known.bytes = decisionQuotaIn(result.entry)),
      () => undefined,
    ),
  );
}

/** Remembers the bytes that decisions may take. @returns the new record, which a read that began earlier cannot change. */
export function noteQuota(context: RequestContext, bytes: number | null): { bytes: number | null } {
  const known = { bytes, askedAt: context.now() };
  quotasOf(context).set(context, "", known);
  return known;
}
