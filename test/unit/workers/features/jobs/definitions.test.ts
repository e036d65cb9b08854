/** Declared workflows and schedules, with the real routes and store. `test/e2e/in-worker` has real Workers. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { limits } from "../../../../../src/support/limits.ts";
import type { HandlerSource, Transport } from "../../../../../workers/adapters/port.ts";
import {
  keeperAmong,
  markedSchedules,
  regionsBefore,
} from "../../../../../workers/features/jobs/routes/definitions/changes.ts";
import { definitionsOf } from "../../../../../workers/features/jobs/routes/definitions/declared.ts";
import { messagesOf } from "../../../../../src/support/text/warnings.ts";
import { definitionWarnings } from "../../../../../workers/features/jobs/routes/definitions/requests.ts";
import { DefinitionKeeper } from "../../../../../workers/objects/replica/jobs/definition-keeper.ts";
import { dueSchedules } from "../../../../../src/planning/due-schedules.ts";
import { regions } from "../../../../support/gateway/context.ts";
import { Gateway, rule } from "../../../../support/gateway/permissions.ts";
import { backUp, newStore, restore } from "../../../store/restore/driver.ts";

beforeEach(() => void vi.spyOn(console, "error").mockReturnValue());
afterEach(() => void vi.restoreAllMocks());

/** The options of `jobs`. Null: the Worker does not answer. */
type Code = object | null;

function sourcesOf(code: Code): readonly HandlerSource[] {
  const fetch = async (): Promise<Response> => Response.json(code && { queues: {}, ...code });
  return [{ name: "Jobs", entrypoint: { fetch } } as unknown as HandlerSource];
}

const failed = { type: "failed", failure: "overloaded", outcome: "not-applied", detail: "" } as const;

class App extends Gateway {
  readonly keepers = new Map<string, DefinitionKeeper>();
  alarmAt = Infinity;
  writes = 0;
  /** The number of the keepers' write that fails. */
  failing = 0;
  isOwnCode = true;
  codeVersion = 1;
  /** False: the keepers cannot confirm that their stores are current. */
  canRead = true;
  /** Delays the keepers' writes. */
  writeMs = 0;
  /** The regions whose next call from another keeper fails. */
  readonly restarting = new Set<string>();
  readonly codeIn = new Map<string, Code>();

  deploy(code: Code): this {
    for (const region of regions) this.restart(region, code);
    return this.serve(code);
  }

  /** Gives the gateway a version of the code. */
  serve(code: Code): this {
    const call: Transport["call"] = async (port, address, ...rest) => {
      if (port !== "replica-plans") return this.store.context.transport.call(port, address, ...rest);
      return (await this.keepers.get(address.region)?.check()) ?? null;
    };
    this.context = { ...this.context, handlerSources: () => sourcesOf(code), transport: { call } };
    return this;
  }

  restart(region: string, code: Code): void {
    const { context, driver } = this.store;
    this.codeIn.set(region, code);
    const keeper = new DefinitionKeeper({
      ...context,
      store: driver.store,
      isOwnCode: this.isOwnCode,
      codeVersion: () => this.codeVersion,
      earlierRegions: () => regionsBefore(region, regions),
      askToCheck: async (other) => {
        if (this.restarting.delete(other)) return false;
        await this.keepers.get(other)?.check();
        return this.keepers.has(other);
      },
      definitions: async () => definitionsOf(sourcesOf(this.codeIn.get(region) ?? null), context),
      alarmAt: (at) => void (this.alarmAt = Math.min(this.alarmAt, at)),
      ask: async (request) => {
        const { revision } = driver.store;
        if (request.type !== "write")
          return this.canRead ? { type: "result", result: { type: "entry", entry: null }, revision, ageMs: 0 } : failed;
        if (this.writeMs > 0) await this.store.pass(this.writeMs);
        this.writes += 1;
        if (this.writes === this.failing) return failed;
        return { type: "outcome", outcome: this.store.do(request.operation), revision };
      },
    });
    this.keepers.set(region, keeper);
  }

