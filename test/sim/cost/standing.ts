/** The things that users leave running, and what each uses in a month. Used by `npm run cost -- standing` and its test. */
import { Bridge } from "../../../src/bridges/dns/bridge.ts";
import type { AskUpstream } from "../../../src/bridges/dns/upstream.ts";
import type { ServiceOptions } from "../../../src/client/index.ts";
import { dnsCodes, dnsTypes, ednsUdpBytes, parseAnswer } from "../../../src/dns/message.ts";
import { codeOf } from "../../../src/dns/forwarding.ts";
import { encodeQuery } from "../../../src/dns/writer.ts";
import { assert } from "../../../src/support/assert.ts";
import { cronRun } from "../../../workers/features/backup/cron-run.ts";
import { systemContext } from "../../../workers/replica-client/system.ts";
import { awakeMonthGbSeconds, monthlyBill, prices } from "../../support/cost/prices.ts";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { Bucket, SynchronousGzip } from "../backups/bucket.ts";
import { three, usualCommitMs } from "../gray/deployment.ts";
import { replace, useVirtualGlobals } from "../library/globals.ts";
import { home, MeteredDeployment, type Gateways, type Program } from "./deployment.ts";

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const monthMs = 30 * 86_400_000;

export interface StandingUse {
  /** Its row in the manual. */
  readonly title: string;
  /** A whole number of the use's periods. */
  readonly countedMs: number;
  /** The counts are multiplied by this. */
  readonly scale?: number;
  /** It has several programs in one region, so its cost depends on whether they share a gateway. */
  readonly mayShareGateways?: boolean;
  start(deployment: MeteredDeployment): Promise<unknown> | void;
}

const address = { address: "127.0.0.1", port: 8080 };

const alone = (title: string, program: Program): StandingUse => ({
  title,
  countedMs: 10 * minuteMs,
  start: (deployment) => deployment.start(program),
});

/** The holder is in `home`. */
const lockWithWaiter = (title: string, waiterRegion: string): StandingUse => ({
  title,
  countedMs: 10 * minuteMs,
  mayShareGateways: waiterRegion === home,
  start(deployment) {
    deployment.start(async (synod) => synod.lock("leader", { ttl: 15 }));
    deployment.start(async (synod) => synod.lock("leader", { ttl: 15, wait: 3_600 }), waiterRegion, 1_000);
  },
});

const register =
  (ttl: number): Program =>
  async (synod, process) =>
    synod.register("web", { instance: `i-${process.rng.whole(0, 2 ** 32)}`, ...address, ttl });

const instance = (ttl: number): StandingUse => alone(`One service instance with a \`ttl\` of ${ttl} s`, register(ttl));

/** The processes start evenly within 10 s, in all three regions. */
function startMany(deployment: MeteredDeployment, count: number, program: Program, tokens: string[] = []): void {
  for (let at = 0; at < count; at += 1)
    deployment.start(program, three[at % three.length], (at * 10_000) / count, tokens[at]);
}

async function startWithOwnTokens(deployment: MeteredDeployment, count: number, program: Program): Promise<void> {
  const rules = [{ ns: "default", on: "services", may: ["read", "write"] }];
  const tokens: string[] = [];
  for (let at = 0; at < count; at += 1)
    tokens.push((await deployment.must<{ secret: string }>("POST /tokens", { name: `t-${at}`, rules })).secret);
  startMany(deployment, count, program, tokens);
}

/** Picks an instance five times a second. @param follows whether it also loops over `changes()`, as in the guide. */
const caller =
  (options: ServiceOptions, follows = false): Program =>
  async (synod, process) => {
    await process.sleep(12_000);
    const service = synod.service("web", options);
    const follow = async (): Promise<void> => {
      for await (const _ of service.changes());
    };
    const call = async (): Promise<void> => {
      for (;;) {
        await service.pick();
        await process.sleep(200);
      }
    };
    await Promise.all(follows ? [follow(), call()] : [call()]);
  };

const fleet = (title: string, callers?: Program): StandingUse => ({
  title,
  countedMs: 1.5 * minuteMs,
  mayShareGateways: true,
  start(deployment) {
    startMany(deployment, 50, register(30));
    if (callers !== undefined) startMany(deployment, 50, callers);
  },
});

