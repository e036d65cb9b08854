/** A lease that this client renews. Its keys are deleted when it ends. */
import { asyncDispose } from "../lifetime/dispose.ts";
import type { LeaseGrantedJson } from "../json-types.ts";
import { exchange } from "../transport/resource.ts";
import type { Transport } from "../transport/transport.ts";
import { Hold, refreshed, type Grant } from "./hold.ts";
import { countArguments } from "../arguments/surplus.ts";

/** A lease that the library renews in the background. */
export interface Lease {
  /** The id of the lease. Attach a key with `put(key, value, { lease: lease.id })`. */
  readonly id: string;
  /** Aborts when the lease is lost or released. If renewals fail, the signal aborts before the lease can expire. */
  readonly signal: AbortSignal;
  /**
   * The time at which `signal` will abort if no further renewal succeeds. Each renewal moves this time forward. You can
   * compare it with `Date.now()`.
   */
  readonly deadline: number;
  /**
   * Revokes the lease, and deletes the keys that are attached to the lease. The call never rejects.
   * @returns True if Synod has revoked the lease. False if the lease was already lost, or if Synod has not responded
   * within 2 s. The library then keeps trying in the background, as it does for a lock.
   */
  release(): Promise<boolean>;
  /** Calls `release` at the end of an `await using` block. */
  [asyncDispose](): Promise<void>;
}

export async function holdLease(transport: Transport, ttl: number, signal: AbortSignal | undefined): Promise<Lease> {
  const until = performance.now() + transport.timeoutMs;
  const { json, sent } = await exchange(transport, "POST", "/leases", { ttl }, { signal });
  const { id } = json as LeaseGrantedJson;
  const first: Grant = {
    title: `the lease ${id}`,
    path: `/leases/${id}`,
    lost: "lease-not-found",
    ttlMs: ttl * 1000,
    sent,
  };
  const hold = new Hold(transport, await refreshed(transport, first, signal, until));
  const lease: Lease = {
    id,
    get signal() {
      return hold.signal;
    },
    get deadline() {
      return hold.deadline;
    },
    release: async () => hold.release(),
    [asyncDispose]: async () => {
      await hold.release();
    },
  };
  countArguments("lease", lease, { release: 0 });
  return lease;
}
