/** A user's Worker that a test can observe and restart. If the bundler defines `SEPARATE`, it calls Synod through a binding. */
import { Synod, type Binding, type JobHandlers, type RunningJob } from "../../../../src/client/index.ts";
import type { ObjectAddress, OnAlive } from "../../../../workers/adapters/port.ts";
import type { Given } from "../../../../workers/defaults.ts";
import { Acceptor as SynodAcceptor, jobs, local, Replica as SynodReplica, under } from "../../../../workers/package.ts";
import { failingHandlers } from "../../failing-handlers.ts";

export { Checker, Clock } from "../../../../workers/package.ts";

declare const SEPARATE: boolean | undefined;
const isSeparate = typeof SEPARATE === "boolean";

type Env = Given & { readonly SYNOD: Binding };

/** The region that first got a call with each key of the form `traced-NAME`. */
const firstCalled: Record<string, string> = {};

export class Acceptor extends SynodAcceptor {
  restart(): void {
    this.ctx.abort("restarted by the test");
  }
}

export class Replica extends SynodReplica {
  restart(): void {
    this.ctx.abort("restarted by the test");
  }

  override async fromClient(address: ObjectAddress, message: string, onAlive?: OnAlive): Promise<string> {
    for (const [key] of message.matchAll(/traced-[a-z]+/g)) firstCalled[key] ??= address.region;
    return super.fromClient(address, message, onAlive);
  }
}

/** Restarts all acceptors and replicas of a namespace. Handlers go on, as they do during a deployment. */
async function restart({ REPLICA, ACCEPTOR }: Env, namespace: string): Promise<number> {
  const calls = [REPLICA, ACCEPTOR].flatMap((objects) =>
    ["wnam", "enam", "weur"].map(async (region) => {
      const stub: unknown = objects?.get(objects.idFromName(`${namespace}/${region}`), { retry: { maxRetries: 0 } });
      return (stub as { restart(): Promise<void> }).restart();
    }),
  );
  return (await Promise.allSettled(calls)).filter(({ status }) => status === "rejected").length;
}

/** The ids of the jobs, once for each time that a handler has begun, has run to its end, or was announced as failed. */
const seen = { started: [] as string[], finished: [] as string[], failed: [] as string[] };

/** The errors that `onFailure` got, by queue. */
const errors: Record<string, string[]> = {};

/** A queue whose jobs last as many ms as their data says. A job that waits for its lease outlasts the test. */
const lasting = (work: (job: RunningJob<number>) => Promise<void>): JobHandlers<Env>[string] => ({
  attempts: 1,
  lease: 600,
  concurrency: 8,
  async handler(job: RunningJob<number>) {
    seen.started.push(job.id);
    await work(job);
    seen.finished.push(job.id);
    return job.id;
  },
});

const handlers: JobHandlers<Env> = {
  ...failingHandlers,
  ignores: lasting(async (job) => scheduler.wait(job.data)),
  obeys: lasting(async (job) => scheduler.wait(job.data, { signal: job.signal })),
  logs: lasting(async (job) => {
    console.log("working on", job);
    await scheduler.wait(job.data);
  }),
  spreads: lasting(async (job) => scheduler.wait({ ...job }.data)),
  counts: lasting(async (job) => {
    await scheduler.wait(job.data);
    job.withResult({ writes: [{ add: { key: "counted", by: 1 } }] });
  }),
  reads: async (_job, _env, synod) => synod.get("traced-handler"),
};

/** What the test has broken: a method of `Jobs`, or the handlers' `token`. */
let broken = "";

export const Jobs = jobs<Env, typeof handlers>(handlers, {
  namespaces: ["shop-*"],
  onFailure({ id, queue, error }) {
    seen.failed.push(id);
    (errors[queue] ??= []).push(String(error));
  },
  ...(isSeparate && {
    synod: (env: Env) => ({ binding: env.SYNOD, token: broken === "token" ? "wrong" : env.SYNOD_TOKEN }),
  }),
});

const methods = Jobs.prototype as Record<"fetch" | "run", (...args: unknown[]) => unknown>;
for (const name of ["fetch", "run"] as const) {
  const method = methods[name];
  methods[name] = function (...args) {
    if (broken === name) throw new Error(`${name} is broken`);
    return method.apply(this, args);
  };
}

export default {
  async fetch(request: Request, env: Env, ctx: ExecutionContext): Promise<Response> {
    const { pathname, search, searchParams } = new URL(request.url);
    const [, action, name = ""] = pathname.split("/");
    if (action === "first-called") return Response.json(firstCalled[name] ?? null);
    if (action === "restart") return Response.json(await restart(env, name));
    if (action === "break") return Response.json((broken = name));
    if (action === "errors") return Response.json(errors[name] ?? []);
    if (action === "seen") return Response.json(seen);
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
