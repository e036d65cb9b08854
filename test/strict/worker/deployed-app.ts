/** A user's Worker that a test can observe. If the bundler defines `SEPARATE`, it calls Synod through a binding. */
import { Synod, type Binding, type JobHandlers } from "../../../src/client/index.ts";
import type { ObjectAddress } from "../../../workers/adapters/port.ts";
import type { Given } from "../../../workers/defaults.ts";
import { jobs, local, Replica as SynodReplica, under } from "../../../workers/package.ts";

export { Acceptor, Checker, Clock } from "../../../workers/package.ts";

declare const SEPARATE: boolean | undefined;
const isSeparate = typeof SEPARATE === "boolean";

type Env = Given & { readonly SYNOD: Binding };

/** The region that first got a call with each key of the form `traced-NAME`. */
const firstCalled: Record<string, string> = {};

export class Replica extends SynodReplica {
  override async fromClient(address: ObjectAddress, message: string): Promise<string> {
    for (const [key] of message.matchAll(/traced-[a-z]+/g)) firstCalled[key] ??= address.region;
    return super.fromClient(address, message);
  }
}

const handlers: JobHandlers<Env> = {
  reads: async (_job, _env, synod) => synod.get("traced-handler"),
};

export const Jobs = jobs<Env, typeof handlers>(handlers, {
  namespaces: ["shop-*"],
  ...(isSeparate && { synod: (env: Env) => ({ binding: env.SYNOD, token: env.SYNOD_TOKEN }) }),
});

export default {
  async fetch(request: Request, env: Env, ctx: ExecutionContext): Promise<Response> {
    const { pathname, search, searchParams } = new URL(request.url);
    const [, action, name = ""] = pathname.split("/");
    if (action === "first-called") return Response.json(firstCalled[name] ?? null);
    if (action === "visit") {
      const near = searchParams.has("near") ? request : undefined;
      const options = { near, token: env.SYNOD_TOKEN, namespace: `shop-${name}`, timeout: 120 };
      return Response.json(await new Synod(isSeparate ? env.SYNOD : local(env, ctx), options).get(name));
    }
    // A service binding sends its paths without the prefix.
    const prefixed = action === "synod" ? request : new Request(`http://synod/synod${pathname}${search}`, request);
    return under("/synod", prefixed, env, ctx) ?? new Response(null, { status: 404 });
  },
};