  /** Some time later, each replica takes a step. */
  async step(): Promise<void> {
    this.store.skip(limits.jobs.declarationsMs);
    for (const keeper of this.keepers.values()) keeper.checkIfDue();
    await this.store.quiet();
  }

  async schedules(): Promise<readonly string[]> {
    const { schedules } = (await this.root.must("GET /schedules")) as { schedules: { schedule: string }[] };
    return schedules.map(({ schedule }) => schedule);
  }
}

const daily = { cron: "0 3 * * *", zone: "Europe/Berlin", job: { queue: "report" } };
const workflowOf = (queue: string): object => ({ steps: { [queue]: { queue } } });
const older = { workflows: { order: workflowOf("charge") }, schedules: { old: daily } };
const newer = {
  workflows: { order: workflowOf("ship") },
  schedules: { new: { every: 900, run: { workflow: "order" } } },
};

async function deployed(code: Code): Promise<App> {
  const app = new App().deploy(code);
  await app.schedules();
  return app;
}

it("[J62] definitions follow a deployment and a rollback, and a started run keeps its steps", async () => {
  const app = await deployed(older);
  const start = async (): Promise<string> =>
    `GET /runs/${String((await app.root.must("POST /workflows/order/runs", {}))["id"])}`;
  const first = await start();
  app.deploy(newer);
  expect(await app.root.must(await start())).toHaveProperty("steps.ship");
  expect(await app.root.must(first)).toHaveProperty("steps.charge");
  expect(await app.schedules()).toEqual(["new"]);
  expect(await app.deploy(older).schedules()).toEqual(["old"]);
  expect(await app.root.must(await start())).toHaveProperty("steps.charge");
  expect(await app.deploy({}).schedules()).toEqual([]);
});

const text = { größe: ["😀\uD800", 1e21, -0] };
const unusual = {
  workflows: { constructor: { steps: { a: { queue: "a", if: "input.größe", equals: "é" } }, deadline: 60 } },
  schedules: {
    a: {
      cron: "0 9 L * *",
      zone: "europe/berlin",
      jitter: 9,
      job: { queue: "a", data: text, group: "é", attempts: 1 },
    },
    b: { cron: "@daily", zone: "UTC", overlap: "skip", run: { workflow: "constructor", input: text, priority: 3 } },
  },
};

it.each([newer, unusual])("[J62] deploying the same definitions writes nothing: %#", async (code) => {
  const app = await deployed(code);
  expect(await definitionWarnings(app.root.context)).toEqual([]);
  const { writes } = app;
  await app.deploy(code).step();
  expect(app.writes).toBe(writes);
});

it("[J62] a paused schedule stays paused through a change, its removal and a rollback", async () => {
  const app = new App().deploy(older);
  await app.root.must("POST /schedules/old/pause");
  for (const code of [{ schedules: { old: { ...daily, zone: "UTC" } } }, {}, older]) await app.deploy(code).step();
  expect(await app.root.must("GET /schedules/old")).toMatchObject({ paused: true, zone: daily.zone });
});

it("[J62] definitions that the API has stored are never removed", async () => {
  const app = await deployed(older);
  await app.root.must("PUT /workflows/own", workflowOf("a"));
  expect(await app.root.must("PUT /schedules/own", daily)).not.toHaveProperty("warning");
  expect(await app.root.must("PUT /schedules/old", daily)).toHaveProperty("warning");
  expect(await app.deploy(newer).schedules()).toEqual(["new", "old", "own"]);
  await app.root.must("GET /workflows/own");
});

it("[J62] a schedule that moves from the code to the API outlasts a check that has already begun", async () => {
  const app = (await deployed(newer)).deploy({ workflows: newer.workflows });
  app.writeMs = 1000;
  await Promise.all([app.step(), app.root.must("PUT /schedules/new", newer.schedules.new)]);
  expect(await app.schedules()).toEqual(["new"]);
});

