/** Removes the state of a deleted queue after its last job. Must be deterministic (SPEC L3). */
import { wakeKey } from "../storage/keys.ts";
import { jobStates, newQueue } from "../storage/record.ts";
import type { OpenQueue } from "./open-queue.ts";
import type { JobWork } from "./work.ts";

/** Resets an empty queue. Keeps its counters, pending bulk changes, and what removes its entries from `JobOrder`. */
export function forgetQueueIfEmpty(work: JobWork, queue: OpenQueue): void {
  if (jobStates.some((state) => queue.state[state] !== 0)) return;
  const { bulk, ungrouped, pushAt, tendAt, throughput } = queue.state;
  queue.state = { ...newQueue, bulk, ungrouped, pushAt, tendAt, throughput };
  work.delete(wakeKey(queue.name));
}
