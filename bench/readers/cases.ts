/** The cases of `npm run bench -- readers`. Each returns the longest delay of the clients that it observes, in ms. */
import { Pipeline } from "../../workers/features/keys/routes/pipeline.ts";
import {
  counterOf,
  fast,
  followEvents,
  must,
  pausing,
  readUntil,
  requestOf,
  slow,
  stalled,
  watchEtcd,
} from "./clients.ts";
import type { Pace, Site } from "./site.ts";

type Api = "synod" | "etcd";

interface Case {
  readonly title: string;
  readonly run: (site: Site) => Promise<number>;
}

const valueOf = (kB: number): string => "x".repeat(1000 * kB);

/** Runs `count` clients at once. @returns the ms until the last has ended. */
async function timeAll(site: Site, count: number, client: (index: number) => Promise<unknown>): Promise<number> {
  const began = site.now;
  await Promise.all(Array.from({ length: count }, async (_, index) => client(index)));
  return site.now - began;
}

/** Stores values of 100 kB below `old/`. */
async function storeHistory(site: Site, values: number): Promise<void> {
  for (let index = 0; index < values; index += 1) await must(site, `PUT /kv/old/${index}`, valueOf(100));
}

/** Stores 10 MB, and starts watchers that catch up on them, one every 20 ms. */
export async function startCrowd(site: Site, count: number, pace: Pace, api: Api = "synod"): Promise<void> {
  await storeHistory(site, 100);
  await site.beginSampling();

  const client = { tally: site.others, pace };
  for (let index = 0; index < count; index += 1) {
    site.background(
      api === "etcd" ? watchEtcd(site, client, "old/", 1) : followEvents(site, client, "/watch?prefix=old/&revision=1"),
    );
    await site.sleep(20);
  }
  await site.sleep(500);
}

/** Puts 80 values of 100 kB, eight at a time, without retries. */
export async function putsBeside(site: Site, watchers: number): Promise<number> {
  await startCrowd(site, watchers, slow);

  const put = async (index: number): Promise<string> =>
    (await site.fetch({ tally: site.observed, pace: fast }, requestOf(`PUT /kv/new/${index}`, valueOf(100)))).text();
  const delays: number[] = [];
  for (let burst = 0; burst < 10; burst += 1) {
    delays.push(await timeAll(site, 8, put));
    await site.sleep(1_000);
  }
  return Math.max(...delays);
}

interface Beside {
  readonly watchers: number;
  readonly pace: Pace;
  readonly api: Api;
  /** The size of the value that the fast watcher follows. */
  readonly kB: number;
}

/** A fast client watches a key that changes every second, ten times. For Synod's own API, it uses the library. */
export async function watcherBeside(site: Site, { watchers, pace, api, kB }: Beside): Promise<number> {
  const client = { tally: site.observed, pace: fast };
  const changes = 10;
  const arrivals: number[] = [];
  const watchWithLibrary = async (): Promise<void> => {
    for await (const _ of site.library(client).watch({ key: "live" })) if (arrivals.push(site.now) === changes) return;
  };
  // The watcher counts the changes of a line when the line is complete.
  const countChanges = counterOf('"mod_revision"');
  const takeEtcdChunk = (text: string): boolean => {
    const begun = countChanges(text);
    if (text.endsWith("\n")) while (arrivals.length < begun) arrivals.push(site.now);
    return arrivals.length === changes;
  };

  await startCrowd(site, watchers, pace, api);
  const watching = api === "etcd" ? watchEtcd(site, client, "live", 0, takeEtcdChunk) : watchWithLibrary();
  const puts: number[] = [];
  while (puts.length < changes) {
    await site.sleep(1_000);
    puts.push(site.now);
    await must(site, "PUT /kv/live", valueOf(kB));
  }
  await watching;
  return Math.max(...puts.map((at, index) => (arrivals[index] ?? Infinity) - at));
}

/** Registers the instances of the service `web`. */
export async function register(site: Site, instances: number, meta: Record<string, string> = {}): Promise<void> {
  const instanceOf = (index: number) => ({ service: "web", instance: `web-${index}`, address: "127.0.0.1", port: 80 });
  for (let first = 0; first < instances; first += 10) {
    const batch = Array.from({ length: 10 }, (_, index) => ({ ...instanceOf(first + index), meta, ttl: 3600 }));
    await must(site, "POST /services", { register: batch });
  }
}

export async function followAtOnce(site: Site, followers: number): Promise<number> {
  await site.beginSampling();
  const client = { tally: site.observed, pace: fast };
  return timeAll(site, followers, async () => {
    const countReady = counterOf("event: ready");
    await followEvents(site, client, "/services/web/events", (text) => countReady(text) > 0);
  });
}

export async function pausingConsumers(site: Site): Promise<number> {
  await must(site, "PUT /kv/large", `${valueOf(1000)}!`);
  await site.beginSampling();

  // A consumer pauses only once, even if it must reconnect.
  const resumesAt = site.now + 15_000;
  const pace: Pace = (bytes, before) => pausing(resumesAt - site.now)(bytes, before);
  const path = "/watch?key=large&revision=1";
  return timeAll(site, 12, async () =>
    followEvents(site, { tally: site.observed, pace }, path, (text) => text.includes("!")),
  );
}

