/** What all `Service` objects of a client remember together, so that a program need not keep one object. */
import { Lru } from "../../support/memory/lru.ts";
import { testEpoch } from "../../support/test-hooks.ts";
import { sharedMemory } from "../transport/shared-memory.ts";
import type { Transport } from "../transport/transport.ts";
import { Failures } from "./failures.ts";
import type { InstanceList } from "./instance-list.ts";

/** The most lookups whose lists are shared. */
const mostLists = 256;

class ServiceMemory {
  readonly epoch = testEpoch();
  readonly failures = new Failures();
  readonly #lists = new Lru<InstanceList>(mostLists);

  /** @returns the shared list for the same lookup. If there is none, `own` becomes that list. */
  share(own: InstanceList): InstanceList {
    const list = this.#lists.get(own.key) ?? own;
    list.isShared = true;
    this.#lists.set(own.key, list);
    return list;
  }
}

const memories = new WeakMap<Transport, ServiceMemory>();

export function memoryOf(transport: Transport): ServiceMemory {
  const known = memories.get(transport);
  const memory = known !== undefined && known.epoch === testEpoch() ? known : sharedMemory(transport, ServiceMemory);
  memories.set(transport, memory);
  return memory;
}
