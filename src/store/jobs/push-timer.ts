/**
 * The timer of a queue whose jobs are pushed to a URL: the log time from which a claim would find a job (SPEC J9). Replicas
 * claim when it is due. A queue without such a job has no timer.
 */
import { rowIn, wholeNamespace } from "./order.ts";
import type { JobOrder, OrderRow } from "./order.ts";
import type { QueueSettings, QueueState } from "./record.ts";

interface Queue {
  readonly name: string;
  readonly settings: QueueSettings;
  readonly state: QueueState;
}

export const rowsOfQueue = (queue: string, { pushAt }: QueueState): readonly OrderRow[] =>
  pushAt === null ? [] : [rowIn(wholeNamespace, "pushTimers", pushAt, queue)];

/** Called at the end of each command that has opened the queue. @returns its new state. */
export function withPushTimer(order: JobOrder, queue: Queue, now: number): QueueState {
  const pushAt = pushTime(order, queue, now);
  if (pushAt === queue.state.pushAt) return queue.state;
  const state = { ...queue.state, pushAt };
  order.replace(rowsOfQueue(queue.name, queue.state), rowsOfQueue(queue.name, state));
  return state;
}

function pushTime(order: JobOrder, { name, settings, state }: Queue, now: number): number | null {
  if (settings.push === null || state.waiting === 0 || state.running >= (settings.concurrency ?? Infinity)) return null;
  // Only a claim looks at parked groups after their limit has changed.
  if (state.perGroup !== settings.perGroup || order.first(name, "groups") !== null) return now;
  return order.first(name, "delayed")?.rank ?? null;
}
