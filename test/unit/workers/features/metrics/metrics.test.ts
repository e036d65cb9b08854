/** The values of `/metrics`, its two formats, and how it reads the queues. */
import { describe, expect, it, onTestFinished } from "vitest";
import type { Rule } from "../../../../../src/tokens/rules.ts";
import { defaultSettings, newQueue } from "../../../../../src/store/jobs/storage/record.ts";
import { exposition, formatFor, type Family } from "../../../../../workers/features/metrics/routes/exposition.ts";
import { familiesOf } from "../../../../../workers/features/metrics/routes/families.ts";
import { scrapeQueues, type ScrapedQueues } from "../../../../../workers/features/metrics/routes/queues.ts";
import type { StatusJson } from "../../../../../workers/features/status/routes/schema.ts";
import type { RequestContext } from "../../../../../workers/context.ts";
import { actingAs, permit } from "../../../../../workers/http/permissions/permit.ts";
import { lower } from "../../../../support/lower-limits.ts";
import { OneStore } from "../../../../support/gateway/one-store.ts";
import { lookingUp, onAll } from "../../../../../src/tokens/needs.ts";

const acceptor = { reachable: true, identity: "enrolled" } as const;
const silent = (region: string) => ({ region, reachable: false });

const set = { epoch: 2, regions: ["wnam", "enam", "weur"], lost: [], silent: ["weur"], change: null };

const status: StatusJson = {
  version: "of the gateway",
  cluster: "c",
  namespace: "n",
  leader: "wnam",
  set,
  backup: { last: { time: 50_500, ageMs: 1, revision: 3, by: "command" }, failure: null },
  storage: { usedBytes: 90, quotaBytes: 100, state: "near" },
  acceptors: [
    {
      region: "wnam",
      ...acceptor,
      dataCentre: "SJC",
      counter: 11,
      promised: { round: 3, proposer: "wnam", incarnation: "i" },
      storedBytes: 4096,
    },
    { region: "enam", ...acceptor, promised: null },
    silent("weur"),
  ],
  replicas: [
    {
      region: "wnam",
      reachable: true,
      version: "0.3.0",
      applied: 7,
      revision: 9,
      lag: 0,
      leading: true,
      storedBytes: 8192,
    },
    {
      region: "enam",
      reachable: true,
      applied: 5,
      revision: 6,
      lag: 2,
      leading: true,
      halted: "newer",
      stalled: "no answer",
      disputed: { slot: 1, regions: [] },
    },
    silent("weur"),
  ],
  clocks: [
    { region: "wnam", reachable: true, leadMs: -40, delayMs: 100 },
    { region: "enam", reachable: true, leadMs: -900, delayMs: 200 },
    { region: "weur", reachable: true, leadMs: 700, delayMs: 200 },
  ],
  gateway: { clockLeadMs: 3_000 },
  checkers: [
    { region: "wnam", reachable: true, lateMs: 1_500 },
    { region: "enam", reachable: true },
  ],
  warnings: [],
  warningDetails: [],
  counters: { readsRemembered: 1 },
};

const scraped: ScrapedQueues = {
  queues: [
    {
      name: "mail",
      settings: defaultSettings,
      state: { ...newQueue, waiting: 1, running: 2, done: 3, dead: 4, cancelled: 5, bytes: 6 },
    },
  ],
  readyTimes: new Map([["mail", 90_000]]),
  truncated: false,
};

const samplesOf = (changes: Partial<StatusJson>, queues: ScrapedQueues | null = scraped): readonly string[] =>
  exposition(familiesOf({ ...status, ...changes }, queues, 100_000), {}, "text")
    .split("\n")
    .filter((line) => line.startsWith("synod_"))
    .map((line) => line.slice("synod_".length).replace("{}", ""));

