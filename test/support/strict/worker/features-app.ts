/** A user's Worker with Synod inside. `/NAME?target=URL` uses one feature through the library, and returns its result. */
import { op, serve, Synod, type RunningJob } from "../../../../src/client/index.ts";
import type { Given } from "../../../../workers/defaults.ts";
import { jobs, local, scheduled, under } from "../../../../workers/package.ts";

export { Acceptor, Checker, Clock, Replica } from "../../../../workers/package.ts";

export const Jobs = jobs(
  {
    double: async (job: RunningJob<number>) => 2 * job.data,
    step: async (job: RunningJob) => job.store.add("steps", 1),
  },
  { workflows: { twice: { steps: { first: { queue: "step" }, second: { queue: "step", after: ["first"] } } } } },
);

const secret = `whsec_${btoa("s".repeat(32))}`;

/** @returns the first result that is not null. */
async function awaited<Result>(read: () => Promise<Result | null | undefined>): Promise<Result> {
  for (;;) {
    const result = await read();
    if (result !== null && result !== undefined) return result;
    await scheduler.wait(50);
  }
}

async function resultOf(synod: Synod, queue: string): Promise<unknown> {
  const { id } = await synod.enqueue(queue, 21);
  return (await synod.job(id, { wait: 60 })).result;
}

/** @param target a server on loopback that answers each request with `well`. @param own the origin of this Worker. */
type Feature = (synod: Synod, target: URL, own: string) => Promise<unknown>;

const features: Readonly<Record<string, Feature>> = {
  async keys(synod) {
    await synod.batch([op.put("keys/bytes", Uint8Array.of(255)), op.put("keys/text", "\ufeffgrüße")]);
    await synod.transact(async (tx) => tx.put("keys/copy", (await tx.get("keys/text"))?.text() ?? ""));
    const { entries } = await synod.list("keys/");
    return [entries.length, (await synod.get("keys/bytes"))?.bytes[0], (await synod.get("keys/copy"))?.text()];
  },
  async watches(synod) {
    await synod.put("watched", "old");
    for await (const change of synod.watch({ key: "watched" }, { initial: true })) {
      if (change.type === "delete") return "deleted";
      await synod.delete("watched");
    }
    return "ended";
  },
  async expiry(synod) {
    await synod.put("brief", "", { ttl: 1 });
    return awaited(async () => ((await synod.get("brief")) === null ? "expired" : null));
  },
  async decisions(synod) {
    await synod.decide("order", "shipped");
    return (await synod.decide("order", "cancelled")).value;
  },
  async locks(synod) {
    const count = async (): Promise<void> => {
      const lock = await synod.lock("counter", { wait: 100 });
      await lock.put("count", `${(await lock.get("count"))?.text() ?? ""}+`);
      await lock.release();
    };
    await Promise.all([count(), count()]);
    return (await synod.get("count"))?.text();
  },
  async elections(synod) {
    const seat = await synod.stand("leader", { value: "ada" });
    for await (const leader of synod.leader("leader")) return seat.release().then(() => leader?.text());
    return "ended";
  },
  async once(synod) {
    await synod.once("rates", { ttl: 600 }, async () => "first");
    return synod.once("rates", { ttl: 600 }, async () => "second");
  },
  async limits(synod) {
    const take = async (): Promise<boolean> => (await synod.limit("login", { limit: 1, per: 600 })).allowed;
    return [await take(), await take()];
  },
  handlers: async (synod) => resultOf(synod, "double"),
  async workers(synod) {
    const worker = synod.work<number>("pulled", async ({ data }) => data + 1);
    return resultOf(synod, "pulled").finally(async () => worker.stop());
  },
  async pushes(synod, _target, own) {
    await synod.queue("pushed").put({ push: { url: `${own}/push`, secret } });
    return resultOf(synod, "pushed");
  },
  async workflows(synod) {
    const { state } = await (await synod.workflow("twice").start({})).ended();
    return [state, (await synod.get("steps"))?.text()];
  },
  async schedules(synod) {
    await synod.schedule("yearly").put({ cron: "0 9 1 1 *", zone: "Europe/Berlin", job: { queue: "double", data: 1 } });
    return (await synod.schedule("yearly").get())?.zone;
  },
  async services(synod, { href, hostname: address, port: digits }) {
    const port = Number(digits);
    const checks = [
      { kind: "http", id: "http", url: href, interval: 1 },
      { kind: "tcp", id: "tcp", host: address, port, interval: 1 },
    ] as const;
    await synod.register("web", { instance: "web-1", address, port, ttl: 600, checks });
    const web = synod.service("web");
    const outputs = await awaited(async () => {
      const all = (await web.instance("web-1"))?.checks.map(({ output }) => output) ?? [];
      return all.every((output) => /^(HTTP|TCP)/.test(output)) ? all : null;
    });
    const results = outputs.map((output) => output.split(": ").slice(1).join(": "));
    return [...results, await web.fetch("/").then(async (response) => response.text(), String)];
  },
  async time(synod) {
    const [first, clock] = [await synod.now(), await synod.clock()];
    return (clock.now().latest ?? 0) >= first.earliest;
  },
};

const pushed = { pushed: async (job: RunningJob<number>) => job.data - 1 };

export default {
  scheduled,
  async fetch(request: Request, env: Given, ctx: ExecutionContext): Promise<Response> {
    const ofSynod = under("/synod", request, env, ctx);
    if (ofSynod !== null) return ofSynod;
    const { origin, pathname, searchParams } = new URL(request.url);
    const synod = new Synod(local(env, ctx), { near: request, timeout: 100 });
    if (pathname === "/push") return serve(pushed, { secret, synod })(request);
    const result = features[pathname.slice(1)]?.(synod, new URL(searchParams.get("target") ?? ""), origin);
    return Response.json((await result?.catch(String)) ?? null);
  },
};
