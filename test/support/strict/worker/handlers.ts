/**
 * The export `Jobs` of the code under test. Each call is an invocation of its own. It continues its caller's chain, and
 * counts as a subrequest and as one of the Workers of the caller's request, but takes no connection.
 */
import { exports, WorkerEntrypoint } from "cloudflare:workers";
import { currentHost, Host } from "./host.ts";
import { isolateOf, type Env } from "./isolates.ts";
import type { Identity } from "./state.ts";

export class Jobs extends WorkerEntrypoint<Env> {
  async invoke(identity: Identity, depth: number, method: string, args: readonly unknown[]): Promise<unknown> {
    const host = new Host(identity);
    const isolate = isolateOf(identity, this.env);
    const waitUntil = (work: Promise<unknown>): void => this.ctx.waitUntil(Promise.race([work, host.ended]));
    host.invoked(depth);
    try {
      return await host.run(() => {
        const inner = new isolate.exports.Jobs({ waitUntil, exports: limitedExports }, isolate.env);
        return inner[method]?.(...args);
      });
    } finally {
      host.responded();
    }
  }
}

async function call(method: string, args: readonly unknown[]): Promise<unknown> {
  const host = currentHost();
  if (host === undefined) throw new Error(`${method} was called outside of a request or an object`);
  const wrapper = (exports as unknown as { readonly Jobs: Pick<Jobs, "invoke"> }).Jobs;
  // RPC would run a callback outside of its host, and so with another clock.
  const bound = args.map((arg) =>
    typeof arg === "function"
      ? (...given: unknown[]): unknown => host.run((): unknown => Reflect.apply(arg, null, given))
      : arg,
  );
  return host.delivered(wrapper.invoke({ ...host.identity, kind: "jobs" }, host.callWorker(), method, bound));
}

/** `ctx.exports` as Synod's code sees it. */
export const limitedExports = {
  Jobs: {
    fetch: async (url: string): Promise<unknown> => call("fetch", [new Request(url)]),
    run: async (...args: readonly unknown[]): Promise<unknown> => call("run", args),
  },
};
