/** A replica that answers, but cannot serve. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { startCluster } from "../../../src/launcher/cluster.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import { useDoctor } from "../doctor/run.ts";

const doctor = useDoctor();

/** Synod, and a route that provokes workerd's fault in one replica (docs/internals/platform.md). */
const worker = `import synod from ${JSON.stringify(resolve(import.meta.dirname, "../../../workers/gateway.ts"))};
export * from ${JSON.stringify(resolve(import.meta.dirname, "../../../workers/gateway.ts"))};

export default {
  async fetch(request, env, ctx) {
    if (new URL(request.url).pathname !== "/cancel") return synod.fetch(request, env, ctx);
    await synod.fetch(new Request("http://synod/kv/k", { method: "PUT", body: "kept" }), env, ctx);
    await scheduler.wait(Math.random() * 20);
    const cancel = new AbortController();
    const response = env.REPLICA.getByName("default/wnam").fetch("http://replica/", { signal: cancel.signal });
    cancel.abort();
    return response.catch(() => new Response());
  },
};`;

it("[W6] [G65] a replica whose timers workerd has stopped is shown, and then restarts", async () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-unserving-"));
  const entry = join(directory, "worker.js");
  writeFileSync(entry, worker);
  const lines: string[] = [];
  const server = await startSingle({
    dataDir: join(directory, "data"),
    port: 0,
    entry,
    log: (line) => lines.push(line),
  });
  onTestFinished(async () => {
    await server.stop();
    rmSync(directory, { recursive: true });
  });
  const synod = new Synod(server.url, { timeout: 60 });

  await expect
    .poll(async () => {
      await (await fetch(`${server.url}/cancel`)).text();
      await sleep(300);
      return lines.join("\n");
    })
    .toContain("without a current IncomingRequest");

  // The replica may restart during this request.
  const { warningDetails } = await synod.status();
  expect(warningDetails).toContainEqual(expect.objectContaining({ region: "wnam" }));

  await expect
    .poll(async () => (await synod.status()).replicas[0])
    .toMatchObject({ lag: 0, restarts: { count: 1, event: "stopped-timers" } });
  await expect
    .poll(async () => (await synod.status()).warningDetails.map(({ kind }) => kind))
    .not.toContain("stalled-replica");
  expect((await synod.get("k"))?.text()).toBe("kept");
});

it("[G65] an idle replica that reaches no majority is shown until its links return", async () => {
  const cluster = await startCluster({ regions: ["wnam", "enam", "weur", "eeur", "apac"] });
  onTestFinished(cluster.stop);
  const url = cluster.regions[0]?.url ?? "";
  const synod = new Synod(url, { timeout: 60 });
  await synod.put("k", "v");
  await expect.poll(async () => (await synod.status()).warnings).toEqual([]);

  // The gateway of wnam still reaches all regions.
  for (const to of ["enam", "eeur", "apac"]) cluster.link("weur", to, { cut: true });
  await expect
    .poll(async () => (await synod.status()).warningDetails)
    .toMatchObject([{ kind: "stalled-replica", region: "weur" }]);
  const stalledInMetrics = async () =>
    (await (await fetch(`${url}/metrics`)).text()).match(/(?<=^synod_replica_stalled\S*region=")\w+(?="\} 1$)/gm);
  await expect.poll(stalledInMetrics).toEqual(["weur"]);
  const { findings } = await doctor.report(["--url", url]);
  expect([findings["regions"]?.result, findings["regions"]?.detail]).toEqual([
    "failed",
    expect.stringContaining("the replica in weur answers, but cannot serve"),
  ]);

  cluster.heal();
  await expect.poll(async () => (await synod.status()).warnings).toEqual([]);
  await expect.poll(stalledInMetrics).toBeNull();
});
