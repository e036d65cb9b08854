/** Runs the commands of docs/operating/regions.md against a cluster of processes, under load. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { linkCommand } from "../support/shared-builds.ts";
import { startCluster, type Cluster } from "../../src/launcher/cluster.ts";
import { ask, eventually, put, statusOf, urlOf } from "../support/processes/gateway.ts";
import type { Example } from "./support/manual-page.ts";
import { sessionsOf, typeSession } from "./support/manual-session.ts";
import { converged, nothingLost } from "../support/processes/survivors.ts";
import { Writers } from "../support/processes/writers.ts";

const sessions = sessionsOf("docs/operating/regions.md", "cluster");
const [accident = [], finding = [], replacing = [], checking = [], moves = []] = sessions;
const directory = mkdtempSync(join(tmpdir(), "synod-regions-"));
const [command, dataDir] = [join(directory, "synod.mjs"), join(directory, "data")];
let cluster: Cluster;

beforeAll(async () => {
  await linkCommand(command);
  cluster = await startCluster({ spare: ["eeur", "apac", "oc"], controlPort: 0, dataDir });
});
afterAll(async () => {
  await cluster.stop();
  rmSync(directory, { recursive: true, force: true });
});

/** @returns standard output and standard error. */
async function shell(line: string): Promise<string> {
  const own = line.replace(/^synod/, `"${process.execPath}" "${command}"`);
  const env = {
    ...process.env,
    SYNOD_URL: urlOf(cluster, "wnam"),
    SYNOD_TOKEN: "",
    SYNOD_NAMESPACE: "",
    NO_PROXY: "*",
  };
  const { stdout, stderr } = await promisify(execFile)("bash", ["-c", own], { env });
  return stdout + stderr;
}

const type = async (examples: readonly Example[]): Promise<readonly string[]> =>
  typeSession({ command, directory, url: urlOf(cluster, "wnam"), controlUrl: cluster.controlUrl }, examples);

it("the runbook for lost storage repairs every namespace, and the namespaces move and return", async () => {
  const gateway = urlOf(cluster, "wnam");
  await eventually("a decision", async () =>
    (await put(`${gateway}/ns/shop/decisions/colour`, "blue")).ok ? true : null,
  );
  await eventually("the list", async () =>
    (await (await ask(`${gateway}/namespaces`)).text()).includes("shop") ? true : null,
  );
  const writers = new Writers(cluster, "load/", ["wnam", "enam"], 1, 100);
  await writers.progress(["wnam", "enam"], 2);
  await type(accident);
  expect((await statusOf(gateway)).warnings.join()).toContain("synod regions replace weur");
  const [, replaced, afterwards] = await type([...finding, ...replacing, ...checking]);
  expect(replaced).toMatch(/(?=[^]*^_system: now)(?=[^]*^shop: now)[^]*Changed 3 namespaces\./m);
  expect(afterwards).not.toMatch(/lost|answer|waits/);
  expect(await shell("synod regions replace weur")).toContain("Changed 0 namespaces.");

  // The new acceptor in weur is needed for a majority.
  await cluster.kill("enam");
  await writers.progress(["wnam"], 2);
  await cluster.restart("enam");
  await type(moves);
  await writers.progress(["wnam", "enam"], 2);
  await writers.stop();
  await converged(cluster, "wnam");
  await nothingLost(cluster, ["weur", "oc"], writers);
  expect(await (await ask(`${urlOf(cluster, "oc")}/ns/shop/decisions/colour`)).json()).toMatchObject({ value: "blue" });
});

it("a region without a process is refused, and the cluster restarts with a changed set and a newer list", async () => {
  await expect(shell("synod regions replace weur --with sam --namespace shop")).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringMatching(
      /^synod: shop: every region of the new set must answer.*: sam \(regions-refused\)/,
    ) as unknown,
  });
  const row: unknown = JSON.parse(
    (await shell("synod regions replace weur --with oc --namespace shop --json")).split("\n")[0] ?? "",
  );
  expect(row).toMatchObject({ namespace: "shop", changed: true, regions: ["wnam", "enam", "oc"] });
  await cluster.stop();
  cluster = await startCluster({ dataDir, regions: ["eeur", "apac", "oc"], earlier: [["wnam", "enam", "weur"]] });
  await cluster.kill("enam");
  const gateway = urlOf(cluster, "apac");
  const read = async (path: string): Promise<string> =>
    eventually(path, async () =>
      ask(`${gateway}${path}`).then(async (response) => (response.ok ? response.text() : null)),
    );
  expect(await read("/ns/shop/decisions/colour")).toContain("blue");
  expect(await read("/kv/greeting?consistency=local")).toBe("hello");
  await eventually("a new namespace", async () => ((await put(`${gateway}/ns/new/kv/a`, "1")).ok ? true : null));
  expect(JSON.parse(await read("/ns/new/regions"))).toMatchObject({ epoch: 0, regions: ["apac", "eeur", "oc"] });
});
