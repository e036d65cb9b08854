/**
 * The commands with which replicas end what has fallen due. A timer, a read and another replica may all find the same
 * work. They give it the same command id, so the leader's queue and the stored outcomes keep copies out of the log.
 * Upholds E21 and E22.
 */
import { operationCodec } from "../../store/commands/operation-table.ts";
import type { Lease } from "../../store/engine/leases/lease.ts";
import type { Command, Operation } from "../../store/shared/command.ts";
import type { Store } from "../../store/store.ts";
import { logTime, requestId } from "../../support/brand.ts";
import { Hash } from "../../support/hash.ts";
import { limits } from "../../support/limits.ts";

/**
 * @param now an estimate of the log time.
 * @param subject tells the work apart, if the operation does not.
 */
export function dueCommand(store: Store, now: number, operation: Operation, subject = ""): Command {
  const hash = new Hash();
  hash.add(JSON.stringify(operationCodec.pack(operation)), subject);
  const deadline = logTime(Math.max(Math.ceil(now), store.logTime) + limits.store.commandLifeMs);
  // An earlier attempt may have been too early for the leader's clock, or have done only a part of the work.
  for (let attempt = 1; ; attempt += 1) {
    const id = requestId(`expire/${hash.hex()}/${attempt}`);
    if (store.remembered(id) === null) return { id, deadline, operation };
  }
}

/** The commands that end these expired key leases, of which there are at most `fewExpiredKeys`. */
export function endsOfKeys(store: Store, now: number, leases: readonly Lease[]): readonly Command[] {
  if (leases.length > limits.store.singleExpiries)
    return [dueCommand(store, now, { type: "expire-keys", leases: leases.map(({ id }) => id) })];
  return leases.map(({ id, renewal }) => dueCommand(store, now, { type: "expire", lease: id, renewal }));
}

/** The commands that end the next batch of the key leases that have expired at a log time. */
export function endsOfOldestKeys(store: Store, at: number): readonly Command[] {
  const { singleExpiries } = limits.store;
  const oldest = store.expiredKeyLeases(at, singleExpiries + 1);
  if (oldest.length <= singleExpiries) return endsOfKeys(store, at, oldest);
  return [dueCommand(store, at, { type: "expire-keys", leases: [] }, oldest[0]?.id)];
}
