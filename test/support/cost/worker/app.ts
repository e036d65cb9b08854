/**
 * An app with Synod inside, on the counting objects of `entry.ts`. Each request makes a new client and one operation, as in
 * the project of `synod init`. `../app.ts` starts it with the built library.
 */
import { Synod, type RunningJob } from "../../../../src/client/index.ts";
import type { Bindings } from "../../../../workers/bindings.ts";
import { complete } from "../../../../workers/defaults.ts";
import { jobs, local } from "../../../../workers/package.ts";
import counting, { add, Acceptor as CountingAcceptor, Replica as CountingReplica } from "./entry.ts";
import { passUntil, takeOverTime } from "./sleeping.ts";

export { Checker, Clock, Door } from "./entry.ts";

export class Acceptor extends CountingAcceptor {
  constructor(ctx: DurableObjectState, env: Bindings) {
    takeOverTime("ACCEPTOR", ctx);
    super(ctx, complete(env, ctx.exports));
  }
  async ring(): Promise<void> {
    await this.alarm();
  }
  evict(): void {
    this.ctx.abort();
  }
}

export class Replica extends CountingReplica {
  constructor(ctx: DurableObjectState, env: Bindings) {
    takeOverTime("REPLICA", ctx);
    super(ctx, complete(env, ctx.exports));
  }
  async ring(): Promise<void> {
    await this.alarm();
  }
  evict(): void {
    this.ctx.abort();
  }
}

const steps = {
  first: { queue: "work" },
  second: { queue: "work", after: ["first"] },
  third: { queue: "work", after: ["second"] },
} as const;

function poll(job: RunningJob): unknown {
  add("handled");
  return job.snooze(60);
}

/** Plays a handler that calls another service. */
async function waiting(): Promise<void> {
  await scheduler.wait(300);
  add("handled");
}

export const Jobs = jobs(
  { work: { concurrency: 64, handler: () => add("handled") }, poll, waiting },
  { workflows: { order: { steps } } },
);

const data = "x".repeat(300);

/** Each gets a name that differs between concurrent callers. */
const operations: Readonly<Record<string, (synod: Synod, name: string) => Promise<unknown>>> = {
  decision: async (synod) => synod.decide(crypto.randomUUID(), "red"),
  lookup: async (synod) => synod.service("web").instances(),
  get: async (synod, name) => synod.get(name),
  put: async (synod, name) => synod.put(name, "x"),
  ttl: async (synod) => synod.put(crypto.randomUUID(), "x", { ttl: 30 }),
  lock: async (synod, name) => (await synod.lock(name, { ttl: 30 })).release(),
  limit: async (synod, name) => synod.limit(name, { limit: 1_000_000, per: 3600 }),
  job: async (synod) => synod.enqueue("work", data),
  waiting: async (synod) => synod.enqueue("waiting", data),
  step: async (synod) => synod.workflow("order").start(data),
};

export default {
  async fetch(request: Request, env: Bindings, ctx: ExecutionContext): Promise<Response> {
    const [, prefix, action = "", argument = ""] = new URL(request.url).pathname.split("/");
    if (prefix !== "app") return counting.fetch(request, complete(env, ctx.exports), ctx);
    if (action === "until") await passUntil(Number(argument), env);
    else await operations[action]?.(new Synod(local(env, ctx), { timeout: 120 }), argument);
    return Response.json(Date.now());
  },
};
