/** Reads from a replica what is in progress, and when the next thing is due. */
import { isInstanceLease } from "../../src/services/keys.ts";
import type { Lease } from "../../src/store/engine/leases/lease.ts";
import { partsOf } from "../../src/store/jobs/storage/keys.ts";
import { jobPrefixes } from "../../src/store/shared/key-space.ts";
import type { Store } from "../../src/store/store.ts";
import { instant, type ByteString, type LeaseId } from "../../src/support/brand.ts";
import { isHung } from "../local/hangs.ts";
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
  /** The leases of the registrations that were renewed at this stop. */
  readonly live: readonly LeaseId[];
  /** The registrations that were not, by namespace, lease and last renewal. */
  readonly unrenewed: readonly string[];
  /** `name` includes the namespace. `claims` changes with each new attempt. */
  readonly queues: readonly { name: string; claims: number; isRunning: boolean; isReady: boolean }[];
}

const mostLeases = 10_000;

/**
 * Must be called inside the object.
 * @param stoppedAt when this stop began.
 * @returns null for an object that is no replica, has no data, or can do nothing because a majority hangs.
 */
export function agendaOf(instance: Instance, stoppedAt: number): Agenda | null {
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
  if (core.regions !== null && core.regions.filter(isHung).length > core.regions.length / 2) return null;
  const now = core.logNow ?? Date.now();
  const timerInMs =
    Math.min(...(["runTimers", "scheduleTimers", "queueTimers"] as const).map((list) => store.firstTimer(list))) - now;
  const queues = [...queuesOf(store)].map((queue) => ({ queue, inMs: store.claimable(queue, now).inMs ?? Infinity }));
  const waits = [timerInMs, store.firstTimer("pushTimers") - now, ...queues.map(({ inMs }) => inMs)];
  // This call corrects `nextDue` after renewals.
  store.dueLeases(instant(now), 1);
  const leaseDue = store.nextDue();
  // E4: a lease gets a second ttl if the replicas miss the alarms before its end. All other alarms may be late.
  const leaseAlarmAt = leaseDue === null ? Infinity : (instance.alarmAt ?? Infinity);
  const leases = store.leases("instance/", 1).length === 0 ? [] : store.leases("", mostLeases);
  const isLive = ({ id, renewedAt, graced }: Lease): boolean =>
    isInstanceLease(id) && renewedAt >= stoppedAt && !graced;
  // Time need not stop for a live registration. After a jump, E4 keeps it until `advance` has renewed it.
  const ending = leases.filter((lease) => !isLive(lease));
  const endingAt = Math.min(store.firstKeyExpiry, ...ending.map((lease) => nextCheckpoint(lease, now)));
  const leaseAt = ending.length === leases.length ? leaseAlarmAt : Math.max(leaseAlarmAt, endingAt);
  return {
    namespace: row.namespace,
    slot: store.appliedSlot,
    nextAt: Math.min(leaseAt, Date.now() + Math.min(...waits.filter((ms) => ms > 0))),
    hasDueTimer: timerInMs <= 0,
    hasDueLease: leaseDue !== null && leaseDue - instance.observed.limits.store.maxSkewMs <= now,
    live: leases.filter(isLive).map(({ id }) => id),
    unrenewed: ending
      .filter(({ id }) => isInstanceLease(id))
      .map(({ id, renewal }) => `${row.namespace}/${id} ${renewal}`),
    queues: queues.map(({ queue, inMs }) => {
      const { claims, running } = store.queue(queue).state;
      return { name: `${row.namespace}/${queue}`, claims, isRunning: running > 0, isReady: inMs === 0 };
    }),
  };
}

/** The next checkpoint of E4, or the lease's end. */
const nextCheckpoint = ({ renewedAt, ttlMs, heldUntil }: Lease, now: number): number =>
  heldUntil ?? [1 / 2, 7 / 8].map((part) => renewedAt + ttlMs * part).find((at) => at > now) ?? renewedAt + ttlMs;

function* queuesOf(store: Store): Generator<string> {
  const prefix = jobPrefixes["queue-state"];
  for (let after: ByteString | undefined = prefix; after !== undefined;) {
    const page = store.list({ prefix, after, limit: 1000, maxBytes: Infinity });
    if (page.type !== "page") return;
    yield* page.entries.flatMap(({ key }) => partsOf(key)?.queue ?? []);
    after = page.more ? page.entries.at(-1)?.key : undefined;
  }
}
