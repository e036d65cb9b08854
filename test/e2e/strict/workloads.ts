/** One use of each feature, for the strict mode. Each holds whichever objects are evicted in between. */
import { expect, onTestFinished, vi } from "vitest";
import { httpCheck, type Client, type Target } from "./client.ts";

const regions = ["wnam", "enam", "weur"];
const numbers = (count: number): readonly number[] => Array.from({ length: count }, (_, at) => at);

/** `expect.poll` does not work in concurrent tests. Only the test's own timeout ends this. */
const eventually = async <Result>(check: () => Promise<Result>): Promise<Result> =>
  vi.waitFor(check, { timeout: 3_600_000, interval: 250 });

async function keys(client: Client): Promise<void> {
  const writers = regions.map(async (region) => {
    for (const at of numbers(15)) await client.in(region).write("PUT", "/kv/shared", `${region} ${at}`);
  });
  await Promise.all(writers);
  for (const region of regions) {
    expect(await client.in(region).ask("GET", "/kv?prefix=shared")).toMatchObject({ keys: [{ version: 45 }] });
  }
}

/** The first holder never renews or releases the lock. */
async function locks(client: Client): Promise<void> {
  // On a slow machine the entry may end before it is confirmed.
  const first = await eventually(async () =>
    client.write<{ token: number }>("POST", "/locks/l", { ttl: 3, owner: "dead" }),
  );
  await eventually(async () => expect(await client.in("enam").holderOf("l")).toBeNull());
  const second = await client.in("weur").write<{ token: number }>("POST", "/locks/l", { ttl: 600, owner: "next" });
  const waiting = client.in("enam").write<{ token: number }>("POST", "/locks/l", { ttl: 600, wait: 60, owner: "last" });
  await eventually(async () =>
    expect(await client.ask("GET", "/locks/l")).toMatchObject({ waiting: [{ owner: "last" }] }),
  );
  await client.write("DELETE", `/locks/l/${second.token}`);
  expect(second.token).toBeGreaterThan(first.token);
  expect((await waiting).token).toBeGreaterThan(second.token);
  expect(await client.holderOf("l")).toBe("last");
}

async function watches(client: Client): Promise<void> {
  const wanted = numbers(20).map((at) => `w${at}`);
  const watching = watched(client.in("weur"), wanted.length);
  for (const key of wanted) await client.in("enam").write("PUT", `/kv/${key}`, "x");
  expect(await watching).toEqual(wanted);
}

/** The keys of the first changes. Reconnects as a browser does. */
async function watched({ url, region }: Client, count: number): Promise<readonly string[]> {
  const keys: string[] = [];
  for (let place = "1"; ;) {
    const { body } = await fetch(`${url}/watch?prefix=w&place=${place}`, { headers: { "strict-region": region } });
    let rest = "";
    for await (const text of body?.pipeThrough(new TextDecoderStream()) ?? []) {
      const lines = (rest + text).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines.filter((one) => one.startsWith("data: "))) {
        const { events = [], next = place } = JSON.parse(line.slice(6)) as {
          events?: { key: string }[];
          next?: string;
        };
        keys.push(...events.map(({ key }) => key));
        place = next;
      }
      if (keys.length >= count) return keys;
    }
  }
}

async function jobs(client: Client): Promise<void> {
  await client.ask("PUT", "/queues/work", { lease: 5 });
  const { id } = await client.ask<{ id: string }>("POST", "/queues/work/jobs", { key: "one", data: 20 });
  const worker = client.in("enam");
  // A claim whose answer is lost keeps the job until its lease ends.
  while ((await client.job(id)).state !== "done") {
    const claimed = await worker.ask<{ jobs: { token: number; data: number }[] }>("POST", "/queues/work/claims", {
      wait: 5,
    });
    const attempts = claimed.jobs.map(({ token, data }) => ({ id, token, done: data + 1 }));
    if (attempts.length > 0) await worker.ask("POST", "/attempts", { attempts });
  }
  expect(await client.in("weur").job(id)).toMatchObject({ result: 21 });
}

async function pushes(client: Client, target: Target): Promise<void> {
  await client.ask("PUT", "/queues/push", { lease: 5, push: { url: `${target.url}/push` } });
  const all = numbers(60).map((at) => ({ key: `job-${at}` }));
  await client.in("enam").ask("POST", "/queues/push/jobs", { jobs: all });
  await eventually(async () => expect(await client.ask("GET", "/queues/push")).toMatchObject({ jobs: { done: 60 } }));
}

/** Takes until the next full minute of the clocks. */
async function schedules(client: Client): Promise<void> {
  await client.ask("PUT", "/schedules/each-minute", { cron: "* * * * *", zone: "UTC", job: { queue: "planned" } });
  const planned = async (): Promise<readonly { key: string }[]> =>
    (await client.in("weur").ask<{ jobs: { key: string }[] }>("GET", "/queues/planned/jobs?state=waiting")).jobs;
  await eventually(async () => expect((await planned())[0]?.key).toMatch(/^each-minute@.*:00Z$/));
}

async function checks(client: Client, target: Target): Promise<void> {
  const path = new URL(`${client.url}/health`).pathname;
  await client.in("enam").ask("PUT", "/services/web/web-1", httpCheck(target.url + path));
  await eventually(async () => expect(await client.statusesOf("web")).toEqual(["passing"]));
  target.failing.add(path);
  await eventually(async () => expect(await client.statusesOf("web")).toEqual(["critical"]));
  await client.ask("DELETE", "/services/web/web-1");
}

export const workloads: Readonly<Record<string, (client: Client, target: Target) => Promise<void>>> = {
  schedules,
  keys,
  locks,
  watches,
  jobs,
  pushes,
  checks,
};

/** An offset for all clocks after which the next full minute is `inMs` away. */
export const beforeFullMinute = (inMs: number): number => 60_000 - ((Date.now() + inMs) % 60_000);

/** Asks Synod nothing while the jobs are pushed, because each request would begin a new invocation. */
export async function pushAll(client: Client, target: Target, count: number, concurrency: number): Promise<void> {
  onTestFinished(target.stop);
  await client.ask("PUT", "/queues/q", { concurrency, push: { url: target.url } });
  await client.write("POST", "/queues/q/jobs", { jobs: Array.from({ length: count }, () => ({})) });
  await expect.poll(() => target.asked.length).toBeGreaterThanOrEqual(count);
  await expect.poll(async () => client.ask("GET", "/queues/q")).toMatchObject({ jobs: { done: count } });
}