it("every series has its value, and an unknown value has no sample", () => {
  expect(samplesOf({}).join("\n")).toBe(`up 1
initialized 1
regions_epoch 2
regions_changing 0
storage_used_bytes 90
storage_quota_bytes 100
storage_quota_exceeded 0
backup_last_timestamp_seconds 50.5
backup_failing 0
acceptor_up{region="wnam"} 1
acceptor_up{region="enam"} 1
acceptor_up{region="weur"} 0
acceptor_info{region="wnam",data_centre="SJC"} 1
acceptor_info{region="enam",data_centre="unknown"} 1
acceptor_voting{region="wnam"} 1
acceptor_voting{region="enam"} 1
acceptor_replies_total{region="wnam"} 11
acceptor_ballot_round{region="wnam"} 3
acceptor_ballot_round{region="enam"} 0
acceptor_stored_bytes{region="wnam"} 4096
replica_up{region="wnam"} 1
replica_up{region="enam"} 1
replica_up{region="weur"} 0
replica_info{region="wnam",version="0.3.0"} 1
replica_info{region="enam",version="unknown"} 1
replica_leading{region="wnam"} 1
replica_leading{region="enam"} 0
replica_halted{region="wnam"} 0
replica_halted{region="enam"} 1
replica_stalled{region="wnam"} 0
replica_stalled{region="enam"} 1
replica_reloading{region="wnam"} 0
replica_reloading{region="enam"} 0
replica_disputed{region="wnam"} 0
replica_disputed{region="enam"} 1
replica_applied_slots_total{region="wnam"} 7
replica_applied_slots_total{region="enam"} 5
replica_revision{region="wnam"} 9
replica_revision{region="enam"} 6
replica_lag_slots{region="wnam"} 0
replica_lag_slots{region="enam"} 2
replica_stored_bytes{region="wnam"} 8192
clock_skew_seconds{region="wnam"} 0
clock_skew_seconds{region="enam"} -0.8
clock_skew_seconds{region="weur"} 0.6
checks_late_seconds{region="wnam"} 1.5
checks_late_seconds{region="enam"} 0
object_restarts_total{region="wnam",object="acceptor"} 0
object_restarts_total{region="enam",object="acceptor"} 0
object_restarts_total{region="wnam",object="replica"} 0
object_restarts_total{region="enam",object="replica"} 0
object_restarts_total{region="wnam",object="checker"} 0
object_restarts_total{region="enam",object="checker"} 0
queues_up 1
queues_truncated 0
queue_jobs{queue="mail",state="waiting"} 1
queue_jobs{queue="mail",state="running"} 2
queue_jobs{queue="mail",state="done"} 3
queue_jobs{queue="mail",state="dead"} 4
queue_jobs{queue="mail",state="cancelled"} 5
queue_jobs_added_total{queue="mail"} 0
queue_jobs_done_total{queue="mail"} 0
queue_jobs_dead_total{queue="mail"} 0
queue_attempts_failed_total{queue="mail"} 0
queue_oldest_ready_age_seconds{queue="mail"} 7
queue_bytes{queue="mail"} 6
queue_paused{queue="mail"} 0`);
});

it.each([
  ["enrolled enrolled empty", 7, 1, 1],
  ["enrolled retired empty", 0, 0, 1],
  ["enrolled silent silent", 0, 0, 1],
  ["enrolled enrolled silent silent", 0, 0, 1],
  ["retired empty empty", 0, 0, 1],
  ["empty empty silent", 7, 0, 1],
  ["empty minted silent", 0, 1, 0],
  ["empty silent silent", 0, 0, 0],
])("with the acceptors %s and the slot %i, up is %i and initialized is %i", (identities, applied, up, initialized) => {
  const acceptors = identities
    .split(" ")
    .map((one) => (one === "silent" ? silent(one) : { region: one, reachable: true, identity: one as "empty" }));
  const samples = samplesOf({
    set: { ...set, epoch: null },
    acceptors,
    replicas: [{ region: "wnam", reachable: true, applied }],
  });
  expect(samples.slice(0, 2)).toEqual([`up ${up}`, `initialized ${initialized}`]);
  expect(samples.filter((line) => /^acceptor_voting.* 1$/.test(line))).toHaveLength(
    identities.split("enrolled").length - 1,
  );
});