it("[J62] the API takes a schedule over after the last Worker with handlers is gone", async () => {
  const app = await deployed(older);
  await app.root.must("POST /schedules/old/pause");
  app.context = { ...app.deploy({}).context, handlerSources: () => [] };
  await app.root.must("PUT /schedules/old", daily);
  await app.root.must("POST /schedules/old/resume");
  await app.step();
  expect(await app.schedules()).toEqual(["old"]);
});

it.each([
  ["another Worker, which deploys unnoticed", false, older],
  ["its own Worker, which did not answer", true, null],
])("[J62] a replica repeats its question to %s", async (_, isOwnCode, first) => {
  const app = Object.assign(new App(), { isOwnCode }).deploy(first).serve(newer);
  await app.schedules();
  app.codeIn.set(keeperAmong(regions), newer);
  expect(await app.schedules()).toEqual(["new"]);
});

it("[J62] a replica asks its own Worker again only after a hot update", async () => {
  const app = await deployed(older);
  app.codeIn.set(keeperAmong(regions), newer);
  expect(await app.schedules()).toEqual(["old"]);
  app.codeVersion += 1;
  expect(await app.schedules()).toEqual(["new"]);
});

it("[J62] a replica whose store may be outdated changes no definition", async () => {
  const app = await deployed(older);
  app.canRead = false;
  expect(await app.deploy(newer).schedules()).toEqual(["old"]);
});

it("[J62] the code wins over an old version that stores the same name through the API", async () => {
  const app = await deployed(older);
  await app.root.must("PUT /schedules/old", { every: 60, job: daily.job });
  expect(await app.root.must("GET /schedules/old")).toMatchObject(daily);
});

it("[J62] a backup keeps the marks", async () => {
  const { driver } = (await deployed(older)).store;
  expect([...markedSchedules(restore(newStore(), backUp(driver)).store)]).toEqual(["old"]);
});

it("[J62] a Worker that does not answer keeps its schedules", async () => {
  expect(await (await deployed(older)).deploy(null).schedules()).toEqual(["old"]);
});

it.each([1, 2, 3, 4, 5])(
  "[J62] a check whose write %i fails leaves no schedule behind, and sets an alarm",
  async (at) => {
    for (const [code, expected] of [
      [newer, ["new"]],
      [older, ["old"]],
      [{}, []],
    ] as const) {
      const app = await deployed(older);
      [app.failing, app.alarmAt] = [app.writes + at, Infinity];
      await app.deploy(newer).step();
      expect(app.writes).toBeGreaterThanOrEqual(app.failing);
      expect(app.alarmAt).toBeLessThanOrEqual(app.store.now + limits.jobs.definitionsRetryMs);
      expect(await app.deploy(code).schedules()).toEqual(expected);
    }
  },
);

it("[J62] an idle namespace wakes in time to remove a schedule, and then sets no alarm", async () => {
  const app = await deployed(older);
  const { store } = app.store.driver;
  for (const command of dueSchedules(store, app.store.now))
    app.store.do({ type: "jobs", command: { type: "schedule", command } });
  app.alarmAt = Infinity;
  await app.deploy(older).step();
  expect(app.alarmAt).toBe(store.firstTimer("scheduleTimers") - limits.jobs.definitionsAheadMs);
  app.store.skip(app.alarmAt - app.store.now);
  await app.deploy({}).step();
  app.alarmAt = Infinity;
  app.deploy({});
  await app.step();
  expect([store.firstTimer("scheduleTimers"), app.alarmAt]).toEqual([Infinity, Infinity]);
});

it.each(["PUT /kv/a", "GET /schedules"])(
  "[J62] a replica with old code wakes once more, after it has the code that sent %s",
  async (line) => {
    const app = await deployed({});
    await app.root.must("PUT /kv/a", "1");
    await app.deploy({}).step();
    expect(app.alarmAt).toBe(Infinity);
    await app.serve(older).root.must(line, ...(line.startsWith("PUT") ? ["2"] : []));
    const sentAt = app.store.now;
    await app.step();
    expect(app.alarmAt).toBeGreaterThan(sentAt + 300_000);
    // An earlier alarm of the replica has taken its place.
    const { alarmAt } = app;
    app.alarmAt = Infinity;
    await app.step();
    expect(app.alarmAt).toBe(alarmAt);
  },
);

