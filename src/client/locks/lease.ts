/** A lease that this client renews. Its keys are deleted when it ends. */
import { asyncDispose } from "../dispose.ts";
import type { LeaseGrantedJson } from "../json-types.ts";
import { exchange } from "../transport/resource.ts";
import type { Transport } from "../transport/transport.ts";
import { Hold, refreshed, type Grant } from "./hold.ts";

export interface Lease {
  /** For `put(key, value, { lease: lease.id })`. */
  readonly id: string;
  /** Aborts before the lease can end, or when it is released. */
  readonly signal: AbortSignal;
  /** When `signal` aborts at the latest unless a renewal succeeds, in ms since 1970. */
  readonly deadline: number;
  /** Ends the lease and deletes its keys. Never rejects. @returns whether Synod confirmed that it still existed. */
  release(): Promise<boolean>;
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
  return {
    id,
    get signal() {
      return hold.signal;
    },
    get deadline() {
      return hold.deadline;
    },
    release: async () => hold.release(),
    [asyncDispose]: async () => void (await hold.release()),
  };
}