it("shows a change of the regions and an exceeded quota, and no storage if it is unknown", () => {
  const changing = { ...set, change: { from: [], waitingFor: ["weur"] } };
  const samples = samplesOf({
    set: changing,
    acceptors: [],
    replicas: [],
    storage: { usedBytes: 9, quotaBytes: 8, state: "exceeded" },
  });
  expect(samples).toEqual(expect.arrayContaining(["initialized 1", "regions_changing 1", "storage_quota_exceeded 1"]));
  expect(samplesOf({ storage: null }).filter((line) => line.startsWith("storage"))).toEqual([]);
});

it("shows a failed backup, nothing without a record, and up 0 while a restore is awaited", () => {
  const ofBackup = (backup: StatusJson["backup"]) => samplesOf({ backup }).filter((line) => line.startsWith("backup"));
  expect([ofBackup({ last: null, failure: { time: 1, message: "full" } }), ofBackup(null)]).toEqual([
    ["backup_failing 1"],
    [],
  ]);
  expect(samplesOf({ replicas: [{ region: "wnam", reachable: true, closed: true }] })).toContain("up 0");
});

it("a sound clock has no skew, although the median was measured over a slow path", () => {
  const clocks = [
    { region: "wnam", reachable: true, leadMs: -60, delayMs: 2 },
    { region: "enam", reachable: true, leadMs: 0, delayMs: 150 },
    { region: "weur", reachable: true, leadMs: 700, delayMs: 50 },
  ];
  const skews = samplesOf({ clocks }).filter((line) => line.startsWith("clock_skew"));
  expect(skews.map((line) => line.split(" ")[1])).toEqual(["0", "0", "0.6"]);
});

const unusable: StatusJson["replicas"] = [
  { region: "wnam", reachable: true, applied: 0, reloading: "differs" },
  { region: "enam", reachable: true, applied: 9, halted: "newer" },
  silent("weur"),
];

it("up is 0 if no replica serves, and a reload does not reset the counter", () => {
  const samples = samplesOf({ replicas: unusable });
  expect(samples).toEqual(expect.arrayContaining(["up 0", 'replica_reloading{region="wnam"} 1']));
  expect(samples.filter((line) => line.startsWith("replica_applied"))).toEqual([
    'replica_applied_slots_total{region="enam"} 9',
  ]);
});

it("shows paused and idle queues, a cut, and queues that could not be read", () => {
  const queues = [{ paused: true }, { concurrency: 0 }].map((one, at) => ({
    name: `q${at}`,
    settings: { ...defaultSettings, ...one },
    state: newQueue,
  }));
  expect(
    samplesOf({}, { queues, readyTimes: new Map([["q1", 200_000]]), truncated: true }).filter((line) =>
      /paused|_age_|trunc/.test(line),
    ),
  ).toEqual([
    "queues_truncated 1",
    'queue_oldest_ready_age_seconds{queue="q0"} 0',
    'queue_oldest_ready_age_seconds{queue="q1"} 0',
    'queue_paused{queue="q0"} 1',
    'queue_paused{queue="q1"} 1',
  ]);
  expect(samplesOf({}, null).filter((line) => line.startsWith("queue"))).toEqual(["queues_up 0"]);
});

it("escapes label values, and names a counter as each format demands", () => {
  const families: readonly Family[] = [
    { name: "a", type: "counter", help: "Help.", samples: [[{ text: 'x"\\\n"\n' }, 1]] },
    { name: "unknown", type: "gauge", help: "Help.", samples: [[{}, undefined]] },
  ];
  const sample = String.raw`a_total{ns="n",text="x\"\\\n\"\n"} 1`;
  expect(exposition(families, { ns: "n" }, "text")).toBe(`# HELP a_total Help.\n# TYPE a_total counter\n${sample}\n`);
  expect(exposition(families, { ns: "n" }, "openMetrics")).toBe(`# HELP a Help.\n# TYPE a counter\n${sample}\n# EOF\n`);
});

