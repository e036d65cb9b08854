/** Computes the writes that make the stored workflows and schedules follow the declared ones (SPEC J62). Pure. */
import { movedTime } from "../../../../../src/planning/moved-time.ts";
import { planOrWait } from "../../../../../src/planning/plan.ts";
import type { ScheduleCommand } from "../../../../../src/store/jobs/schedules/commands.ts";
import {
  offsetOf,
  scheduleCodec,
  scheduleKey,
  type ScheduleRecord,
} from "../../../../../src/store/jobs/schedules/record.ts";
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
import type { Plans } from "./declared.ts";

type SetCommand = Extract<ScheduleCommand, { readonly type: "set" }>;

/** J63: the regions whose replicas store the plans before this one does. */
export const regionsBefore = (region: string, regions: readonly string[]): readonly string[] =>
  regions.filter((other) => other < region).toSorted();

/** J63: the region whose replica stores the plans. The leader would not do, because leadership moves between versions. */
export const keeperAmong = (regions: readonly string[]): string => regions.toSorted()[0] ?? "";

/** The key of a schedule's mark, which says that the schedule came from a declaration. */
export const markKey = (schedule: string): ByteString => `${declaredSchedulesPrefix}${schedule}` as ByteString;

const condition = { type: "always" } as const;
const mark = (name: string): Operation => ({ type: "put", key: markKey(name), value: new Uint8Array(), condition });
export const unmark = (name: string): Operation => ({ type: "delete", key: markKey(name), condition });
const onSchedule = (command: ScheduleCommand): Operation => ({ type: "jobs", command: { type: "schedule", command } });

export const define = (workflow: string, plan: Workflow): Operation => ({
  type: "jobs",
  command: { type: "run", command: defineCommand(workflow, plan) },
});

export const holdsWorkflow = (entry: Entry | null, plan: Workflow): boolean =>
  entry !== null && storedText(entry.value) === workflowText(plan);

export function markedSchedules(store: Pick<Store, "list">): ReadonlySet<string> {
  const prefix = declaredSchedulesPrefix;
  const page = store.list({ prefix, after: prefix, limit: Number.MAX_SAFE_INTEGER - 1, maxBytes: Infinity });
  return new Set(page.type === "page" ? page.entries.map(({ key }) => key.slice(prefix.length)) : []);
}

interface PlanChanges {
  /**
   * Two groups of writes. The second may be sent only when all of the first are applied. So a declared schedule never
   * exists without its mark or its workflow, or beside its earlier name.
   */
  readonly groups: readonly (readonly Operation[])[];
  /** False if a schedule needs further writes after these. */
  readonly isLast: boolean;
}

/** The most rounds of writes that a schedule needs: three of `beforeMove`, and its change. */
export const changeRounds = 4;

/**
 * J62: a time that the change of a schedule has moved into the past falls due first, as after an outage. The store
 * forgets due times when the pattern changes, so the schedule keeps its old pattern until then.
 * @returns the next command for that, or null if the schedule can be changed now.
 */
function beforeMove(entry: Entry, plan: SetCommand, now: number): ScheduleCommand | null {
  const [record, { schedule }] = [scheduleCodec.read(entry.value), plan];
  const upTo = now - offsetOf(schedule, plan.settings);
  const moved = movedTime(record, plan.settings, upTo);
  if (moved === null) return null;
  const settings = { ...plan.settings, cron: record.cron, zone: record.zone };
  if (!sameValue(record, { ...record, ...settings })) return { ...plan, settings };
  const fire = { type: "fire", schedule, seen: entry.modRevision } as const;
  // The next time comes from the new pattern, so the dropped time cannot fire too, even if the change is delayed.
  const due = planOrWait({ ...record, ...plan.settings, next: moved }, upTo, 1);
  if (due.times.length > 0 || record.next === moved) return { ...fire, ...due };
  // The store records a time as missed only if that time was the next one.
  return { ...fire, times: [], settledTo: record.settledTo, next: moved };
}

export function planChanges(store: Pick<Store, "get" | "list">, plans: Plans, now: number): PlanChanges {
  let isLast = true;
  const first: Operation[] = [];
  const second: Operation[] = [];
  const marked = markedSchedules(store);
  const stored = (schedule: string): ScheduleRecord | null => {
    const entry = store.get(scheduleKey(schedule));
    return entry === null ? null : scheduleCodec.read(entry.value);
  };
  for (const schedule of plans.isComplete ? marked : []) {
    // A paused schedule starts nothing, and must still be paused after a rollback.
    if (plans.schedules.has(schedule) || stored(schedule)?.paused === true) continue;
    first.push(onSchedule({ type: "delete", schedule }));
    second.push(unmark(schedule));
  }
  for (const [name, plan] of plans.workflows) {
    if (typeof plan !== "string" && !holdsWorkflow(store.get(workflowKey(name)), plan)) first.push(define(name, plan));
  }
  for (const [name, plan] of plans.schedules) {
    if (typeof plan === "string") continue;
    const [record, entry] = [stored(name), store.get(scheduleKey(name))];
    if (!marked.has(name)) first.push(mark(name));
    if (sameValue(record, { ...record, ...plan.settings })) continue;
    const earlier = entry && beforeMove(entry, plan, now);
    second.push(onSchedule(earlier ?? plan));
    if (earlier !== null) isLast = false;
  }
  return { groups: [first, second], isLast };
}
