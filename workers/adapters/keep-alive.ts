/**
 * Keeps a request alive for the calls of objects that it has made (SPEC W5). The end of a request cancels its open calls.
 * If one of them has only just reached its object, workerd stops the timers of that object for good
 * (docs/internals/platform.md). So each function that uses an object's stub takes a `Caller`, and passes its call here.
 */
import type { Bindings } from "../bindings.ts";

/** The request or the object that makes a call. */
export interface Caller {
  readonly env: Bindings;
  /** The platform's `waitUntil`. */
  readonly afterwards: (work: Promise<unknown>) => void;
}

export const callerOf = (env: Bindings, execution: Pick<ExecutionContext, "waitUntil">): Caller => ({
  env,
  afterwards: (work) => execution.waitUntil(work),
});

const ignore = (): void => undefined;

/** The caller lasts until `answer` has settled. Its response does not wait for that. */
export function keepAlive<Answer>({ afterwards }: Caller, answer: Promise<Answer>): Promise<Answer> {
  afterwards(answer.then(ignore, ignore));
  return answer;
}
