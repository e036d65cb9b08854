/** What the clients of one Worker remember together. A Worker often makes a client for each request. */
import { Lru } from "../../support/memory/lru.ts";
import { testEpoch } from "../../support/test-hooks.ts";
import { isInWorker } from "./runtime.ts";
import type { Transport } from "./transport.ts";

interface Memory {
  /** The result of `testEpoch` when the memory was created. */
  readonly epoch: number;
}

/** The most combinations of address, namespace and token for which a Worker keeps memories, for each `fetch`. */
const mostOrigins = 64;

const shared = new WeakMap<object, Lru<Map<object, Memory>>>();

/**
 * In a Worker, clients get the same memory if they send equal requests through the same binding, or through the
 * platform's `fetch`. Any other client gets a new one.
 */
export function sharedMemory<Kind extends Memory>({ origin }: Transport, kind: new () => Kind): Kind {
  if (origin === null || !isInWorker()) return new kind();
  const origins = shared.get(origin.through) ?? new Lru<Map<object, Memory>>(mostOrigins);
  const memories = origins.get(origin.address) ?? new Map<object, Memory>();
  const known = memories.get(kind);
  const memory = known instanceof kind && known.epoch === testEpoch() ? known : new kind();
  origins.set(origin.address, memories.set(kind, memory));
  shared.set(origin.through, origins);
  return memory;
}
