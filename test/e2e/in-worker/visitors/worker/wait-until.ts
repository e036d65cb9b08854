/**
 * Cloudflare ends the work of `waitUntil` 30 s after the response, or after the visitor has left. workerd never does. So
 * this wrapper gives the runtime promises that settle at that time, and the runtime then cancels the request itself.
 */
import { AsyncLocalStorage } from "node:async_hooks";

type WaitUntil = (work: Promise<unknown>) => void;

interface App {
  fetch(request: Request, env: unknown, ctx: ExecutionContext): Promise<Response> | Response;
}

declare const process: { getBuiltinModule: (name: string) => { readonly waitUntil: WaitUntil } };

const limitMs = 30_000;
const currentWaitUntil = new AsyncLocalStorage<WaitUntil>();

// The library prefers the `waitUntil` of the platform's module. Durable Objects have no limit, and keep the original.
const getBuiltinModule = process.getBuiltinModule.bind(process);
process.getBuiltinModule = (name) => {
  const waitUntil = currentWaitUntil.getStore();
  return name === "cloudflare:workers" && waitUntil !== undefined ? { waitUntil } : getBuiltinModule(name);
};

export function withLimitedWaitUntil(app: App): App {
  return {
    ...app,
    async fetch(request, env, ctx) {
      const limit = Promise.withResolvers<void>();
      const startLimit = (): void => void setTimeout(limit.resolve, limitMs);
      request.signal.addEventListener("abort", startLimit);

      const original = ctx.waitUntil.bind(ctx);
      const waitUntil: WaitUntil = (work) => original(Promise.race([work, limit.promise]));
      ctx.waitUntil = waitUntil;
      return currentWaitUntil.run(waitUntil, async () => app.fetch(request, env, ctx)).finally(startLimit);
    },
  };
}
