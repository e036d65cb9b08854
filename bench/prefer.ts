/** `npm run bench -- prefer [DIR]`: the time of lookups, `pick` and `fetch`, with and without the option `prefer`. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { Synod } from "../src/client/index.ts";
import { median } from "../test/support/measuring/report.ts";
import { inTurns } from "./comparison.ts";
import { progress, runBenchmark, timed, times, whole, type Report, type Run } from "./run.ts";
import { startSynodCluster } from "./servers/synod.ts";

const sizes = [3, 1_000];
const prefer = { version: "2", zone: "a" };

type Call = () => Promise<unknown>;

/** Each load makes its call for a client and a service. */
const loads: Readonly<Record<string, (synod: Synod, name: string, options: object) => Call>> = {
  lookup: (synod, name, options) => {
    const service = synod.service(name, { ...options, maxAge: 0 });
    return async () => service.instances();
  },
  pick: (synod, name, options) => {
    const service = synod.service(name, options);
    return async () => service.pick();
  },
  fetch: (synod, name, options) => {
    const service = synod.service(name, options);
    return async () => (await service.fetch("/")).text();
  },
  "fetch of a new object": (synod, name, options) => async () => (await synod.service(name, options).fetch("/")).text(),
};

/** Starts a checkout's cluster with a service of each size. @returns a client from the same checkout. */
async function clientOf({ resources }: Run, root: string, port: number): Promise<Synod> {
  const [gateway = ""] = (await startSynodCluster(resources, root)).gateways;
  for (const size of sizes) {
    const register = times(size, (at) => ({
      ...{ service: `web-${size}`, instance: `web-${size}-${at}`, address: "127.0.0.1", port, ttl: 86_400 },
      meta: { zone: "abc"[at % 3], version: `${2 - (at % 2)}` },
    }));
    const headers = { "content-type": "application/json" };
    const response = await fetch(`${gateway}/services`, {
      method: "POST",
      headers,
      body: JSON.stringify({ register }),
    });
    if (!response.ok) throw new Error(await response.text());
  }
  const library = (await import(pathToFileURL(join(root, "src/client/index.ts")).href)) as { Synod: typeof Synod };
  const synod = new library.Synod(gateway);
  resources.add(() => synod.close());
  return synod;
}

/** @returns the mean time of calls that follow each other for this long, in µs. */
async function microsOf(call: Call, ms: number): Promise<number> {
  let calls = 0;
  const tookMs = await timed(async () => {
    for (const end = performance.now() + ms; performance.now() < end; calls += 1) await call();
  });
  return (1000 * tookMs) / calls;
}

async function measure(run: Run): Promise<Report> {
  const server = createServer((_, response) => response.end("ok"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  run.resources.add(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;

  const own = await clientOf(run, resolve(import.meta.dirname, ".."), port);
  const sides = [
    { title: "Without prefer", synod: own, options: {} },
    { title: "With prefer", synod: own, options: { prefer } },
  ];
  const [other] = run.words;
  if (other !== undefined) sides.push({ title: "DIR", synod: await clientOf(run, resolve(other), port), options: {} });

  const rows = [["One call, µs", "Instances", ...sides.map(({ title }) => title)]];
  for (const [load, callOf] of Object.entries(loads)) {
    for (const size of sizes) {
      progress(`${load}, ${size}`);
      const calls = sides.map(({ synod, options }) => callOf(synod, `web-${size}`, options));
      // The servers compile their hot code only after thousands of requests.
      for (const call of calls) await microsOf(call, load === "lookup" && !run.isQuick ? 4_000 : 300);
      const turns = calls.map((call) => async () => microsOf(call, 200));
      rows.push([load, whole(size), ...(await inTurns(run.rounds, turns)).map((all) => median(all).toFixed(1))]);
    }
  }
  return { tables: { prefer: rows } };
}

await runBenchmark({
  name: "prefer",
  words: ["[DIR]"],
  method: `Three processes. One client makes one call after another, and the columns take turns. A figure is the median of the rounds.
All instances are one server on this machine. DIR is another checkout, whose library calls its own cluster without prefer.`,
  rounds: 11,
  measure,
});
