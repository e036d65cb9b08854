/** Writes a key that expires. It gets a lease of its own, which nobody renews. */
import { SynodError } from "../error.ts";
import { releaseMs } from "../locks/hold.ts";
import { grant } from "../locks/lease.ts";
import type { Request, Transport } from "../transport.ts";

/** @param write writes the key under the lease, within the time that is left. */
export async function withLease<Result>(
  transport: Transport,
  ttl: number,
  limits: Pick<Request, "fence" | "signal">,
  write: (lease: string, timeoutMs: number) => Promise<Result>,
): Promise<Result> {
  const until = performance.now() + transport.timeoutMs;
  for (;;) {
    const { granted } = await grant(transport, { ttl }, { ...limits, timeoutMs: until - performance.now() }).catch(
      (error: unknown) => {
        throw SynodError.is(error) && error !== limits.signal?.reason ? error.withOutcome("not-applied") : error;
      },
    );
    try {
      return await write(granted.id, until - performance.now());
    } catch (error) {
      if (!SynodError.is(error) || error.outcome !== "not-applied") throw error;
      // The lease has ended during an outage.
      if (error.code === "lease-not-found" && performance.now() < until) continue;
      const path = `/leases/${granted.id}`;
      void transport.track(transport.send({ method: "DELETE", path, repeatable: "same-effect", timeoutMs: releaseMs }));
      throw error;
    }
  }
}
