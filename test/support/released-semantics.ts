/**
 * Up to 0.16.0, a leader gave a batch the lowest semantics that had all its commands. Stored logs have such batches, and
 * tests build them with this file. It describes the past, so a new command needs no case here.
 */
import { isList } from "../../src/support/json/json-shape.ts";
import { unpackBytes } from "../../src/support/bytes.ts";
import type { JobCommand } from "../../src/store/jobs/commands.ts";
import type { AttemptReport } from "../../src/store/jobs/queues/job-commands.ts";
import type { ScheduleCommand } from "../../src/store/jobs/schedules/commands.ts";
import type { RunCommand } from "../../src/store/jobs/workflows/commands.ts";
import { quotaKey } from "../../src/store/settings/records.ts";
import type { Command, Operation } from "../../src/store/shared/command.ts";
import type { KeyTtl, Transaction } from "../../src/store/shared/transaction.ts";

export const releasedSemanticsOf = ({ operation, guard, again, author }: Command): number =>
  Math.max(ofOperation(operation), ifSet(guard?.attempt, 2), ifSet(again, 2), ifSet(author, 5));

const ifSet = (field: unknown, semantics: number): number => (field === undefined ? 1 : semantics);
const ofValue = (value: Uint8Array | null | undefined): number => ((value?.length ?? 0) > 512 * 1024 ? 6 : 1);
const ofTtl = (ttl: KeyTtl): number => ("expires" in ttl ? 11 : 8);

const byType: Readonly<Record<string, number>> = {
  grace: 3,
  move: 5,
  purge: 5,
  quota: 5,
  "take-permits": 7,
  "reset-limit": 7,
  "refund-permits": 8,
  "expire-keys": 12,
};

function ofOperation(one: Operation): number {
  if (one.type === "put") {
    const ofLease = one.ttl === undefined ? 1 : ofTtl(one.ttl);
    return Math.max(one.key === quotaKey ? 5 : 1, ofValue(one.value), ofLease, ifSet(one.keepsLease, 9));
  }
  if (one.type === "txn") return ofTransaction(one.transaction);
  if (one.type === "revoke") return ifSet(one.atMost, 2);
  if (one.type === "expire") {
    const ofLease = one.lease.startsWith("jobs/") ? 2 : 1;
    return Math.max(ofLease, ifSet(one.leaves, 2), ofValue(one.leaves?.value), ifSet(one.atMost, 2));
  }
  if (one.type === "join") return Math.max(ofValue(one.value), ifSet(one.ifFree, 8));
  if (one.type === "atomic") {
    const fallbacks = (one.fallbacks ?? []).map(({ part }) => part);
    return Math.max(2, ...[...one.required, ...one.optional, ...fallbacks].map(ofOperation));
  }
  if (one.type === "restore") return Math.max(5, ...(one.command.type === "rows" ? one.command.rows.map(ofRow) : []));
  if (one.type === "jobs") return Math.max(2, ofJobCommand(one.command));
  return byType[one.type] ?? 1;
}

function ofTransaction({ success, failure }: Transaction): number {
  const needed = [...success, ...failure].map((step) => {
    if (step.type === "txn") return ofTransaction(step.transaction);
    if ("ttl" in step) return ofTtl(step.ttl);
    if (step.type === "add") return 7;
    return step.type === "put" ? ofValue(step.value) : 1;
  });
  return Math.max(1, ...needed);
}

/** A row of a restore: a rate limit, a key's lease, or a key. `semanticsOf` covers the records of jobs. */
function ofRow(row: unknown): number {
  if (!isList(row)) return 1;
  if (row[0] === "m") return 7;
  if (row[0] === "l" && row[5] === 2) return 8;
  return row[0] === "k" ? ofValue(unpackBytes(String(row.at(-1)))) : 1;
}

function ofJobCommand(one: JobCommand): number {
  if (one.type === "add") return one.jobs.some(({ replaces }) => replaces) ? 4 : 1;
  if (one.type === "report") {
    const ofWrites = one.writes === undefined ? 1 : ofTransaction(one.writes);
    return Math.max(...one.reports.map(ofReport), ofWrites, ifSet(one.adds, 4));
  }
  if (one.type === "exchange") return Math.max(4, ...(one.report?.reports ?? []).map(ofReport));
  if (one.type === "queue") return one.command.type === "makeStrict" ? 11 : 4;
  if (one.type === "run") return ofRunCommand(one.command);
  if (one.type === "schedule") return ofScheduleCommand(one.command);
  return one.type === "promote" ? 8 : 1;
}

function ofReport({ update }: AttemptReport): number {
  if (update.type === "released" && update.isUnstarted) return 9;
  if (update.type === "snoozed") return 8;
  if (update.type === "failed" && update.stack !== undefined) return 7;
  return update.type === "refused" ? 4 : 1;
}

function ofRunCommand(one: RunCommand): number {
  if (one.type === "start") return Math.max(ifSet(one.deadlineMs, 4), ifSet(one.queues, 5));
  if (one.type === "retry") return ifSet(one.force ?? one.ifEndedAt, 11);
  const first: Readonly<Record<string, number>> = {
    define: 4,
    defineWithOtherwise: 8,
    defineWithUndo: 11,
    cleanUp: 12,
  };
  return first[one.type] ?? 1;
}

function ofScheduleCommand(one: ScheduleCommand): number {
  if (one.type === "set") {
    const { target, cleanUp } = one.settings;
    return Math.max(ifSet(one.extended, 4), ifSet(target.queues, 5), ifSet(one.keepsLastIn, 7), ifSet(cleanUp, 12));
  }
  if (one.type === "start") return Math.max(4, ifSet(one.mayCancel, 11));
  return one.type === "pause" || one.type === "resume" ? 4 : 1;
}
