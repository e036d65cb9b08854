/** What all `Service` objects of a client remember together, so that a program need not keep one object. */
import { testEpoch } from "../../support/test-hooks.ts";
import { SharedLists } from "../cache/shared-lists.ts";
import type { InstanceJson } from "../json-types.ts";
import { sharedMemory } from "../transport/shared-memory.ts";
import type { Transport } from "../transport/transport.ts";
import { Failures } from "./failures.ts";

class ServiceMemory {
  readonly epoch = testEpoch();
  readonly failures = new Failures();
  readonly lists = new SharedLists<InstanceJson>();
}

const memories = new WeakMap<Transport, ServiceMemory>();

export function memoryOf(transport: Transport): ServiceMemory {
  const known = memories.get(transport);
  const memory = known !== undefined && known.epoch === testEpoch() ? known : sharedMemory(transport, ServiceMemory);
  memories.set(transport, memory);
  return memory;
}
