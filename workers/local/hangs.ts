/**
 * Hangs the Durable Objects of a region, where all regions share one isolate. A hung object stays inside
 * `blockConcurrencyWhile`, so the runtime gives it no call, reply, timer or alarm until the region resumes.
 */
import { hangKey } from "../../src/support/test-hooks.ts";
import type { Hangable } from "../objects/shared/observed.ts";

/** The runtime resets an object whose `blockConcurrencyWhile` takes 30 s. So a hang consists of shorter blocks. */
const blockMs = 20_000;
const pollMs = 10;

/** The methods that this module adds to each object. */
interface Added {
  beginHang(): Promise<void>;
  untilResumed(region: string): Promise<void>;
}

const hung = new Set<string>();
/** The objects that have started, by id. This holds no instance, so that an evicted one can be collected. */
const started = new Map<string, { readonly name: string; readonly objects: Hangable["objects"] }>();
/** The ids of the objects that are inside a block. */
const blocked = new Set<string>();

/** The name of each object has its region in the second place. */
const regionIn = (name: string): string => name.split("/")[1] ?? "";

export const isHung = (region: string): boolean => hung.has(region);
export const isAnyHung = (): boolean => hung.size > 0;
export const isObjectHung = ({ id }: DurableObjectState): boolean => hung.has(regionIn(id.name ?? ""));

/** Must be called before the first request. */
export const allowHangs = (): void => void Reflect.set(globalThis, hangKey, created);

/** The protected members of `DurableObject`. */
interface Inside {
  readonly ctx: DurableObjectState;
  readonly env: { readonly CLOCK: DurableObjectNamespace };
}

const added = {
  beginHang(this: Inside): void {
    void blockWhileHung(this);
  },
  async untilResumed(region: string): Promise<void> {
    const timeout = AbortSignal.timeout(blockMs);
    while (hung.has(region) && !timeout.aborted) await scheduler.wait(pollMs);
  },
};

function created({ object, ctx, objects }: Hangable): void {
  // RPC reaches only the methods of a prototype.
  Object.assign(Object.getPrototypeOf(object) as object, added);
  const { name = "" } = ctx.id;
  started.set(ctx.id.toString(), { name, objects });
  // An earlier instance may have ended inside a block.
  blocked.delete(ctx.id.toString());
  void blockWhileHung(object as Inside);
}

async function blockWhileHung({ ctx, env }: Inside): Promise<void> {
  const { name = "" } = ctx.id;
  while (isObjectHung(ctx)) {
    blocked.add(ctx.id.toString());
    // A timer of this object would wait behind those that are blocked. So an object without a region does the waiting.
    const waiter = env.CLOCK.getByName("waiter") as unknown as Added;
    await ctx.blockConcurrencyWhile(async () => waiter.untilResumed(regionIn(name)).catch(() => undefined));
    blocked.delete(ctx.id.toString());
  }
}

/** Resolves when every object of the region is blocked. */
export async function hang(region: string): Promise<void> {
  hung.add(region);
  const running = [...started].filter(([id, { name }]) => regionIn(name) === region && !blocked.has(id));
  await Promise.all(
    running.map(async ([id, { name, objects }]) => {
      const call = { hasFailed: false };
      // The reply may wait for the end of the hang. If the call fails, the object blocks at its next start.
      (objects.getByName(name) as Added).beginHang().catch(() => (call.hasFailed = true));
      while (hung.has(region) && !blocked.has(id) && !call.hasFailed) await scheduler.wait(1);
    }),
  );
}

export const resume = (region: string): void => void hung.delete(region);
export const resumeAll = (): void => hung.clear();
