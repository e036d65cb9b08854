/** `npm run bench -- features`: features through the library, HTTP and the command, at a usual size and at ten times that. */
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { promisify } from "node:util";
import { Synod } from "../src/client/index.ts";
import { median } from "../test/support/measuring/report.ts";
import type { Resources } from "../test/support/measuring/resources.ts";
import { features, ways, type Clients } from "./features/loads.ts";
import { progress, runBenchmark, whole, withResources, type Report, type Run } from "./run.ts";
import { startSynodCluster } from "./servers/synod.ts";

const flags = { only: `of ${Object.keys(features).join(", ")} (all)` };
const commandFile = join(import.meta.dirname, "../dist/synod.js");

async function clientsOf(resources: Resources, url: string): Promise<Clients> {
  const namespace = `n-${randomUUID()}`;
  const synod = new Synod(url, { namespace });
  resources.add(() => synod.close());
  // The first write and the first decision create the namespace's objects.
  await Promise.all([synod.put("first", ""), synod.decide("first", "v")]);
  const env = { ...process.env, SYNOD_URL: url, SYNOD_NAMESPACE: namespace, SYNOD_TOKEN: undefined };

  async function http(line: string, body?: object): Promise<string> {
    const [method = "", path = ""] = line.split(" ");
    const json = body && { headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
    const response = await fetch(`${url}/ns/${namespace}${path}`, { method, ...json });
    const text = await response.text();
    if (!response.ok) throw new Error(`${line}: ${text}`);
    return text;
  }
  async function command(args: readonly string[]): Promise<string> {
    const options = { env, maxBuffer: Infinity };
    return (await promisify(execFile)(process.execPath, [commandFile, ...args], options)).stdout;
  }
  return { synod, http, command, url: `${url}/ns/${namespace}`, directory: resources.subdirectory("backup") };
}

async function measure({ resources, rounds, choices }: Run<keyof typeof flags>): Promise<Report> {
  const [url = ""] = (await startSynodCluster(resources)).gateways;
  const wanted = choices("only", Object.keys(features));
  const rows = [["Elapsed, ms: N, then ten times N", "N", "Library", "HTTP", "Command"]];
  for (const [name, feature] of Object.entries(features)) {
    if (wanted?.includes(name) === false) continue;
    const row = [feature.title, whole(feature.size)];
    for (const way of ways) {
      const [load, medians] = [feature[way], [] as string[]];
      for (const size of load === undefined ? [] : [feature.size, 10 * feature.size]) {
        const all: number[] = [];
        for (let round = 0; round < rounds; round += 1)
          all.push(await withResources(async (own) => (await load?.(await clientsOf(own, url), size)) ?? 0));
        medians.push(whole(median(all)));
      }
      row.push(medians.join(" → "));
    }
    progress(row.join(" | "));
    rows.push(row);
  }
  return { tables: { features: rows } };
}

await runBenchmark({
  name: "features",
  method: `Three processes serve one client, and each measurement has a new namespace. The figures are medians of the rounds.
The command is that of \`npm run prepare\`, and its times include its start. An empty cell is not measured.`,
  rounds: 3,
  flags,
  measure,
});
