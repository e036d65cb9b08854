/** The calls of the table. A method of the library that is missing here needs a reason in `methods.ts`. */
import { nullIf } from "../../../src/client/error.ts";
import { op, type Service, type Synod } from "../../../src/client/index.ts";
import { callsOn, Shown, type Call, type Probe, type Scene } from "./call.ts";
import * as given from "./subjects.ts";

const noSignal = { takesSignal: false };
const rate = { limit: 5, per: 60 };

const holdsLock: Probe = async (observer, name) => (await observer.lockInfo(name)).holder !== null;
const waitsForLock: Probe = async (observer, name) => (await observer.lockInfo(name)).waiting.length > 0;
const holdsOnce: Probe = async (observer, name) => holdsLock(observer, `${name}:once`, []);
const leads: Probe = async (observer, name) => (await observer.electionInfo(name)).leader !== null;
const isRegistered: Probe = async (observer, name) => (await observer.service(name).instance(name)) !== null;
const holdsJob: Probe = async (observer, name) => (await observer.queue(name).get()).jobs.running > 0;
const hasKey: Probe = async (observer, name) => (await observer.get(name)) !== null;

const holdsLease: Probe = async (observer, _name, [granted]) => {
  if (granted === undefined) return false;
  const { id } = JSON.parse(granted) as { readonly id: string };
  return (await observer.leaseInfo(id)) !== null;
};

/** Takes the first item, and leaves the loop. */
async function first(items: AsyncIterable<unknown>): Promise<unknown> {
  for await (const _ of items) return undefined;
  return new Shown("loop ends");
}

/** Reads a list to its end, or a stream for as long as it lasts. */
async function all(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

/** Rejects with the reason of the signal. */
async function untilAborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error)));
}

const shown = async (result: Promise<unknown>): Promise<Shown> => new Shown(await result);

/** Picks twice a second for 40 s, and counts the calls that take more than 0.1 s. */
async function pickOften(service: Service, { sleep }: Scene): Promise<Shown> {
  const isSlow = async (): Promise<boolean> => {
    const began = performance.now();
    await service.pick().catch(() => undefined);
    return performance.now() - began > 100;
  };

  const picks: Promise<boolean>[] = [];
  while (picks.length < 80) {
    picks.push(isSlow());
    await sleep(500);
  }
  const slow = (await Promise.all(picks)).filter(Boolean);
  return new Shown(`${slow.length} of ${picks.length} wait`);
}

async function leaseWithKey(scene: Scene): ReturnType<Synod["lease"]> {
  const lease = await given.lease(scene);
  await scene.synod.put(scene.name, "1", { lease: lease.id });
  return lease;
}

const keys = [
  callsOn(given.client, {
    "synod.get": (synod, options, name) => synod.get(name, options),
    "synod.list": (synod, options, name) => synod.list(name, options),
    "synod.pages": (synod, options, name) => all(synod.pages(name, options)),
    "synod.put": (synod, options, name) => synod.put(name, "1", options),
    "synod.put, with a ttl": (synod, options, name) => synod.put(name, "1", { ttl: 60, ...options }),
    "synod.add": (synod, options, name) => synod.add(name, 1, options),
    "synod.delete": (synod, options, name) => synod.delete(name, options),
    "synod.deletePrefix": (synod, options, name) => synod.deletePrefix(name, options),
    "synod.batch": (synod, options, name) => synod.batch([op.put(name, "1")], options),
    // oxlint-disable-next-line unicorn/no-thenable -- a list, not a function
    "synod.txn": (synod, options, key) => synod.txn({ then: [{ put: { key, value: "1" } }] }, options),
    "synod.transact": (synod, options, name) => synod.transact((keys) => keys.put(name, "1"), options),
    // All cells of a row share one history, and only the first can shorten it.
    "synod.compact": (synod, options) => synod.compact(1, options).catch(nullIf("revision-compacted")),
    "transaction.get, then a write": (synod, options, name) =>
      synod.transact(async (keys) => keys.put(name, (await keys.get(name))?.text() ?? "1"), options),
    "transaction.list": (synod, options, name) => synod.transact(async (keys) => keys.list(name), options),
    "synod.watch": (synod, options, key) => all(synod.watch({ key }, options)),
    "synod.mirror": async (synod, options, name) => (await synod.mirror(name, options)).close(),
    "synod.cached": (synod, options, name) => synod.cached(name, options),
    "watch.ready": async (synod, options, key) => {
      await using watch = synod.watch({ key }, options);
      await watch.ready;
    },
  }),
  callsOn(given.clientWithKey, { "synod.history": (synod, options, key) => all(synod.history({ key }, options)) }),
  callsOn(
    async ({ synod, name, options }) => {
      const watch = synod.watch({ key: name }, options);
      await watch.ready;
      return watch;
    },
    { "synod.watch, connected before the fault": (watch) => all(watch) },
  ),
  callsOn(
    given.client,
    { "synod.put, with a `timeout` of 4 s": (synod, options, name) => synod.put(name, "1", options) },
    { timeout: 4 },
  ),
];