it.each([
  [null, "text"],
  ["*/*", "text"],
  ["Application/OpenMetrics-Text", "openMetrics"],
  [
    "application/openmetrics-text;version=1.0.0,application/openmetrics-text;q=0.1,text/plain;version=0.0.4;q=0.5",
    "openMetrics",
  ],
  ["text/plain, application/openmetrics-text", "openMetrics"],
  ["application/openmetrics-text; q=0.4, text/plain; q=0.5", "text"],
  ["application/openmetrics-text;q=0", "text"],
  ["application/openmetrics-text;q=much", "text"],
])("Accept: %s gets %s", (accept, format) => expect(formatFor(accept)).toBe(format));

describe("the queues", () => {
  function storeWith(...names: readonly string[]): OneStore {
    const store = new OneStore();
    for (const queue of names)
      store.do({ type: "jobs", command: { type: "configure", queue, settings: defaultSettings } });
    return store;
  }
  const limitedTo = (context: RequestContext, ...rules: readonly Rule[]): RequestContext =>
    permit(
      actingAs(
        context,
        { ...context.principal, root: false, number: 1, rules: [...rules, { ns: "n", on: "store", may: ["read"] }] },
        true,
      ),
      [onAll("store:read"), lookingUp("queue-state", "signal")],
    );
  const namesAt = async (context: RequestContext): Promise<string> => {
    const found = await scrapeQueues(context, status);
    return `${found?.queues.map(({ name }) => name).join("")} ${found?.truncated}`;
  };

  it("are read locally from the most advanced replica that serves", async () => {
    const store = storeWith("a");
    const regions = new Set<string>();
    const call: RequestContext["transport"]["call"] = async (port, to, ...rest) => {
      regions.add(to.region);
      return store.context.transport.call(port, to, ...rest);
    };
    const replicas = [
      { region: "wnam", reachable: true, applied: 4 },
      { region: "enam", reachable: true, applied: 9, halted: "newer" },
      { region: "weur", reachable: true, applied: 5 },
    ];
    await scrapeQueues({ ...store.context, transport: { call } }, { ...status, replicas });
    expect([...regions]).toEqual(["weur"]);
    expect(store.asked).toMatchObject([{ consistency: { type: "local" } }, { consistency: { type: "session" } }]);
  });

  it("are cut above the limit, and only then", async () => {
    onTestFinished(lower({ metricsQueues: 2 }));
    expect([await namesAt(storeWith("a", "b").context), await namesAt(storeWith("a", "b", "c").context)]).toEqual([
      "ab false",
      "ab true",
    ]);
  });

  it("are those that the API token may read, within the first pages", async () => {
    onTestFinished(lower({ metricsQueues: 2, metricsQueuePages: 2 }));
    const seen = async (all: string, allowed: string) =>
      namesAt(
        limitedTo(
          storeWith(...all.split("")).context,
          ...allowed.split("").map((name): Rule => ({ ns: "n", on: "jobs", name, may: ["read"] })),
        ),
      );
    expect(await Promise.all([seen("abcd", "d"), seen("abcde", "de"), seen("abcd", "bcd")])).toEqual([
      "d false",
      "d true",
      "bc true",
    ]);
  });

  it("are not read without a permission, or in a namespace without data", async () => {
    const store = storeWith("a");
    expect(await namesAt(limitedTo(store.context))).toBe(" false");
    expect(
      await scrapeQueues(store.context, { ...status, replicas: [{ region: "wnam", reachable: true, applied: 0 }] }),
    ).toMatchObject({ queues: [] });
    expect(store.asked).toEqual([]);
  });

  it("are unknown if no replica serves, if it refuses, or after 3 s", async () => {
    const store = storeWith("a");
    expect(await scrapeQueues(store.context, { ...status, replicas: unusable })).toBeNull();
    store.before = () => "refused";
    expect(await scrapeQueues(store.context, status)).toBeNull();
    const start = store.now;
    const waitedMs = await scrapeQueues(
      { ...store.context, transport: { call: async () => new Promise(() => undefined) } },
      status,
    ).then((found) => found ?? store.now - start);
    expect(waitedMs).toBe(3_000);
  });
});
