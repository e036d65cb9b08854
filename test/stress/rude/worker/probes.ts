/** Lets the driver examine the objects of a Worker. No request of a rude client passes through this code. */
import type { Bindings } from "../../../../workers/bindings.ts";

type Kind = "ACCEPTOR" | "CHECKER" | "CLOCK" | "REPLICA";
type Fetch = (request: Request, env: Bindings, ctx: ExecutionContext) => Promise<Response> | Response;

/** The objects that have started in this process, by their ids. */
const started = new Map<string, Kind>();

/** Adds the method `tick`, which returns when a new timer of the object has fired. */
export function probed<Class extends new (ctx: DurableObjectState, env: Bindings) => object>(
  kind: Kind,
  Base: Class,
): Class {
  const Parent: new (ctx: DurableObjectState, env: Bindings) => object = Base;
  return class Probed extends Parent {
    constructor(ctx: DurableObjectState, env: Bindings) {
      super(ctx, env);
      // The constructor of a deleted object returns a tombstone, which has no timers.
      if (this instanceof Probed) started.set(ctx.id.toString(), kind);
      else started.delete(ctx.id.toString());
    }

    async tick(): Promise<void> {
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
  } as unknown as Class;
}

/** @returns the kinds of all objects, and of those whose timer has not fired within two seconds. */
async function tickAll(env: Bindings): Promise<Response> {
  const late = new Map(started);
  const ticks = [...started].map(async ([id, kind]) => {
    const objects = env[kind] as DurableObjectNamespace;
    await (objects.get(objects.idFromString(id)) as unknown as { tick: () => Promise<void> }).tick();
    late.delete(id);
  });
  await Promise.race([Promise.allSettled(ticks), scheduler.wait(2000)]);
  return Response.json({ all: [...started.values()], late: [...late.values()] });
}

/** Adds `/_probe/timers`, and the header `Probe-Home`, which names the region whose replica the gateway asks first. */
export const withProbes =
  (serve: Fetch): Fetch =>
  (request, env, ctx) => {
    if (request.url.endsWith("/_probe/timers")) return tickAll(env);
    const home = request.headers.get("probe-home");
    return serve(request, home === null ? env : { ...env, SYNOD_HOME: home }, ctx);
  };
