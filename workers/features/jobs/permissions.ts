/** Checks the permissions of job requests where they depend on stored data, such as a workflow's queues (Z21). */
import { lookingUp, onAll, onName, onStoredNames, type Need } from "../../../src/tokens/needs.ts";
import { coversNamespace } from "../../../src/tokens/rules.ts";
import { isQueueName } from "../../../src/store/jobs/storage/keys.ts";
import { readSteps } from "../../../src/store/jobs/workflows/definition.ts";
import { queuesOf, type QueueScope } from "../../../src/store/jobs/workflows/queue-scope.ts";
import type { ByteString } from "../../../src/support/brand.ts";
import { maskedUrl } from "../../../src/support/text/hidden-values.ts";
import type { QueueSettings } from "../../../src/store/jobs/storage/record.ts";
import type { RequestContext } from "../../context.ts";
import { requirePermissions, may } from "../../http/permissions/permit.ts";
import { read } from "../../replica-client/reads.ts";
import { ownerOfLast, scheduleCodec, scheduleKey } from "../../../src/store/jobs/schedules/record.ts";
import { workflowKey } from "../../../src/store/jobs/workflows/keys.ts";

/** A route declares this if it needs `jobs:add` on the queues of a workflow's steps. */
export const onQueuesOfSteps: Need = onStoredNames("jobs:add");

/** The permissions that `demandTarget` checks. A route that calls it must declare them. */
export const needsOfTarget: readonly Need[] = [onQueuesOfSteps, lookingUp("workflow")];

/** The permission to read the stored keys of queues. A route that calls `listQueues` must declare it. */
export const lookingUpQueues: Need = lookingUp("queue-state", "signal");

/** The queues to which the API token may add jobs, to store in a run or schedule. Empty object if it may add to all. */
export function queueScopeOf(context: RequestContext): { readonly queues?: QueueScope } {
  if (context.access === null || may(context, onAll("jobs:add"))) return {};
  const { rules } = context.access.token.principal;
  const adding = rules.filter(
    ({ ns, on, may: verbs }) => on === "jobs" && verbs.includes("add") && coversNamespace(ns, context.namespace),
  );
  // A rule whose name or prefix is not a valid queue name covers no queue.
  const usable = adding.filter(({ name, prefix }) => isQueueName(name ?? prefix));
  return { queues: usable.map(({ name, prefix }) => name ?? `${prefix}*`) };
}

/**
 * @param key the stored key of a workflow, or of the version that a run follows. A missing key needs no permission.
 * @throws {Problem} unless the API token may add jobs to all queues of the workflow.
 */
export async function demandSteps(context: RequestContext, key: ByteString): Promise<void> {
  if (may(context, onAll("jobs:add"))) return;
  const { entry } = (await read(context, { type: "linearizable" }, { type: "get", key }, "entry")).result;
  const queues = entry === null ? [] : queuesOf(readSteps(entry.value));
  requirePermissions(
    context,
    queues.map((queue) => onName("jobs:add", queue)),
  );
}

/** @throws {Problem} unless the API token could start the job or run of the stored schedule itself. */
export async function demandTarget(context: RequestContext, schedule: string): Promise<void> {
  if (may(context, onAll("jobs:add"))) return;
  const query = { type: "get", key: scheduleKey(schedule) } as const;
  const { entry } = (await read(context, { type: "linearizable" }, query, "entry")).result;
  if (entry === null) return;
  const record = scheduleCodec.read(entry.value);
  const { kind, name } = record.target;
  requirePermissions(context, [onName("jobs:add", name)]);
  if (kind === "run") await demandSteps(context, workflowKey(name));
  // Z30: a start can cancel or reveal the schedule's last job. That job may be in another queue, so check that too.
  const lastIn = record.overlap === "allow" ? null : ownerOfLast(record);
  if (lastIn !== null) requirePermissions(context, [onName("jobs:add", lastIn)]);
}

/** Hides the query string of the push URL from an API token without `jobs:push` on the queue. */
export function visibleSettings(context: RequestContext, queue: string, settings: QueueSettings): QueueSettings {
  const { push } = settings;
  if (push === null || may(context, onName("jobs:push", queue))) return settings;
  return { ...settings, push: { ...push, url: maskedUrl(push.url) } };
}
