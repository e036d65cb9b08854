/** The gateway's scheduler in workerd: what it refuses, and what it must not refuse. The same for the manual's proxy. */
import { existsSync } from "node:fs";
import { once } from "node:events";
import { Agent, request, type ClientRequest, type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import { afterEach, beforeEach, expect, it } from "vitest";
import { Synod } from "../../src/client/index.ts";
import { startCluster } from "../../src/launcher/cluster.ts";
import { limits } from "../../src/support/limits.ts";
import { haproxyProgram, startHaproxy } from "../support/measuring/haproxy.ts";
import { Resources } from "../support/measuring/resources.ts";
import { isInstalled } from "../support/missing.ts";
import { servedSynod } from "../support/served.ts";

interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

const origin = "https://app.example";
const environment = { SYNOD_ORIGINS: origin };
let resources: Resources;
let agent: Agent;

beforeEach(async () => {
  resources = await Resources.open();
  agent = new Agent({ keepAlive: true, maxFreeSockets: Infinity });
});
afterEach(async () => {
  agent.destroy();
  await resources.end();
  resources.log.check();
});

async function startProcess(): Promise<{ readonly url: string; readonly pid: number }> {
  const synod = await servedSynod({ environment, log: (line) => resources.log.add(line) });
  resources.add(synod.stop);
  await send("PUT", `${synod.url}/kv/first`, "value");
  return synod;
}

const open = (method: string, url: string, headers = {}): ClientRequest =>
  request(url, { method, agent, headers: { origin, ...headers } }).on("error", () => undefined);

const headOf = async (outgoing: ClientRequest): Promise<IncomingMessage> =>
  ((await once(outgoing, "response")) as [IncomingMessage])[0];

async function answerTo(outgoing: ClientRequest): Promise<Answer> {
  const response = await headOf(outgoing);
  return { status: response.statusCode ?? 0, headers: response.headers, body: await text(response) };
}

const send = async (method: string, url: string, body?: string): Promise<Answer> =>
  answerTo(open(method, url).end(body));
const times = <One>(count: number, make: (at: number) => One): One[] =>
  Array.from({ length: count }, (_, at) => make(at));
const statusesOf = (answers: readonly Answer[]): number[] => [...new Set(answers.map(({ status }) => status))];

it("[G70] a request whose time is up is refused in the form of its API, and is not applied", async () => {
  const { url, pid } = await startProcess();
  const apis = [
    {
      put: async (key: string) => send("PUT", `${url}/kv/${key}`, "value"),
      refusal: { status: 503, body: expect.stringMatching(/"code":"overloaded".*"outcome":"not-applied"/) as string },
    },
    {
      put: async (key: string) =>
        send("POST", `${url}/v3/kv/put`, JSON.stringify({ key: btoa(key), value: btoa("value") })),
      refusal: { status: 429, body: expect.stringContaining("etcdserver: too many requests") as string },
    },
    {
      put: async (key: string) => send("PUT", `${url}/v1/kv/${key}`, "value"),
      refusal: { status: 429, body: expect.stringContaining("too many concurrent connections") as string },
    },
  ];

  // The requests arrive together, because the process is stopped. Its second stop uses up the time of those that wait.
  process.kill(pid, "SIGSTOP");
  const puts = times(800, (at) => apis.map((api, index) => ({ api, key: `crowd/${index}/${at}` })))
    .flat()
    .map(async ({ api, key }) => ({ api, key, answer: await api.put(key) }));
  await setTimeout(1_000);
  process.kill(pid, "SIGCONT");
  await Promise.race(puts);
  process.kill(pid, "SIGSTOP");
  await setTimeout(limits.gateway.startWaitMs);
  process.kill(pid, "SIGCONT");
  const results = await Promise.all(puts);

  await using client = new Synod(url);
  const pages = await Promise.all(apis.map(async (_, index) => client.list(`crowd/${index}/`)));
  const stored = new Set(pages.flatMap(({ entries }) => entries.map(({ key }) => key)));
  const refused = results.filter(({ answer }) => /overloaded|too many/.test(answer.body));
  expect(new Set(refused.map(({ api }) => api)).size).toBe(apis.length);
  const headers = { "retry-after": expect.stringMatching(/^[1-3]$/) as string, "access-control-allow-origin": origin };
  for (const { api, answer } of refused) expect(answer).toMatchObject({ ...api.refusal, headers });
  expect(refused.filter(({ key }) => stored.has(key))).toEqual([]);
  expect(results.filter(({ key, answer }) => answer.status < 300 && !stored.has(key))).toEqual([]);
}, 120_000);

it("[G70] open waits, watches and slow uploads cause no refusal", async () => {
  const { url } = await startProcess();
  const count = limits.gateway.busyRequests + 80;
  const waits = times(count, async () => send("GET", `${url}/decisions/later?wait=60`));
  const watches = await Promise.all(
    times(count, async () => headOf(open("GET", `${url}/watch?prefix=none/`, { accept: "text/event-stream" }).end())),
  );
  const uploads = times(count, (at) => open("PUT", `${url}/kv/slow/${at}`, { "content-length": 2 }));
  for (const upload of uploads) upload.write("a");
  await setTimeout(limits.gateway.startWaitMs + 500);

  const puts = await Promise.all(times(count, async (at) => send("PUT", `${url}/kv/beside/${at}`, "value")));
  const uploaded = await Promise.all(uploads.map(async (upload) => answerTo(upload.end("b"))));
  await send("PUT", `${url}/decisions/later`, "value");

  expect(statusesOf([...puts, ...uploaded])).toEqual([201]);
  expect(statusesOf(await Promise.all(waits))).toEqual([200]);
  expect(new Set(watches.map(({ statusCode }) => statusCode))).toEqual(new Set([200]));
}, 120_000);

it("[G70] round trips of 300 ms cause no refusal of 1,000 callers, also while a region hangs", async () => {
  const rtt = { "wnam-enam": 300, "enam-weur": 300, "wnam-weur": 300 };
  const cluster = await startCluster({ dataDir: resources.subdirectory("cluster"), rtt, environment });
  resources.add(cluster.stop);
  const url = cluster.regions[0]?.url ?? "";
  await using client = new Synod(url);
  await client.put("first", "value");

  const callAll = async (name: string): Promise<number[]> => {
    const paths = times(1_000, (at) => `/${at % 2 === 0 ? "kv" : "decisions"}/${name}-${at}`);
    return statusesOf(await Promise.all(paths.map(async (path) => send("PUT", `${url}${path}`, "value"))));
  };
  expect(await callAll("far")).toEqual([201]);

  const hung = cluster.regions[1]?.pid ?? Number.NaN;
  process.kill(hung, "SIGSTOP");
  resources.add(() => void process.kill(hung, "SIGCONT"));
  expect(await callAll("hung")).toEqual([201]);
}, 120_000);

it.runIf(isInstalled(existsSync(haproxyProgram), "haproxy"))(
  "the manual's HAProxy lets 256 short requests in, truly refuses further ones, and counts no wait or watch",
  async () => {
    const { url: direct, pid } = await startProcess();
    const url = await startHaproxy(resources, direct);
    const paths = ["/decisions/later?wait=60", "/ns/default/decisions/later?wait=60"];
    const waits = times(300, async (at) => send("GET", `${url}${paths[at % 2]}`));
    const watch = async (): Promise<IncomingMessage> =>
      headOf(open("GET", `${url}/watch?prefix=none/`, { accept: "text/event-stream" }).end());
    await Promise.all(times(300, watch));
    expect((await send("PUT", `${url}/decisions/later`, "value")).status).toBe(201);
    expect(statusesOf(await Promise.all(waits))).toEqual([200]);

    process.kill(pid, "SIGSTOP");
    const puts = times(300, async (at) => send("PUT", `${url}/kv/crowd/${at}`, "value"));
    const lease = send("POST", `${url}/leases`, JSON.stringify({ ttl: 60 }));
    const refusal = await Promise.race(puts);
    await setTimeout(1_000);
    process.kill(pid, "SIGCONT");

    expect(JSON.parse(refusal.body)).toMatchObject({ status: 503, code: "overloaded", outcome: "not-applied" });
    const admitted = (await Promise.all(puts)).flatMap(({ status }, at) => (status === 201 ? [`crowd/${at}`] : []));
    expect(admitted).toHaveLength(256);
    await using client = new Synod(url);
    expect((await client.list("crowd/")).entries.map(({ key }) => key)).toEqual(admitted.toSorted());
    expect((await lease).status).toBe(201);
  },
  120_000,
);