const decisions = callsOn(given.client, {
  "synod.decide": (synod, options, name) => synod.decide(name, "1", options),
  "synod.decision": (synod, options, name) => synod.decision(name, options),
  "synod.decision, waiting 5 s": (synod, options, name) => synod.decision(name, { wait: 5, ...options }),
  "synod.decisions": (synod, options) => all(synod.decisions(options)),
});

const locks = [
  callsOn(
    given.client,
    {
      "synod.lock": (synod, options, name) => synod.lock(name, options),
      "synod.lock, with a ttl of 5 s": (synod, options, name) => synod.lock(name, { ttl: 5, ...options }),
      "synod.lock, with a ttl of 600 s": (synod, options, name) => synod.lock(name, { ttl: 600, ...options }),
    },
    { isHeld: holdsLock },
  ),
  callsOn(
    given.clientBehindHolder,
    { "synod.lock, waiting 5 s for a holder": (synod, options, name) => synod.lock(name, { wait: 5, ...options }) },
    { isHeld: waitsForLock },
  ),
  callsOn(
    given.clientBehindHolder,
    {
      "synod.lock, waiting for a holder with a `timeout` of 300 s": (synod, options, name) =>
        synod.lock(name, { wait: Infinity, ...options }),
    },
    { isHeld: waitsForLock, timeout: 300 },
  ),
  callsOn(
    async (scene) => {
      const synod = await given.clientBehindHolder(scene);
      synod.lock(scene.name, { wait: Infinity }).catch(() => undefined);
      await scene.sleep(100);
      return synod;
    },
    { "synod.asyncDispose, while a lock waits": (synod) => synod[Symbol.asyncDispose]() },
    { ...noSignal, isHeld: waitsForLock },
  ),
  callsOn(
    given.client,
    { "synod.stand": (synod, options, name) => synod.stand(name, { value: "1", ...options }) },
    { isHeld: leads },
  ),
  callsOn(
    given.client,
    { "synod.once": (synod, options, name) => synod.once(name, { ttl: 60, ...options }, (_signal) => 1) },
    { isHeld: holdsOnce },
  ),
  callsOn(
    async ({ synod, name, options }) => {
      const [started, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<number>()];
      const result = synod.once(name, { ttl: 60, ...options }, async (_signal) => {
        started.resolve();
        return finished.promise;
      });
      await started.promise;
      return { result, finish: finished.resolve };
    },
    {
      "synod.once, whose work ends in the fault": async ({ result, finish }) => {
        finish(1);
        return result;
      },
    },
    { isHeld: holdsOnce },
  ),
  callsOn(
    async ({ synod, name, options }) => {
      const started = Promise.withResolvers<void>();
      const result = synod.once(name, { ttl: 60, ...options }, async (signal) => {
        started.resolve();
        return untilAborted(signal);
      });
      await started.promise;
      return { result };
    },
    { "synod.once, whose work runs until its signal aborts": ({ result }) => result },
    { isHeld: holdsOnce },
  ),
  callsOn(given.client, {
    "synod.lockInfo": (synod, options, name) => synod.lockInfo(name, options),
    "synod.electionInfo": (synod, options, name) => synod.electionInfo(name, options),
    "synod.leader": (synod, options, name) => first(synod.leader(name, options)),
    "synod.breakElection": (synod, options, name) => synod.breakElection(name, options),
  }),
  callsOn(given.clientBehindHolder, {
    "synod.breakLock, of a holder": (synod, options, name) => synod.breakLock(name, options),
  }),
  callsOn(async ({ synod, name }) => synod.lock(name, { ttl: 600 }), {
    "lock.put": (lock, options, name) => lock.put(name, "1", options),
  }),
  callsOn(async ({ synod, name }) => synod.stand(name, { value: "1", ttl: 600 }), {
    "seat.proclaim": (seat, options) => seat.proclaim("2", options),
  }),
  callsOn(
    given.lock,
    { "lock.signal": (lock) => untilAborted(lock.signal), "lock.release": (lock) => shown(lock.release()) },
    { ...noSignal, isHeld: holdsLock },
  ),
  callsOn(given.seat, { "seat.release": (seat) => shown(seat.release()) }, { ...noSignal, isHeld: leads }),
];

