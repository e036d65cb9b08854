/** Shows a Durable Object to `workers/testing` and `workers/local`. Does nothing without that code (decision 0075). */
import { limits } from "../../../src/support/limits.ts";
import { hangKey, testObserver } from "../../../src/support/test-hooks.ts";
import { isolateMemory } from "../../isolate/memory.ts";
import type { ReplicaExecutor } from "../replica/replica-executor.ts";

export interface Hangable {
  readonly object: object;
  readonly ctx: DurableObjectState;
  readonly objects: { get(id: DurableObjectId): unknown; getByName(name: string): unknown };
}

export interface Observed extends Hangable {
  readonly object: { alarm(): Promise<void> };
  /** Only of a replica, and only after its constructor has returned. */
  readonly executor?: () => ReplicaExecutor;
  /** The code for tests is another bundle, so it cannot import these two. */
  readonly memory: typeof isolateMemory;
  readonly limits: typeof limits;
}

export const showToHangs = (object: Hangable): void =>
  (Reflect.get(globalThis, hangKey) as ((object: Hangable) => void) | undefined)?.(object);

export function showToTests(object: Omit<Observed, "memory" | "limits">): void {
  testObserver<Observed>()?.created({ ...object, memory: isolateMemory, limits });
  showToHangs(object);
}
