/** An app that takes no precautions against visitors who leave. It has Synod inside, unless it has the binding `SYNOD`. */
import { DurableObject } from "cloudflare:workers";
import { Synod, type Binding } from "../../../../../src/client/index.ts";
import { local } from "../../../../../workers/package.ts";
import { prepare, rows, type Route } from "../calls.ts";
import type { Visit } from "../visit.ts";

interface Env {
  readonly SYNOD?: Binding;
  readonly SYNOD_OPEN: string;
  readonly ROOM: DurableObjectNamespace<Room>;
}

interface Context {
  readonly request: Request;
  readonly env: Env;
  readonly ctx: ExecutionContext;
  readonly binding: Binding;
  readonly synod: Synod;
  /** The second part of the path. */
  readonly key: string;
}

const visits: Record<string, Visit> = {};
let renewals = 0;
let clientOfFirstRequest: Synod | undefined;

/** Waits for the lock, and then makes a fenced write of the key with its name. */
async function writeUnderLock(synod: Synod, key: string, signal?: AbortSignal): Promise<string> {
  await using lock = await synod.lock(key, { wait: 120, signal });
  await scheduler.wait(200);
  await lock.put(key, "written");
  return "done";
}

export class Room extends DurableObject<Env> {
  override async fetch(request: Request): Promise<Response> {
    const synod = new Synod(this.env.SYNOD ?? local(this.env, this.ctx), { near: request });
    const work = writeUnderLock(synod, new URL(request.url).pathname.split("/")[2] ?? "");
    this.ctx.waitUntil(work);
    return Response.json(await work);
  }
}

/** The routes that are no rows of the table. */
const routes: Readonly<Record<string, (context: Context) => Promise<unknown>>> = {
  prepare: async ({ synod }) => prepare(synod),
  renewals: async () => renewals,
  write: async ({ synod, key }) => writeUnderLock(synod, key),
  "write-with-signal": async ({ synod, key, request }) => writeUnderLock(synod, key, request.signal),
  "write-in-object": async ({ env, request }) => (await env.ROOM.getByName("room").fetch(request)).json(),
  async "write-under-wait-until"({ synod, key, ctx }) {
    const work = writeUnderLock(synod, key);
    ctx.waitUntil(work);
    return work;
  },
  async "write-with-first-client"({ synod, key }) {
    clientOfFirstRequest ??= synod;
    return writeUnderLock(clientOfFirstRequest, key);
  },
  "spend-token": async ({ synod, key }) =>
    synod.once(key, { ttl: 600 }, async () => {
      await synod.add(`${key}/spent`, 1);
      await scheduler.wait(8_000);
      return "token";
    }),
  async hang({ synod, key }) {
    await using _lock = await synod.lock(key, { wait: 10 });
    await scheduler.wait(3_600_000);
  },
  async "never-release"({ binding, request, key }) {
    const fetch: Binding["fetch"] = async (url, init) => {
      if (init.method === "PUT") renewals += 1;
      return binding.fetch(url, init);
    };
    await new Synod({ fetch }, { near: request }).lock(key, { ttl: 60 });
    return "done";
  },
};

const slowed = (binding: Binding): Binding => ({
  fetch: async (url, init) => scheduler.wait(20).then(async () => binding.fetch(url, init)),
});

async function run(name: string, context: Context, route: Route): Promise<unknown> {
  return (routes[name]?.(context) ?? rows[name]?.call(context.synod, context.key, route))?.catch(String);
}

export default {
  async fetch(request: Request, env: Env, ctx: ExecutionContext): Promise<Response> {
    const path = decodeURIComponent(new URL(request.url).pathname);
    const [, name = "", key = ""] = path.split("/");
    const binding = env.SYNOD ?? local(env, ctx);
    if (name === "visits") return Response.json(visits);
    if (name === "synod") return binding.fetch(request.url.replace("/synod", ""), request);

    const route: Route = { mustOutlastVisitor: false };
    const visit: Visit = { hasLeft: false, mustFinish: false };
    visits[path] = visit;
    request.signal.addEventListener("abort", () => {
      visit.hasLeft = !("result" in visit);
      visit.mustFinish = route.mustOutlastVisitor;
    });

    const synod = new Synod(rows[name]?.needsSlowBinding ? slowed(binding) : binding, { near: request, timeout: 60 });
    visit.result = (await run(name, { request, env, ctx, binding, synod, key }, route)) ?? null;
    return Response.json(visit.result);
  },
};
