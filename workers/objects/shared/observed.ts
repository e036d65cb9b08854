/** Shows a Durable Object to `workers/testing` and `workers/local`. Does nothing without that code (decision 0075). */
import { limits } from "../../../src/support/limits.ts";
import { hangKey, testObserver } from "../../../src/support/test-hooks.ts";
import { isolateMemory } from "../../isolate/memory.ts";

export interface Hangable {
  readonly object: object;
  readonly ctx: DurableObjectState;
  readonly objects: { get(id: DurableObjectId): unknown; getByName(name: string): unknown };
}

export interface Observed<Executor> extends Hangable {
  readonly object: { alarm(): Promise<void> };
  /** Only of a replica, and only after its constructor has returned. */
  readonly executor?: () => Executor;
  /** The code for tests is another bundle, so it cannot import these two. */
  readonly memory: typeof isolateMemory;
  readonly limits: typeof limits;
}

export const showToHangs = (object: Hangable): void =>
  (Reflect.get(globalThis, hangKey) as ((object: Hangable) => void) | undefined)?.(object);

export function showToTests<Executor = never>(object: Omit<Observed<Executor>, "memory" | "limits">): void {
  testObserver<Observed<Executor>>()?.created({ ...object, memory: isolateMemory, limits });
  showToHangs(object);
}
