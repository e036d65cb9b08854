/** Shows a Durable Object to `workers/testing`. Does nothing unless a test has loaded that code (decision 0075). */
import { limits } from "../../src/support/limits.ts";
import { testObserver } from "../../src/support/test-hooks.ts";
import { isolateMemory } from "../replica-client/memory.ts";
import type { ReplicaExecutor } from "./replica-executor.ts";

export interface Observed {
  readonly object: { alarm(): Promise<void> };
  readonly ctx: DurableObjectState;
  readonly objects: { get(id: DurableObjectId): unknown };
  /** Only of a replica, and only after its constructor has returned. */
  readonly executor?: () => ReplicaExecutor;
  /** The code for tests is another bundle, so it cannot import these two. */
  readonly memory: typeof isolateMemory;
  readonly limits: typeof limits;
}

export const showToTests = (object: Omit<Observed, "memory" | "limits">): void =>
  testObserver<Observed>()?.created({ ...object, memory: isolateMemory, limits });
