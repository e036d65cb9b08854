/** Reads from a replica what is in progress, and when the next thing is due. */
import { partsOf } from "../../src/store/jobs/storage/keys.ts";
import { jobPrefixes } from "../../src/store/shared/key-space.ts";
import type { Store } from "../../src/store/store.ts";
import type { ByteString } from "../../src/support/brand.ts";
import type { Instance } from "./objects.ts";

export interface Agenda {
  readonly namespace: string;
  readonly slot: number;
  /** When time must stop next, by the test's clock. */
  readonly nextAt: number;
  /** Whether a timer of a run, a schedule or a queue is due. */
  readonly hasDueTimer: boolean;
  /** Whether a lease has outlived its ttl. Synod ends it a moment later. */
  readonly hasDueLease: boolean;
  /** `name` includes the namespace. `claims` changes with each new attempt. */
  readonly queues: readonly { name: string; claims: number; isRunning: boolean; isReady: boolean }[];
}

/** Must be called inside the object. @returns null for an object that is no replica, or has no data. */
export function agendaOf(instance: Instance): Agenda | null {
  const executor = instance.observed.executor?.();
  if (executor === undefined) return null;
  // An alarm starts an evicted replica. Any event lets a running one notice the time.
  if (executor.running === null) executor.alarm(null);
  else
    executor.request(
      executor.running.row,
      () => ({ type: "wake" }),
      () => undefined,
    );
  if (executor.running === null) return null;
  const { core, store, row } = executor.running;
  const now = core.logNow ?? Date.now();
  const timerInMs =
    Math.min(...(["runTimers", "scheduleTimers", "queueTimers"] as const).map((list) => store.firstTimer(list))) - now;
  const queues = [...queuesOf(store)].map((queue) => ({ queue, inMs: store.claimable(queue, now).inMs ?? Infinity }));
  const waits = [timerInMs, store.firstTimer("pushTimers") - now, ...queues.map(({ inMs }) => inMs)];
  const leaseDue = store.nextDue();
  // E4: a lease gets a second ttl if the replicas miss the alarms before its end. All other alarms may be late.
  const leaseAlarmAt = leaseDue === null ? Infinity : (instance.alarmAt ?? Infinity);
  return {
    namespace: row.namespace,
    slot: store.appliedSlot,
    nextAt: Math.min(leaseAlarmAt, Date.now() + Math.min(...waits.filter((ms) => ms > 0))),
    hasDueTimer: timerInMs <= 0,
    hasDueLease: leaseDue !== null && leaseDue - instance.observed.limits.store.maxSkewMs <= now,
    queues: queues.map(({ queue, inMs }) => {
      const { claims, running } = store.queue(queue).state;
      return { name: `${row.namespace}/${queue}`, claims, isRunning: running > 0, isReady: inMs === 0 };
    }),
  };
}

function* queuesOf(store: Store): Generator<string> {
  const prefix = jobPrefixes["queue-state"];
  for (let after: ByteString | undefined = prefix; after !== undefined;) {
    const page = store.list({ prefix, after, limit: 1000, maxBytes: Infinity });
    if (page.type !== "page") return;
    yield* page.entries.flatMap(({ key }) => partsOf(key)?.queue ?? []);
    after = page.more ? page.entries.at(-1)?.key : undefined;
  }
}