const leases = [
  callsOn(given.client, { "synod.lease": (synod, options) => synod.lease(options) }, { isHeld: holdsLease }),
  callsOn(
    leaseWithKey,
    { "lease.signal": (lease) => untilAborted(lease.signal), "lease.release": (lease) => shown(lease.release()) },
    { ...noSignal, isHeld: hasKey },
  ),
  callsOn(given.leaseId, {
    "synod.renewLease": (id, options, _, { synod }) => synod.renewLease(id, options),
    "synod.revokeLease": (id, options, _, { synod }) => synod.revokeLease(id, options),
    "synod.leaseInfo": (id, options, _, { synod }) => synod.leaseInfo(id, options),
  }),
  callsOn(given.client, {
    "synod.grantLease": (synod, options) => synod.grantLease(options),
    "synod.leases": (synod, options) => all(synod.leases(options)),
  }),
];

const rateLimits = callsOn(given.client, {
  "synod.limit": (synod, options, name) => synod.limit(name, { ...rate, ...options }),
  "synod.peekLimit": (synod, options, name) => synod.peekLimit(name, { ...rate, ...options }),
  "synod.refundLimit": (synod, options, name) => synod.refundLimit(name, options),
  "synod.resetLimit": (synod, options, name) => synod.resetLimit(name, options),
  "synod.limits": (synod, options) => all(synod.limits(options)),
});

const services = [
  callsOn(
    given.client,
    {
      "synod.register": (synod, options, name) =>
        synod.register(name, { instance: name, ...given.address, ...options }),
    },
    { isHeld: isRegistered },
  ),
  callsOn(given.registration, {
    "registration.update": (registration, options) => registration.update({ meta: { load: "7" }, ...options }),
  }),
  callsOn(
    given.registration,
    {
      "registration.release": (registration) => shown(registration.release()),
      "registration.drain": (registration) => shown(registration.drain()),
    },
    { ...noSignal, isHeld: isRegistered },
  ),
  callsOn(
    async ({ synod, name }) => {
      const lost = Promise.withResolvers<Shown>();
      await synod.register(name, {
        instance: name,
        ...given.address,
        onState: (state) => lost.resolve(new Shown(state)),
      });
      return { lost: lost.promise };
    },
    { "registration.state": ({ lost }) => lost },
    noSignal,
  ),
  callsOn(given.client, { "synod.services": (synod, options) => all(synod.services(options)) }),
  callsOn(given.service, {
    "service.instances": (service, options) => service.instances(options),
    "service.pick": (service, options) => service.pick(options),
    "service.fetch": (service, options) => service.fetch("/", options),
    "service.changes": (service, options) => first(service.changes(options)),
    "service.instance": (service, options, name) => service.instance(name, options),
    "service.deregister": (service, options, name) => service.deregister(name, options),
    "service.maintenance": (service, options, name) => service.maintenance(name, "a new disk", options),
    "service.report": (service, options, name) => service.report(name, "disk", { status: "warning", ...options }),
  }),
  callsOn(given.withOldList(given.service), {
    "service.pick, with an old list": (service, options) => service.pick(options),
    "service.fetch, with an old list": (service, options) => service.fetch("/", options),
  }),
  callsOn(given.withOldList(given.emptyService), {
    "service.pick, with an old and empty list": (service, options) => service.pick(options),
  }),
  callsOn(
    given.withOldList(given.service),
    { "service.pick, twice a second for 40 s": (service, _options, _name, scene) => pickOften(service, scene) },
    noSignal,
  ),
  callsOn(
    given.withOldList(given.emptyService),
    {
      "service.pick, of an empty service twice a second for 40 s": (service, _options, _name, scene) =>
        pickOften(service, scene),
    },
    noSignal,
  ),
  callsOn(
    async (scene) => {
      const changes = given.emptyService(scene).changes(scene.options);
      await changes.next();
      return changes;
    },
    { "service.changes, after its first list": (changes) => all(changes) },
  ),
];

