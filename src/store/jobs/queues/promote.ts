/** Ends the delay of one job at a client's request (SPEC J92). Deterministic (SPEC L3). */
import { endDelay, publicState } from "./attempts.ts";
import { isDoomed } from "./bulk.ts";
import { hasStarted } from "../storage/record.ts";
import type { JobWork } from "./work.ts";
import type { QueueJobCommand, QueueResult } from "./job-commands.ts";
import type { OfType } from "../../shared/variants.ts";

export function promote(work: JobWork, { queue: name, job }: OfType<QueueJobCommand, "promote">): QueueResult {
  const record = work.job(name, job);
  // J36: a deleted job whose attempt still runs counts as missing.
  if (record === null || record.voidedBy === "deletion") return { type: "changed", state: null };
  if (record.state !== "waiting") return { type: "changed", state: publicState(record) };
  const queue = work.queue(name);
  if (isDoomed(queue, job, record)) return { type: "changed", state: null };
  const waiting = { type: "changed", state: "waiting" } as const;
  if (record.readyAt <= work.now) return waiting;
  // J39: this delay keeps two jobs of a schedule from overlapping.
  if (record.isReplacement && !hasStarted(record)) return { ...waiting, readyAt: record.readyAt };
  endDelay(work, queue, job, record);
  return waiting;
}
