/**
 * The gateway's part in declared workflows and schedules. Requests about them wait until the replica that keeps them
 * (`objects/replica/jobs/definition-keeper.ts`) has stored them (SPEC J64). A gateway never replaces a definition,
 * because its code may be old.
 */
import type { Consistency } from "../../../../../src/replica/messages.ts";
import { workflowKey } from "../../../../../src/store/jobs/workflows/keys.ts";
import { declaredSchedulesPrefix } from "../../../../../src/store/settings/records.ts";
import type { Operation } from "../../../../../src/store/shared/command.ts";
import type { Entry } from "../../../../../src/store/shared/entry.ts";
import type { ByteString } from "../../../../../src/support/brand.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { warning, type Warning } from "../../../../../src/support/text/warnings.ts";
import { onAll } from "../../../../../src/tokens/needs.ts";
import { memoryPart, type RequestContext } from "../../../../context.ts";
import { freshIdentity } from "../../../../http/identity.ts";
import { actingAs, may } from "../../../../http/permissions/permit.ts";
import { system } from "../../../../http/permissions/principal.ts";
import { Problem } from "../../../../http/responses/problems.ts";
import { regionsOf } from "../../../../replica-client/current-regions.ts";
import { read } from "../../../../replica-client/reads.ts";
import { writeAs } from "../../../../replica-client/writes.ts";
import { ByNamespace } from "../../../../isolate/memory.ts";
import { define, holdsWorkflow, keeperAmong, markKey, unmark } from "./changes.ts";
import { faultsOf, definitionsOf } from "./declared.ts";

/** A wait for declared definitions, which further requests share until `until`. */
interface SharedWait {
  readonly until: number;
  readonly work: Promise<string | undefined>;
}

/** By workflow. The wait for all definitions has the name "". */
const recentWaitsOf = memoryPart(() => new ByNamespace<SharedWait>());

/** The definitions come from the code, so the request's API token needs no permission to store them. */
const asSynod = (context: RequestContext): RequestContext => actingAs({ ...context, client: undefined }, system);

const local = { type: "local", maxAgeMs: null } as const;
const linearizable = { type: "linearizable" } as const;

const entryAt = async (context: RequestContext, key: ByteString, consistency: Consistency): Promise<Entry | null> =>
  (await read(context, consistency, { type: "get", key }, "entry")).result.entry;

const send = async (context: RequestContext, operation: Operation, type: "jobs" | "deleted"): Promise<unknown> =>
  writeAs(context, { identity: freshIdentity(context.random), guard: null, operation }, type);

/**
 * Waits until the declared definitions are stored, as far as that is possible now. Requests share the work for a few
 * seconds.
 * @param workflow the only definition that the request needs. @returns what is wrong with the declaration of that
 * workflow.
 */
export async function awaitDefinitions(context: RequestContext, workflow = ""): Promise<string | undefined> {
  if (context.handlerSources().length === 0) return undefined;
  const waits = recentWaitsOf(context);
  const known = waits.get(context, workflow);
  if (known !== null && context.now() < known.until) return known.work;
  const work = (workflow === "" ? storeAll(asSynod(context)) : storeOne(asSynod(context), workflow)).catch(
    (error: unknown) => {
      waits.delete(context, workflow);
      // The request's own read or write reports an outage, with the right outcome.
      if (error instanceof Problem) return undefined;
      throw error;
    },
  );
  // Only a gateway that shares calls may let one request await the promise of another.
  if (context.coalesces) waits.set(context, workflow, { until: context.now() + limits.jobs.declarationsMs, work });
  context.afterwards(work);
  return work;
}

async function askKeeper(context: RequestContext): Promise<void> {
  const address = context.address(keeperAmong(regionsOf(context)));
  await context.transport.call("replica-plans", address, "", limits.jobs.definitionsWaitMs);
}

async function storeAll(context: RequestContext): Promise<undefined> {
  const query = { type: "list", prefix: declaredSchedulesPrefix, after: null, limit: 1, revision: null } as const;
  const [definitions, marks] = await Promise.all([
    definitionsOf(context.handlerSources(), context),
    read(context, local, query, "page"),
  ]);
  if (definitions.workflows.size + definitions.schedules.size + marks.result.entries.length > 0)
    await askKeeper(context);
}

async function storeOne(context: RequestContext, workflow: string): Promise<string | undefined> {
  const definition = (await definitionsOf(context.handlerSources(), context)).workflows.get(workflow);
  if (typeof definition !== "object") return definition;
  const entry = await entryAt(context, workflowKey(workflow), local);
  if (!holdsWorkflow(entry, definition)) await askKeeper(context);
  // The keeper may be unreachable, or still run the previous version.
  const isMissing = (entry ?? (await entryAt(context, workflowKey(workflow), linearizable))) === null;
  if (isMissing) await send(context, define(workflow, definition), "jobs");
  return undefined;
}

/** J62: keeps a deployment from removing a schedule that the API has stored. @returns true if it was a declared one. */
export async function takeFromCode(context: RequestContext, schedule: string): Promise<boolean> {
  // Without Workers no mark is new, but an earlier Worker or a backup may have left one.
  const consistency = context.handlerSources().length === 0 ? local : linearizable;
  if ((await entryAt(asSynod(context), markKey(schedule), consistency)) === null) return false;
  // A check that has already seen the mark must end first, because it may delete the schedule.
  await askKeeper(context);
  await send(asSynod(context), unmark(schedule), "deleted");
  return true;
}

/**
 * J65: the wrong declarations. They are critical, because the stored definition goes on, and edits of the code have no
 * effect.
 */
export async function definitionWarnings(context: RequestContext): Promise<readonly Warning[]> {
  if (context.handlerSources().length === 0) return [];
  const faults = faultsOf(await definitionsOf(context.handlerSources(), context));
  // A monitor's token often may not read the names of workflows, but must still get the alarm.
  const hidden = "a Worker declares a workflow or schedule that Synod cannot store: a token with jobs:read sees which";
  const messages = faults.length === 0 || may(context, onAll("jobs:read")) ? faults : [hidden];
  return messages.map((message) => warning("refused-declaration", message));
}