/** A `synod dns` whose clients resolve one name five times a second. They ask for A and AAAA, as `getaddrinfo` does. */
const dnsBridge: Program = async (_, process, send) => {
  const ask: AskUpstream = async (query) => {
    const headers = { "content-type": "application/dns-message" };
    const response = await send("/dns-query", { method: "POST", headers, body: encodeQuery(query) });
    const bytes = new Uint8Array(await response.arrayBuffer());
    const layout = parseAnswer(bytes);
    assert(layout !== null && codeOf(bytes) === dnsCodes.NOERROR, "the service has an instance");
    return { bytes, layout, ageSeconds: 0, isFromRegion: true };
  };
  const now = (): number => process.steadyMs;
  const bridge = new Bridge({ ask, now, datagramBytes: ednsUdpBytes, staleMs: 0, log: () => undefined });

  const header = { id: 1, opcode: 0, recursionDesired: true, checkingDisabled: false };
  const queries = [dnsTypes.A, dnsTypes.AAAA].map((type) =>
    encodeQuery({ header, question: { name: ["web", "service", "synod"], type, class: 1 }, edns: null }),
  );
  for (;;) {
    await Promise.all(queries.map(async (query) => bridge.answer(query, "udp")));
    await process.sleep(200);
  }
};

/** The instance has no `ttl`, so that only the lookups cost money. */
const dnsBridges = (title: string, count: number): StandingUse => ({
  title,
  countedMs: 5 * minuteMs,
  mayShareGateways: count > three.length,
  async start(deployment) {
    await deployment.must("PUT /services/web/a", {
      ...address,
      checks: [{ id: "up", kind: "plain", status: "passing" }],
    });
    startMany(deployment, count, dnsBridge);
  },
});

function pollMonitor(deployment: MeteredDeployment): void {
  const { world, apiToken } = deployment;
  world.after(minuteMs, () => {
    pollMonitor(deployment);
    deployment.replaceGateways();
    deployment
      .send("GET /monitor", undefined, apiToken)
      .then(({ status, text }) => assert(status === 200, `the monitor has got ${text}`))
      .catch((error: unknown) => world.fail(error));
  });
}

/** Creates idle namespaces, and starts the cron trigger. Its first run writes their backups. */
async function startBackups(deployment: MeteredDeployment, namespaces: number): Promise<void> {
  const { world } = deployment;
  for (let at = 0; at < namespaces; at += 1) await deployment.must(`PUT /ns/tenant-${at}/kv/a`, "v");
  const sleep = async (ms: number): Promise<void> =>
    new Promise((resolve) =>
      world.after(ms, () => {
        world.stir();
        resolve();
      }),
    );
  const bucket = new Bucket(sleep);
  bucket.onClassA = () => void (deployment.meter.bucketOperations += 1);
  const runEachHour = async (): Promise<void> => {
    for (await sleep(minuteMs); ; await sleep(hourMs)) {
      deployment.replaceGateways();
      const { written, unchanged } = await deployment.serve(home, async (context) =>
        cronRun(systemContext({ ...context, wakesObjects: false }), bucket, 7 * 24 * hourMs),
      );
      assert(written.length + unchanged.length > namespaces, "each namespace has a backup");
    }
  };
  runEachHour().catch((error: unknown) => world.fail(error));
}

