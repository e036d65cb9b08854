/**
 * Lets the clients of one Worker share what they remember, such as cached keys or the instances of a service.
 *
 * A Worker often makes a client for each request, so a cache inside the client would always be empty. The caches are
 * kept here instead. Two clients share one only if Synod would give both the same responses: they have the same
 * address, namespace and headers, and send through the same binding or through the platform's `fetch`.
 */
import { Lru } from "../../support/memory/lru.ts";
import { testEpoch } from "../../support/test-hooks.ts";
import { isInWorker } from "./runtime.ts";
import type { Transport } from "./transport.ts";

interface Memory {
  /** The result of `testEpoch` when the memory was created. It changes when a test skips time or deletes all data. */
  readonly epoch: number;
}

/** The most combinations of address, namespace and token for which a Worker keeps memories, for each `fetch`. */
const mostOrigins = 64;

/** What equal clients share: one memory of each class. */
type Memories = Map<object, Memory>;

/** By binding or `fetch`, and then by address, namespace and headers. */
const shared = new WeakMap<object, Lru<Memories>>();

/** @returns the client's memory of the class `kind`. Outside a Worker, or with a program's own `fetch`, it is a new one. */
export function sharedMemory<Kind extends Memory>({ origin }: Transport, kind: new () => Kind): Kind {
  if (origin === null || !isInWorker()) return new kind();

  const origins = shared.get(origin.through) ?? new Lru<Memories>(mostOrigins);
  const memories = origins.get(origin.address) ?? new Map<object, Memory>();
  const known = memories.get(kind);
  const memory = known instanceof kind && known.epoch === testEpoch() ? known : new kind();

  origins.set(origin.address, memories.set(kind, memory));
  shared.set(origin.through, origins);
  return memory;
}
