/** A lease that this client renews. Its keys are deleted when it ends. */
import { asyncDispose } from "../dispose.ts";
import type { LeaseGrantedJson, LeaseRequestJson } from "../json-types.ts";
import { jsonBody } from "../request.ts";
import type { Request, Transport } from "../transport.ts";
import { Hold, refreshed } from "./hold.ts";
import type { Grant } from "./hold.ts";

export interface Lease {
  /** For `put(key, value, { lease: lease.id })`. */
  readonly id: string;
  /** Aborts before the lease can end, or when it is released. */
  readonly signal: AbortSignal;
  /** When `signal` aborts at the latest unless a renewal succeeds, in ms since 1970 by this machine's clock. */
  readonly deadline: number;
  /** Ends the lease and deletes its keys. Never rejects. @returns whether Synod confirmed that it still existed. */
  release(): Promise<boolean>;
  [asyncDispose](): Promise<void>;
}

type Limits = Pick<Request, "fence" | "signal" | "timeoutMs">;

export async function grant(transport: Transport, body: LeaseRequestJson, limits: Limits) {
  const request = { method: "POST", path: "/leases", ...jsonBody(body), repeatable: "once", ...limits } as const;
  const { json, sent } = await transport.send(request);
  return { granted: json as LeaseGrantedJson, sent };
}

export async function holdLease(transport: Transport, ttl: number, signal: AbortSignal | undefined): Promise<Lease> {
  const until = performance.now() + transport.timeoutMs;
  const { granted, sent } = await grant(transport, { ttl }, { signal });
  const { id } = granted;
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
    signal: hold.signal,
    get deadline() {
      return hold.deadline;
    },
    release: async () => hold.release(),
    [asyncDispose]: async () => void (await hold.release()),
  };
}
