/**
 * Uses the store's history to tell whether a health check has stayed critical since a revision (SPEC S7).
 *
 * A Checker's memory would miss a short recovery or a new registration. A field in the stored state would not cover an
 * alias check, which has no state. A compaction restarts the time.
 */
import type { ByteString, Revision } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import * as keys from "../../../src/services/keys.ts";
import type { CheckView, InstanceName, InstanceView, NodeName } from "../../../src/services/model.ts";
import { exists, notAfter, one } from "../../../src/services/parts.ts";
import { decodeNodeCheck, decodeState } from "../../../src/services/records.ts";
import type { Entry } from "../../../src/store/shared/entry.ts";
import { startOf } from "../../../src/store/engine/history/events.ts";
import type { Compare, KeyRange } from "../../../src/store/shared/transaction.ts";
import { pause, type RequestContext } from "../../context.ts";
import { read } from "../../replica-client/reads.ts";
import { readEvents } from "../../replica-client/watching/watching.ts";
import { missingTarget } from "../../../src/services/health.ts";

/** A reason why a check is critical: its own state or, for an alias check, a state of the target that it mirrors. */
interface Cause {
  readonly dependsOn: (key: ByteString) => boolean;
  /** Comparisons that are true while this cause is unchanged since the read. */
  readonly holds: readonly Compare[];
}

/** The causes at `revision`. Their keys are in `ranges`, and have not changed since `index`. */
type Causes = Readonly<{ causes: readonly Cause[]; ranges: readonly KeyRange[]; index: number; revision: number }>;

/**
 * @param at the revision at which the instance was read. @throws {Problem} if the history is gone or cannot be read.
 * @returns transaction comparisons that are true while the check stays critical. Null if the check has recovered since
 * `since`, its registration has changed, or the history is too long.
 */
export async function criticalSince(
  context: RequestContext,
  instance: InstanceView,
  view: CheckView,
  at: Revision,
  since: number,
): Promise<readonly Compare[] | null> {
  if (view.status !== "critical" || since < instance.modRevision || since > at) return null;
  const { definition, modRevision: index } = view;
  const now: Causes =
    definition.kind === "alias"
      ? await ofTarget(context, definition.node, definition.instance, at, view.output === missingTarget.output)
      : { causes: [ofInstance(instance, view, at)], ranges: [keys.statesRange(instance)], index, revision: at };
  const [range, ...also] = now.ranges;
  if (range === undefined || now.index <= since) return now.causes[0]?.holds ?? null;
  const filter = { range, ...(also.length === 0 ? {} : { also }), puts: true, deletes: true, previous: true };
  let [causes, from] = [now.causes, startOf(since + 1)];
  for (let reads = 0; reads < limits.services.historyReads && causes.length > 0; reads += 1) {
    const { events, next } = await readEvents(context, filter, from, 0);
    const changes = events.filter(({ previous, entry }) => !isCritical(previous) || !isCritical(entry));
    causes = causes.filter(({ dependsOn }) => !changes.some(({ entry }) => dependsOn(entry.key)));
    if (next.revision > now.revision) return causes[0]?.holds ?? null;
    // The replica that answered is behind the one that served the first read, so give it time to catch up.
    if (next.revision === from.revision) await pause(context, limits.services.checkStallMs);
    from = next;
  }
  return null;
}

const isCritical = (entry: Entry | null): boolean =>
  entry !== null && (decodeState(entry.value) ?? decodeNodeCheck(entry.value)?.state)?.status === "critical";

const critical = (views: readonly CheckView[]): readonly CheckView[] =>
  views.filter(({ status, definition }) => status === "critical" && definition.kind !== "alias");

/** Why an alias check is critical. @param isMissing treat the target as gone, even if another service has its id. */
async function ofTarget(
  context: RequestContext,
  node: NodeName,
  name: InstanceName | null,
  at: Revision,
  isMissing: boolean,
): Promise<Causes> {
  const session = { type: "session", atLeast: at } as const;
  if (name === null) {
    const { result, revision } = await read(context, session, { type: "node", node }, "node");
    const causes = critical(result.checks).map((view) => ofNode(node, view, revision));
    return { ...result, revision, causes: result.node === null ? [ofKeys([keys.nodeKey(node)], revision)] : causes };
  }
  const { result, revision } = await read(context, session, { type: "instance", node, instance: name }, "instance");
  const target = result.instance;
  if (target !== null && !isMissing) {
    const own = critical(target.states).map((view) => ofInstance(target, view, revision));
    const ofItsNode = critical(target.nodeStates).map((view) => ofNode(node, view, revision));
    return { ...result, revision, causes: [...own, ...ofItsNode] };
  }
  // The alias is critical because its target is missing. The target may be registered later in any service.
  const dependsOn = (key: ByteString): boolean => {
    const ref = keys.serviceKeyOf(key)?.ref;
    return ref?.instance === name && keys.sameNode(ref.node, node);
  };
  return { ...result, revision, causes: [{ dependsOn, holds: [notAfter(keys.allServices, "create", revision)] }] };
}

function ofInstance(ref: InstanceView, { definition: { check } }: CheckView, revision: number): Cause {
  const state = keys.stateKey(ref, check);
  // A check stays critical if its state is deleted. A maintenance ends instead, so its state must still exist.
  return ofKeys([keys.instanceKey(ref), state], revision, keys.isMaintenanceName(check) ? exists(state) : []);
}

function ofNode(node: NodeName, { definition: { check } }: CheckView, revision: number): Cause {
  const key = keys.nodeCheckKey(node, check);
  return ofKeys([key, keys.nodeStateKey(node, check)], revision, exists(key));
}

const ofKeys = (all: readonly ByteString[], revision: number, also: readonly Compare[] = []): Cause => ({
  dependsOn: (key) => all.includes(key),
  holds: [...all.map((key) => notAfter(one(key), "mod", revision)), ...also],
});
