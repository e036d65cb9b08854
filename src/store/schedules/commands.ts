/** The operations on schedules as commands of the log, and their answer. Encodes them as JSON arrays, and decodes them strictly. */
import { limits } from "../../support/limits.ts";
import { codecOf, semanticsIn } from "../commands/variants.ts";
import type { CodecTable, OfType, VersionTable } from "../commands/variants.ts";
import { isQueueName } from "../jobs/keys.ts";
import { isJson, isShort } from "../jobs/shapes.ts";
import { isList, isText, isTime, isTuple, isWhole } from "../../support/json-shape.ts";
import { missedPolicies, overlapPolicies } from "./record.ts";
import type { ScheduleSettings, Target } from "./record.ts";

/** What a replica has computed from a schedule's record. */
export interface Plan {
  /** The planned times that start a job, ascending. The others up to `settledTo` were missed. */
  readonly times: readonly number[];
  readonly settledTo: number;
  /** Null: this replica could not compute it. */
  readonly next: number | null;
}

export type ScheduleCommand = { readonly schedule: string } & (
  | { readonly type: "set"; readonly settings: ScheduleSettings }
  | { readonly type: "delete" }
  /** `seen`: the mod revision of the record from which the plan was computed. The command is void after another change. */
  | ({ readonly type: "fire"; readonly seen: number } & Plan)
);

/** `missing`: the schedule to delete, or the workflow to start, does not exist. */
const verdicts = ["created", "changed", "unchanged", "missing"] as const;

export interface ScheduleResult {
  readonly type: "schedule";
  readonly verdict: (typeof verdicts)[number];
  /** Of the record after `set`. */
  readonly settledTo: number;
}

const scheduleCommands: CodecTable<ScheduleCommand, null> & VersionTable<ScheduleCommand> = {
  set: {
    tag: "s",
    since: 2,
    fields: { schedule: 2, settings: 2 },
    pack: ({ schedule, settings: { cron, zone, missed, overlap, jitterMs, target } }) => {
      const { kind, name, data, group, priority, attemptsMax } = target;
      return [schedule, cron, zone, missed, overlap, jitterMs, [kind, name, data, group, priority, attemptsMax]];
    },
    read: ([, schedule, ...rest]) => {
      const settings = readSettings(rest);
      return isQueueName(schedule) && settings !== null ? { type: "set", schedule, settings } : null;
    },
  },
  delete: {
    tag: "x",
    since: 2,
    fields: { schedule: 2 },
    pack: ({ schedule }) => [schedule],
    read: ([, schedule, ...rest]) => (isQueueName(schedule) && rest.length === 0 ? { type: "delete", schedule } : null),
  },
  fire: {
    tag: "f",
    since: 2,
    fields: { schedule: 2, seen: 2, times: 2, settledTo: 2, next: 2 },
    pack: ({ schedule, seen, times, settledTo, next }) => [schedule, seen, times, settledTo, next],
    read: ([, schedule, ...rest]) => (isQueueName(schedule) ? readFire(schedule, rest) : null),
  },
};

export const scheduleCommandCodec = codecOf<ScheduleCommand, null>(scheduleCommands, null);
export const semanticsOfScheduleCommand = (command: ScheduleCommand): number =>
  semanticsIn<ScheduleCommand>(scheduleCommands, command);

function readFire(schedule: string, parts: readonly unknown[]): OfType<ScheduleCommand, "fire"> | null {
  const [seen, times, settledTo, next] = parts;
  if (!isTuple(parts, 4) || !isWhole(seen, 1, Number.MAX_SAFE_INTEGER) || !isTime(settledTo)) return null;
  if (!isList(times) || times.length > limits.plannedAtOnce || !times.every(isTime)) return null;
  return next === null || isTime(next) ? { type: "fire", schedule, seen, times, settledTo, next } : null;
}

function readSettings(parts: readonly unknown[]): ScheduleSettings | null {
  const [cron, zone, sentMissed, sentOverlap, jitterMs, sentTarget] = parts;
  const missed = missedPolicies.find((one) => one === sentMissed);
  const overlap = overlapPolicies.find((one) => one === sentOverlap);
  const target = readTarget(sentTarget);
  if (!isTuple(parts, 6) || missed === undefined || overlap === undefined || target === null) return null;
  if (!isText(cron, limits.cronBytes) || !isText(zone, limits.cronBytes)) return null;
  return isWhole(jitterMs, 0, limits.jitterSecondsMax * 1000)
    ? { cron, zone, missed, overlap, jitterMs, target }
    : null;
}

function readTarget(value: unknown): Target | null {
  if (!isTuple(value, 6)) return null;
  const [kind, name, data, group, priority, attemptsMax] = value;
  if ((kind !== "job" && kind !== "run") || !isQueueName(name) || !isJson(data)) return null;
  if (!isShort(group, limits.jobGroupBytes) || !isWhole(priority, 0, limits.jobPriorityMax)) return null;
  return isWhole(attemptsMax, 0, limits.jobAttemptsMax) ? { kind, name, data, group, priority, attemptsMax } : null;
}

export const packScheduleResult = ({ verdict, settledTo }: ScheduleResult): readonly unknown[] => [verdict, settledTo];

/** @returns null if `parts` is not from `packScheduleResult`. */
export function readScheduleResult(parts: readonly unknown[]): ScheduleResult | null {
  const [sent, settledTo] = parts;
  const verdict = verdicts.find((one) => one === sent);
  return isTuple(parts, 2) && verdict !== undefined && isTime(settledTo)
    ? { type: "schedule", verdict, settledTo }
    : null;
}