it("[J62] a request that writes nothing makes a replica with old code wake once more", async () => {
  const app = await deployed(older);
  await app.deploy(older).step();
  const { store } = app.store.driver;
  const { revision } = store;
  app.alarmAt = Infinity;
  await app.keepers.get(keeperAmong(regions))?.check();
  expect([store.revision, app.alarmAt]).toEqual([revision, app.store.now + limits.jobs.codeUpdateMs]);
});

const reportAt = (cron: string, more: object = {}): object => ({
  schedules: { report: { cron, zone: "UTC", job: { queue: "report" }, ...more } },
});

/** Lets the time pass, with the steps of the replicas at each alarm and at the end. No request arrives. */
async function passUntil(app: App, end: number): Promise<void> {
  const { store } = app;
  for (;;) {
    await app.step();
    for (const command of dueSchedules(store.driver.store, store.now))
      store.do({ type: "jobs", command: { type: "schedule", command } });
    if (store.now >= end) return;
    const dueAt = store.driver.store.firstTimer("scheduleTimers");
    const next = [dueAt - limits.jobs.definitionsAheadMs, dueAt].find((at) => at > store.now) ?? store.now;
    store.skip(Math.max(0, Math.min(end, next) - store.now));
  }
}

/** 1 March 2100 is a Monday. */
const march = (dayAndTime: string): number => Date.parse(`2100-03-${dayAndTime.replace(" ", "T")}Z`);

/** Stores `before` on 1 March, and deploys `after` at the given time. */
async function moved(before: object, after: object, at: string): Promise<App> {
  const app = new App();
  app.store.skip(march("01 00:00") - app.store.now);
  await app.deploy(before).schedules();
  await passUntil(app, march(at));
  return app.deploy(after);
}

async function firingsIn(app: App): Promise<string> {
  const { jobs } = (await app.root.must("GET /queues/report/jobs")) as { jobs: { key: string }[] };
  return jobs.map(({ key }) => key.slice("report@2100-03-".length, -":00Z".length).replace("T", " ")).join(", ");
}

it.each([
  ["0 23 * * *", reportAt("0 2 * * *"), "01 23:00, 03 02:00"],
  ["0 23 * * *", reportAt("0 2 * * *", { missed: "all", jitter: 60 }), "01 23:00, 03 02:00"],
  ["0 23 * * *", reportAt("0 15 * * *"), "01 23:00, 02 15:00, 03 15:00"],
  ["0 9 * * *", reportAt("0 10 * * *"), "01 09:00, 02 09:00, 03 10:00"],
  ["0 9 * * *", reportAt("0 10 * * 2"), "01 09:00, 02 09:00"],
  ["0 20 * * *", reportAt("0 20 * * *", { zone: "Asia/Tokyo" }), "01 20:00, 03 11:00"],
  ["0 9 * * 3", reportAt("0 9 * * 2"), ""],
])("[J62] a schedule at %s fires for no time before its change to %j", async (cron, after, firings) => {
  const app = await moved(reportAt(cron), after, "02 14:00");
  await passUntil(app, march("03 23:30"));
  expect(await firingsIn(app)).toBe(firings);
});

it("[J62] a namespace comes to rest although the store does not take a declared schedule", async () => {
  const app = await deployed({ ...older, schedules: { lone: { every: 900, run: { workflow: "absent" } } } });
  for (let wakes = 0; wakes < 3 && app.alarmAt < Infinity; wakes += 1) {
    app.store.skip(app.alarmAt - app.store.now);
    app.alarmAt = Infinity;
    await app.step();
    await app.step();
  }
  expect(app.alarmAt).toBe(Infinity);
});

it("[J62] an empty namespace gets its definitions with its first write, and Synod's own get none", async () => {
  const app = new App().deploy(older);
  await app.step();
  expect(app.writes).toBe(0);
  await app.root.must("PUT /kv/a", "1");
  await app.step();
  expect(app.writes).toBe(3);
  for (const namespace of ["_system", "synod-doctor-2"])
    expect((await definitionsOf(sourcesOf(older), { ...app.context, namespace })).schedules.size).toBe(0);
});