/** A download of 13 MB pauses for 30 s. */
export async function pausingDownload(site: Site): Promise<number> {
  await startCrowd(site, 0, slow);
  // Each watcher has its own range, so that they share no page and keep their room full.
  for (let index = 0; index < 30; index += 1)
    site.background(followEvents(site, { tally: site.others, pace: slow }, `/watch?from=old/&to=p${index}&revision=1`));

  const client = { tally: site.observed, pace: pausing(30_000) };
  return timeAll(site, 1, async () => {
    const download = readUntil(await site.fetch(client, requestOf("GET /v1/kv/old/?recurse")), () => false);
    // Each write lets the isolate sweep its budget.
    for (let second = 0; second < 29; second += 1) await Promise.all([must(site, "PUT /kv/a", "a"), site.sleep(1_000)]);
    await download;
  });
}

/** The replica must keep 6 MB of jobs for the backup, because they are deleted after its first page. */
async function slowBackup(site: Site): Promise<number> {
  for (let job = 0; job < 100; job += 1) await must(site, "POST /queues/mail/jobs", { data: valueOf(60) });
  await startCrowd(site, 30, slow);

  const readPage = async (query: string): Promise<string | null> => {
    const response = await site.fetch({ tally: site.observed, pace: slow }, requestOf(`GET /backup${query}`));
    const { cursor } = (await response.json()) as { cursor?: string | null };
    if (response.ok) return typeof cursor === "string" ? `?cursor=${cursor}` : null;
    // The replica has dropped the snapshot, so the backup starts again.
    site.observed.cutOff += 1;
    return "";
  };
  return timeAll(site, 1, async () => {
    let query = await readPage("");
    await must(site, "DELETE /queues/mail");
    while (query !== null) query = await readPage(query);
  });
}

/** Puts 10,000 small values, 2,000 at a time. Refused ones are sent again after a second. */
export async function busyPipeline(site: Site): Promise<number> {
  await startCrowd(site, 30, slow);
  const began = site.now;
  const done = Promise.withResolvers<void>();
  let [nextId, stored] = [0, 0];

  const put = (count: number): void => {
    const requests = Array.from({ length: count }, () => ({ id: nextId++, put: { key: `${nextId}`, value: "v" } }));
    if (count > 0) pipeline.take(JSON.stringify({ requests }));
  };
  const putLater = (ms: number, count: number): void => site.background(site.sleep(ms).then(() => put(count)));
  let unsent = 8_000;
  const send = (frame: string): void => {
    const { results } = JSON.parse(frame) as { results: readonly { status: number }[] };
    const refused = results.filter(({ status }) => status >= 400).length;
    const further = Math.min(unsent, results.length - refused);
    site.observed.refusals += refused;
    stored += results.length - refused;
    unsent -= further;

    putLater(1_000, refused);
    putLater(20, further);
    if (stored === 10_000) done.resolve();
  };
  const close = (_: number, reason: string): void => done.reject(new Error(reason));
  const pipeline = new Pipeline(await site.enter(done.promise), { unread: 0, lacksRoom: false, send, close });

  site.observed.connections += 1;
  for (let frame = 0; frame < 20; frame += 1) put(100);
  await done.promise;
  return site.now - began;
}

/** Watchers of the library connect at once, and each has missed the same values of 100 kB. */
async function returningWatchers(site: Site, watchers: number, missed: number): Promise<number> {
  await storeHistory(site, missed);
  await site.beginSampling();
  return catchUp(site, watchers, missed);
}

/** Watchers of the library read the first values below `old/`. */
export async function catchUp(site: Site, watchers: number, missed: number): Promise<number> {
  return timeAll(site, watchers, async () => {
    const changes = site.library({ tally: site.observed, pace: fast }).watch({ prefix: "old/" }, { after: 1 });
    for await (const change of changes) if (change.type === "put" && change.key === `old/${missed - 1}`) return;
  });
}

const beside = (title: string, options: Beside): Case => ({ title, run: async (site) => watcherBeside(site, options) });
const slowOnes = { watchers: 25, pace: slow, kB: 6 };
const stalledOnes = { watchers: 100, pace: stalled, kB: 200 };

export const cases = {
  puts: { title: "80 puts of 100 kB, beside 30 slow watchers", run: async (site) => putsBeside(site, 30) },
  watcher: beside("a watcher of 6 kB, beside 25 slow ones", { ...slowOnes, api: "synod" }),
  "etcd-watcher": beside("the same with /v3/watch", { ...slowOnes, api: "etcd" }),
  followers: {
    title: "500 followers of 1,000 instances connect at once",
    run: async (site) => register(site, 1000).then(async () => followAtOnce(site, 500)),
  },
  consumers: { title: "12 consumers pause 15 s within 1 MB", run: pausingConsumers },
  download: { title: "a download pauses 30 s, beside 30 slow watchers", run: pausingDownload },
  stalled: beside("a watcher of 200 kB, beside 100 stalled ones", { ...stalledOnes, api: "synod" }),
  "etcd-stalled": beside("the same with /v3/watch", { ...stalledOnes, api: "etcd" }),
  "stalled-large": beside("a watcher of 1 MB, beside 100 stalled ones", { ...stalledOnes, api: "synod", kB: 1000 }),
  "etcd-stalled-large": beside("the same with /v3/watch", { ...stalledOnes, api: "etcd", kB: 1000 }),
  backup: { title: "a slow backup, beside 30 slow watchers", run: slowBackup },
  pipeline: { title: "10,000 puts in a pipeline, beside 30 slow watchers", run: busyPipeline },
  returning: {
    title: "200 watchers return, and have missed 100 kB",
    run: async (site) => returningWatchers(site, 200, 1),
  },
  "returning-late": {
    title: "200 watchers return, and have missed 1 MB",
    run: async (site) => returningWatchers(site, 200, 10),
  },
} satisfies Record<string, Case>;

export type CaseName = keyof typeof cases;
