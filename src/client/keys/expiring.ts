/** Writes a key that expires. A server before 0.5.0 refuses the field `ttl`, and gets a lease and a put instead. */
import { isUnknownTtl, SynodError } from "../error.ts";
import type { LeaseGrantedJson } from "../json-types.ts";
import { releaseMs } from "../locks/giving-up.ts";
import { exchange } from "../transport/resource.ts";
import type { Request, Transport } from "../transport/transport.ts";

interface Writes<Result> {
  readonly withTtl: () => Promise<Result>;
  /** Writes the key under the lease, within the time that is left. */
  readonly withLease: (lease: string, timeoutMs: number) => Promise<Result>;
}

/** When each client's server last refused a ttl, by `performance.now()`. */
const refusedAt = new WeakMap<Transport, number>();
/** After this time the library sends a ttl again, because the server may have been upgraded. */
const refusalMs = 60_000;

export async function putExpiring<Result>(
  transport: Transport,
  ttl: number,
  limits: Pick<Request, "fence" | "signal">,
  writes: Writes<Result>,
): Promise<Result> {
  const began = performance.now();
  try {
    if (began >= (refusedAt.get(transport) ?? -Infinity) + refusalMs) return await writes.withTtl();
  } catch (error) {
    if (!SynodError.is(error) || !isUnknownTtl(error)) throw error;
    refusedAt.set(transport, performance.now());
    // During a deployment, a newer gateway may have applied an earlier attempt.
    if (error.outcome === "unknown") throw error;
  }
  return withLease(transport, ttl, limits, writes.withLease, began + transport.timeoutMs);
}

async function withLease<Result>(
  transport: Transport,
  ttl: number,
  limits: Pick<Request, "fence" | "signal">,
  write: Writes<Result>["withLease"],
  until: number,
): Promise<Result> {
  for (;;) {
    let id: string | undefined;
    try {
      const granted = await exchange(
        transport,
        "POST",
        "/leases",
        { ttl },
        { ...limits, timeoutMs: until - performance.now() },
      );
      ({ id } = granted.json as LeaseGrantedJson);
      return await write(id, until - performance.now());
    } catch (error) {
      if (!SynodError.is(error) || error === limits.signal?.reason) throw error;
      if (id === undefined) throw error.withOutcome("not-applied");
      // The lease expired before the write arrived, as during an outage. Retry with a new lease.
      if (error.code === "lease-not-found" && performance.now() < until) continue;
      if (error.outcome === "not-applied") {
        const path = `/leases/${id}`;
        void transport.track(
          transport.send({ method: "DELETE", path, repeatable: "same-effect", timeoutMs: releaseMs }),
        );
      }
      throw error;
    }
  }
}