it.each(regions)("[J63] two versions side by side do not write in turns, with the new one in %s", async (region) => {
  const app = await deployed(older);
  for (const code of [newer, older, newer, older]) {
    app.deploy(older).serve(code).restart(region, newer);
    await app.root.must("POST /workflows/order/runs", {});
    await app.step();
  }
  const [version, schedule] = region === "enam" ? [2, "new"] : [1, "old"];
  expect(await app.root.must("GET /workflows/order")).toMatchObject({ version });
  expect(await app.schedules()).toEqual([schedule]);
});

it.each([
  ["weur", "new"],
  ["wnam", "old"],
])("[J63] while enam is down, only weur decides, with the new version in %s", async (region, schedule) => {
  const app = await deployed(older);
  const writes: number[] = [];
  for (let starts = 0; starts < 3; starts += 1) {
    app.deploy(older).restart(region, newer);
    app.keepers.delete("enam");
    await app.step();
    writes.push(app.writes);
  }
  expect([new Set(writes).size, await app.schedules()]).toEqual([1, [schedule]]);
});

it("[J63] a replica that has kept the old code does not undo the new definitions when enam fails", async () => {
  const app = await deployed(older);
  await app.step();
  app.restart("enam", newer);
  await app.step();
  app.keepers.delete("enam");
  await app.step();
  expect(await app.schedules()).toEqual(["new"]);
});

it("[J63] one call that meets the restart of enam does not let weur decide", async () => {
  const app = await deployed(older);
  const { writes } = app;
  app.restart("weur", newer);
  app.restarting.add("enam");
  await app.step();
  expect([app.restarting.size, app.writes, await app.schedules()]).toEqual([0, writes, ["old"]]);
});

it.each(["new", "old", "down"])("[J64] the first request starts a workflow if the replica is %s", async (state) => {
  const app = new App().deploy(state === "new" ? older : {}).serve(older);
  if (state === "down") app.keepers.clear();
  expect((await app.token(rule("keys", "read")).send("POST /workflows/order/runs", {})).status).toBe(403);
  expect(app.store.asked).toEqual([]);
  await app.token(rule("jobs", "add")).must("POST /workflows/order/runs", {});
});

it.each(["GET /schedules/old", "POST /schedules/old/start", "GET /workflows/order"])(
  "[J64] the first request can be %s",
  async (line) => {
    expect((await new App().deploy(older).root.send(line)).status).toBeLessThan(300);
  },
);

it("[J64] a stored workflow adds no wait for a majority to a local read or a start", async () => {
  const app = await deployed(older);
  app.store.asked.length = 0;
  await app.root.must("GET /workflows/order?consistency=local");
  await app.root.must("POST /workflows/order/runs", {});
  expect(app.store.asked.filter((one) => one.type === "read" && one.consistency.type !== "local")).toEqual([]);
});

it("[J64] a burst of starts asks the Worker once, and a later start asks again", async () => {
  const app = await deployed(older);
  const sources = sourcesOf(older);
  const [asked] = sources.map(({ entrypoint }) => vi.spyOn(entrypoint, "fetch"));
  app.context = { ...app.context, handlerSources: () => sources, coalesces: true };
  await Promise.all(Array.from({ length: 40 }, async () => app.root.must("POST /workflows/order/runs", {})));
  expect(asked).toHaveBeenCalledOnce();
  app.store.skip(limits.jobs.declarationsMs);
  await app.root.must("POST /workflows/order/runs", {});
  expect(asked).toHaveBeenCalledTimes(2);
});