export const standingUses = {
  watch: alone("One watch", async (synod) => {
    for await (const _ of synod.watch({ prefix: "settings/" }));
  }),
  worker: alone("One idle worker", async (synod) => synod.work("mail", {}, () => undefined).finished),
  // The pause is just long enough for the objects to be evicted, so each read pays for their starts.
  reader: alone("One `get` every 12 s", async (synod, process) => {
    for (;;) await Promise.all([synod.get("first"), process.sleep(12_000)]);
  }),
  "short-ttl": instance(15),
  "long-ttl": instance(60),
  waiter: lockWithWaiter("One lock with a `ttl` of 15 s, and one waiter", home),
  "far-waiter": lockWithWaiter("The same, with the waiter in another region", "weur"),
  check: {
    title: "One health check that Synod runs every 10 s",
    countedMs: 10 * minuteMs,
    async start(deployment) {
      const checks = [{ id: "up", kind: "http", url: "https://127.0.0.1/health", interval: 10 }];
      await deployment.must("PUT /services/web/a", { ...address, checks });
    },
  },
  monitor: {
    title: "One poll of `/monitor` a minute",
    countedMs: 10 * minuteMs,
    start: pollMonitor,
  },
  fleet: fleet("50 instances with a `ttl` of 30 s"),
  callers: fleet("The same, and 50 busy callers of `synod.service`", caller({})),
  "local-callers": fleet(
    'The same, if they use `consistency: "local", maxAge: 10`',
    caller({ consistency: "local", maxAge: 10 }),
  ),
  followers: fleet(
    "The same, if they [follow the service](../reference/services.md#synodservice)",
    caller({ maxAge: 90 }, true),
  ),
  "own-tokens": {
    title: "50 instances with a `ttl` of 30 s, each with an API token of its own",
    countedMs: 1.5 * minuteMs,
    mayShareGateways: true,
    start: async (deployment) => startWithOwnTokens(deployment, 50, register(30)),
  },
  "large-fleet": {
    title: "1,000 instances with a `ttl` of 30 s",
    countedMs: minuteMs / 2,
    mayShareGateways: true,
    start: (deployment) => startMany(deployment, 1_000, register(30)),
  },
  dns: dnsBridges("50 hosts that resolve one name, each through its own [`synod dns`](../reference/dns.md)", 50),
  "shared-dns": dnsBridges("The same, if all hosts share two such bridges", 2),
  backups: {
    title: "Hourly backups of 2,000 idle namespaces, with R2's operations",
    countedMs: hourMs,
    scale: 40,
    start: async (deployment) => startBackups(deployment, 50),
  },
} as const satisfies Readonly<Record<string, StandingUse>>;

export interface StandingCost {
  /** In a month. */
  readonly workerRequests: number;
  readonly objectRequests: number;
  readonly rowsWritten: number;
  readonly rowsRead: number;
  /** The number of objects that are awake, on average. */
  readonly awakeObjects: number;
  /** For a month, with the plan. */
  readonly dollars: number;
  /** The daily limit of the free plan that the use comes closest to, and its share of that limit. */
  readonly freePlan: { readonly limit: string; readonly share: number };
}

/** Runs `work` with a new deployment, in which programs can run. */
export async function withDeployment<Result>(
  work: (deployment: MeteredDeployment) => Promise<Result>,
): Promise<Result> {
  const restorers = [
    digestAtOnce(),
    replace(globalThis, "CompressionStream", SynchronousGzip),
    // Each cron run writes a line to the log.
    replace(console, "log", () => undefined),
  ];
  try {
    const deployment = await MeteredDeployment.create(1, usualCommitMs);
    restorers.push(useVirtualGlobals((error) => deployment.world.fail(error)));
    return await work(deployment);
  } finally {
    for (const restore of restorers) restore();
  }
}

export async function priceStandingUse(use: StandingUse, gateways: Gateways = "shared"): Promise<StandingCost> {
  const used = await withDeployment(async (deployment) => {
    deployment.gateways = gateways;
    await use.start(deployment);
    await deployment.world.run(Math.max(45_000, use.countedMs / 5));
    return deployment.meter.count(async () => deployment.world.run(use.countedMs));
  });
  const periods = ((use.scale ?? 1) * monthMs) / use.countedMs;
  const month = {
    workerRequests: used.workerRequests * periods,
    objectRequests: used.calls * periods,
    rowsWritten: used.rowsWritten * periods,
    rowsRead: used.rowsRead * periods,
    awakeObjects: (used.awakeMs * periods) / monthMs,
    bucketOperations: used.bucketOperations * periods,
  };
  const { freeEachDay } = prices;
  const shares = [
    { limit: "requests", share: month.workerRequests / 30 / freeEachDay.workerRequests },
    { limit: "calls", share: month.objectRequests / 30 / freeEachDay.objectRequests },
    { limit: "written rows", share: month.rowsWritten / 30 / freeEachDay.rowsWritten },
    { limit: "read rows", share: month.rowsRead / 30 / freeEachDay.rowsRead },
    { limit: "awake time", share: (month.awakeObjects * awakeMonthGbSeconds) / 30 / freeEachDay.awakeGbSeconds },
  ];
  const freePlan = shares.reduce((most, one) => (one.share > most.share ? one : most));
  return { ...month, dollars: monthlyBill(month), freePlan };
}