const jobs = [
  callsOn(given.client, {
    "synod.enqueue": (synod, options, name) => synod.enqueue(name, 1, options),
    "synod.queues": (synod, options) => all(synod.queues(options)),
    "synod.schedules": (synod, options) => all(synod.schedules(options)),
    "synod.workflows": (synod, options) => all(synod.workflows(options)),
    "schedule.put": (synod, options, name) => synod.schedule(name).put({ every: 3_600, job: { queue: name } }, options),
    "workflow.put": (synod, options, name) => synod.workflow(name).put(given.steps, options),
  }),
  callsOn(given.jobId, {
    "synod.job": (id, options, _, { synod }) => synod.job(id, options),
    "synod.job, waiting 5 s": (id, options, _, { synod }) => synod.job(id, { wait: 5, ...options }),
    "synod.cancelJob": (id, options, _, { synod }) => synod.cancelJob(id, options),
    "synod.retryJob": (id, options, _, { synod }) => synod.retryJob(id, options),
    "synod.promoteJob": (id, options, _, { synod }) => synod.promoteJob(id, options),
  }),
  callsOn(given.queue, {
    "queue.get": (queue, options) => queue.get(options),
    "queue.put": (queue, options) => queue.put({ attempts: 2 }, options),
    "queue.update": (queue, options) => queue.update({ attempts: 2 }, options),
    "queue.pause": (queue, options) => queue.pause(options),
    "queue.resume": (queue, options) => queue.resume(options),
    "queue.add": (queue, options) => queue.add([{ data: 1 }], options),
    "queue.find": (queue, options) => queue.find("order-7", options),
    "queue.jobs": (queue, options) => all(queue.jobs("dead", options)),
    "queue.retry": (queue, options) => queue.retry("dead", options),
    "queue.clear": (queue, options) => queue.clear("dead", options),
    "queue.delete": (queue, options) => queue.delete(options),
  }),
  callsOn(given.schedule, {
    "schedule.get": (schedule, options) => schedule.get(options),
    "schedule.delete": (schedule, options) => schedule.delete(options),
    "schedule.pause": (schedule, options) => schedule.pause(options),
    "schedule.resume": (schedule, options) => schedule.resume(options),
    "schedule.start": (schedule, options) => schedule.start(options),
  }),
  callsOn(given.workflow, {
    "workflow.get": (workflow, options) => workflow.get(options),
    "workflow.delete": (workflow, options) => workflow.delete(options),
    "workflow.start": (workflow, options) => workflow.start(1, options),
    "workflow.find": (workflow, options) => workflow.find("order-7", options),
    "workflow.runs": (workflow, options) => all(workflow.runs(options)),
  }),
  callsOn(given.run, {
    "run.get": (run, options) => run.get(options),
    "run.ended": (run, options) => run.ended(options),
    "run.parts": (run, options) => all(run.parts("approval", options)),
    "run.send": (run, options) => run.send("approved", 1, options),
    "run.cancel": (run, options) => run.cancel(options),
  }),
  callsOn(
    async (scene) => {
      const run = await given.run(scene);
      await run.cancel();
      return run;
    },
    { "run.retry": (run, options) => run.retry(options) },
  ),
];

const workers = [
  callsOn(
    given.clientWithJob,
    { "synod.work, with a waiting job": (_synod, _options, _name, scene) => given.work(scene, () => 1).finished },
    { isHeld: holdsJob },
  ),
  callsOn(given.idleWorker, { "worker.stop, without a job": (worker) => worker.stop() }, noSignal),
  callsOn(
    given.busyWorker,
    {
      "worker.stop, with a job that ends in the fault": ({ worker, finish }) => {
        finish();
        return worker.stop();
      },
      "worker.stop, with a job that runs until its signal aborts": ({ worker }) => worker.stop(),
      "job.progress, then worker.stop": ({ job, worker }) => {
        job.progress(0.5, "half");
        return worker.stop();
      },
    },
    { isHeld: holdsJob },
  ),
];

const time = [
  callsOn(given.client, {
    "synod.now": (synod, options) => synod.now(options),
    "synod.clock": (synod, options) => synod.clock(options),
    "synod.clock, from the gateway": (synod, options) => synod.clock({ ...options, source: "gateway" }),
    "synod.status": (synod, options) => synod.status(options),
  }),
  callsOn(
    async (scene) => {
      const clock = await given.clock(scene);
      await scene.sleep(50_000);
      return clock;
    },
    {
      "clock.waitUntilAfter, for 30 s with a round that is due": async (clock, { signal }) =>
        clock.waitUntilAfter(clock.now().latest + 30_000, signal).finally(() => clock.close()),
    },
  ),
];

const connected = (resend: boolean) => async (scene: Scene) => {
  const pipeline = scene.pipeline({ resend });
  await pipeline.put(scene.name, "1");
  return pipeline;
};

const pipelines = [
  callsOn(
    connected(false),
    {
      "pipeline.get": (pipeline, _, name) => pipeline.get(name),
      "pipeline.put": (pipeline, _, name) => pipeline.put(name, "2"),
      "pipeline.delete": (pipeline, _, name) => pipeline.delete(name),
    },
    noSignal,
  ),
  callsOn(connected(true), { "pipeline.put, with `resend`": (pipeline, _, name) => pipeline.put(name, "2") }, noSignal),
];

export const calls: readonly Call[] = [
  keys,
  decisions,
  locks,
  leases,
  rateLimits,
  services,
  jobs,
  workers,
  time,
  pipelines,
].flat(2);