it.each([
  ["zone: Europe/Berln is not a known time zone; did you mean Europe/Berlin?", { ...daily, zone: "Europe/Berln" }],
  ["overlapp: this field is not known here", { ...daily, overlapp: "skip" }],
  ["run.workflow: no valid workflow odrer", { every: 9, run: { workflow: "odrer" } }],
  ["job.data has", { ...daily, job: { queue: "a", data: "x".repeat(limits.jobs.jobDataBytes) } }],
  ["it must be an object", null],
])("[J65] a wrong schedule keeps the stored one, and stops no other: %s", async (why, old) => {
  const app = await deployed(older);
  expect(await app.deploy({ schedules: { old, other: daily } }).schedules()).toEqual(["old", "other"]);
  const message: unknown = expect.stringContaining(`Jobs declares schedules.old, which Synod cannot store: ${why}`);
  expect(await definitionWarnings(app.root.context)).toMatchObject([{ message, severity: "critical" }]);
  const forMonitor = await definitionWarnings(app.token(rule("store", "read")).context);
  expect(forMonitor).toMatchObject([{ severity: "critical" }]);
  expect(JSON.stringify(forMonitor)).not.toContain("schedules.old");
  await app.step();
  expect(console.error).toHaveBeenCalledExactlyOnceWith(message);
});

it("[J108] a declared schedule that replaces runs with a clean-up must say whether it runs", async () => {
  const workflows = { order: { steps: { charge: { queue: "a" }, refund: { queue: "a", onFailure: true } } } };
  const open = { every: 60, overlap: "replace", run: { workflow: "order" } };
  const app = await deployed({ workflows, schedules: { open, decided: { ...open, cleanUp: false } } });

  expect(await app.schedules()).toEqual(["decided"]);
  expect(messagesOf(await definitionWarnings(app.root.context))).toEqual([
    expect.stringMatching(/open.* Add cleanUp: true/),
  ]);
});

it("[J65] the start of a wrong workflow names the place", async () => {
  const app = new App().deploy({ workflows: { order: { steps: { ship: { queue: "ship", after: ["pay"] } } } } });
  const { text } = await app.root.send("POST /workflows/order/runs", {});
  expect(text).toMatch(/workflows\.order.+steps\.ship: there is no step pay/);
});

it("[J65] a workflow that is too large for the log is refused", async () => {
  const names = Array.from({ length: limits.jobs.workflowSteps }, (_, at) =>
    `s${at}`.padEnd(limits.jobs.queueNameCharacters, "x"),
  );
  const equals = '"'.repeat(limits.jobs.conditionBytes / 2 - 1);
  const steps = Object.fromEntries(
    names.map((name, at) => [
      name,
      { queue: name, if: `input.${"\u0001".repeat(limits.jobs.jobKeyBytes - 6)}`, equals, after: names.slice(0, at) },
    ]),
  );
  const app = await deployed({ workflows: { large: { steps } } });
  expect(messagesOf(await definitionWarnings(app.root.context))).toEqual([
    expect.stringContaining("its steps have more than"),
  ]);
});

it("[J65] the status names the field of a definition that JSON cannot hold", async () => {
  const fault = 'JSON cannot hold a Set in "job.data": pass [...set]';
  const app = new App().deploy({ schedules: { report: fault } });
  expect(messagesOf(await definitionWarnings(app.root.context))).toEqual([
    expect.stringContaining(`which Synod cannot store: ${fault}`),
  ]);
});

it.each([null, false, { overdue: true }])(
  "[J83] a declared workflow goes on with %j without its event",
  async (otherwise) => {
    const steps = { payment: { event: "paid", within: 5, otherwise }, next: { queue: "q", after: ["payment"] } };
    const { root, store } = await deployed({ workflows: { order: { steps } } });
    expect(await root.must("GET /workflows/order")).toMatchObject({ steps });
    const run = `/runs/${String((await root.must("POST /workflows/order/runs", {}))["id"])}`;
    store.skip(5000);
    store.do({ type: "jobs", command: { type: "run", command: { type: "wake" } } });
    expect(await root.must(`GET ${run}`)).toMatchObject({
      steps: { payment: { state: "done", timedOut: true, result: otherwise }, next: { state: "running" } },
    });
    await expect(root.must(`POST ${run}/events/paid`, {})).rejects.toThrow("too late");
    const endless = { steps: { payment: { event: "paid", otherwise } } };
    await expect(root.must("PUT /workflows/endless", endless)).rejects.toThrow("needs the field within");
  },
);
