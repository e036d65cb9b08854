/**
 * Lets an object restart itself from its storage, and logs and counts that (SPEC W7). The restart drops the object's last
 * writes, and its storage may be the cause. So the counts are kept in the isolate, and end with it.
 */
import type { ObjectKind } from "../../adapters/port.ts";
import { isResetByTest } from "../../adapters/refused-calls.ts";

export interface Restarts {
  readonly count: number;
  /** The cause of the last restart, as in the log. */
  readonly event: string;
  readonly agoMs: number;
}

/** By the object's id. */
const restarts = new Map<string, { readonly count: number; readonly event: string; readonly at: number }>();

/** @param event names the cause. @param row further fields for the log. */
export function restartObject(
  ctx: DurableObjectState,
  kind: ObjectKind,
  event: string,
  error: unknown,
  row?: object,
): void {
  // An event can still reach the instance that a test has ended. That is no restart, but its code must stop too.
  if (!isResetByTest(error)) {
    const id = ctx.id.toString();
    const count = (restarts.get(id)?.count ?? 0) + 1;
    restarts.set(id, { count, event, at: Date.now() });

    const line = { message: `${kind} stops`, event, object: ctx.id.name, count, row, error: String(error) };
    console.error(JSON.stringify(line));
  }
  ctx.abort(`the ${kind} starts again from its storage (${event})`);
}

/** For `/status`. Undefined if the object has not restarted itself in this isolate. */
export function restartsOf(ctx: DurableObjectState): Restarts | undefined {
  const last = restarts.get(ctx.id.toString());
  if (last === undefined) return undefined;
  // After the clock was set back, the restart lies in the future.
  return { count: last.count, event: last.event, agoMs: Math.abs(Date.now() - last.at) };
}
