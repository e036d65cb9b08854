/** Computes the writes that make the stored workflows and schedules follow the declared ones (SPEC J62). Pure. */
import type { ScheduleCommand } from "../../../../../src/store/jobs/schedules/commands.ts";
import { scheduleCodec, scheduleKey, type ScheduleRecord } from "../../../../../src/store/jobs/schedules/record.ts";
import { storedText } from "../../../../../src/store/jobs/storage/record.ts";
import { defineCommand } from "../../../../../src/store/jobs/workflows/commands.ts";
import { workflowText, type Workflow } from "../../../../../src/store/jobs/workflows/definition.ts";
import { workflowKey } from "../../../../../src/store/jobs/workflows/keys.ts";
import { declaredSchedulesPrefix } from "../../../../../src/store/settings/records.ts";
import type { Operation } from "../../../../../src/store/shared/command.ts";
import type { Entry } from "../../../../../src/store/shared/entry.ts";
import type { Store } from "../../../../../src/store/store.ts";
import type { ByteString } from "../../../../../src/support/brand.ts";
import { sameValue } from "../../../../../src/support/json/json-equal.ts";
import type { Definitions } from "./declared.ts";

/** J63: the regions whose replicas store the definitions before this one does. */
export const regionsBefore = (region: string, regions: readonly string[]): readonly string[] =>
  regions.filter((other) => other < region).toSorted();

/**
 * J63: the region whose replica stores the definitions. The leader would not do, because leadership moves between
 * versions.
 */
export const keeperAmong = (regions: readonly string[]): string => regions.toSorted()[0] ?? "";

/** The key of a schedule's mark, which says that the schedule came from a declaration. */
export const markKey = (schedule: string): ByteString => `${declaredSchedulesPrefix}${schedule}` as ByteString;

const condition = { type: "always" } as const;
const mark = (name: string): Operation => ({ type: "put", key: markKey(name), value: new Uint8Array(), condition });
export const unmark = (name: string): Operation => ({ type: "delete", key: markKey(name), condition });
const onSchedule = (command: ScheduleCommand): Operation => ({ type: "jobs", command: { type: "schedule", command } });

export const define = (workflow: string, definition: Workflow): Operation => ({
  type: "jobs",
  command: { type: "run", command: defineCommand(workflow, definition) },
});

export const holdsWorkflow = (entry: Entry | null, definition: Workflow): boolean =>
  entry !== null && storedText(entry.value) === workflowText(definition);

export function markedSchedules(store: Pick<Store, "list">): ReadonlySet<string> {
  const prefix = declaredSchedulesPrefix;
  const page = store.list({ prefix, after: prefix, limit: Number.MAX_SAFE_INTEGER - 1, maxBytes: Infinity });
  return new Set(page.type === "page" ? page.entries.map(({ key }) => key.slice(prefix.length)) : []);
}

/**
 * @returns two groups of writes. The second may be sent only when all of the first are applied. So a declared schedule
 * never exists without its mark or its workflow, or beside its earlier name.
 */
export function definitionChanges(
  store: Pick<Store, "get" | "list">,
  definitions: Definitions,
): readonly (readonly Operation[])[] {
  const first: Operation[] = [];
  const second: Operation[] = [];
  const marked = markedSchedules(store);
  const stored = (schedule: string): ScheduleRecord | null => {
    const entry = store.get(scheduleKey(schedule));
    return entry === null ? null : scheduleCodec.read(entry.value);
  };
  for (const schedule of definitions.isComplete ? marked : []) {
    // A paused schedule starts nothing, and must still be paused after a rollback.
    if (definitions.schedules.has(schedule) || stored(schedule)?.paused === true) continue;
    first.push(onSchedule({ type: "delete", schedule }));
    second.push(unmark(schedule));
  }
  for (const [name, definition] of definitions.workflows) {
    if (typeof definition !== "string" && !holdsWorkflow(store.get(workflowKey(name)), definition))
      first.push(define(name, definition));
  }
  for (const [name, definition] of definitions.schedules) {
    if (typeof definition === "string") continue;
    const record = stored(name);
    if (!marked.has(name)) first.push(mark(name));
    if (!sameValue(record, { ...record, ...definition.settings })) second.push(onSchedule(definition));
  }
  return [first, second];
}
