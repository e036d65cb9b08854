/** `/metrics`, the alert rules and the dashboard, judged by Prometheus and its `promtool`. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Client } from "../support/cost/client.ts";
import { startCluster, type Cluster } from "../../src/launcher/cluster.ts";
import { freePort } from "./etcd/servers.ts";
import { daemon, missing, run, type Daemon } from "./services/programs.ts";
import { isMissing } from "../support/missing.ts";

const root = resolve(import.meta.dirname, "../..");
const textOf = (path: string): string => readFileSync(join(root, path), "utf8");
const namesIn = (text: string): readonly string[] => [...new Set(text.match(/\bsynod_\w+/g))].toSorted();
const alerts = [...textOf("monitoring/alerts.yml").matchAll(/alert: (\w+)/g)].map(([, name = ""]) => name);

const lacksPrometheus = isMissing(missing("prometheus"));

it("each alert has a case in which it fires and one in which it does not, and a line in the manual", () => {
  const [cases, manual] = [textOf("monitoring/alerts.test.yml"), textOf("docs/operating/monitoring.md")];
  for (const name of alerts) {
    expect(cases).toMatch(new RegExp(`alertname: ${name}, eval_time: \\w+, exp_alerts: \\[\\]`));
    expect(cases).toMatch(new RegExp(`alertname: ${name}\\s+eval_time: \\w+\\s+exp_alerts:\\s+- exp_labels`));
  }
  const rows = manual.match(/(?<=^\| \**`)Synod[A-Z]\w+/gm);
  expect(rows).toEqual(alerts);
  expect(alerts).toEqual(expect.arrayContaining(manual.match(/(?<=`)Synod[A-Z]\w+/g) ?? []));
});

it.skipIf(lacksPrometheus)("the cases of the alerts pass", async () => {
  expect(await run("promtool", ["test", "rules", join(root, "monitoring/alerts.test.yml")], 120_000)).toMatchObject({
    code: 0,
  });
});

describe.skipIf(lacksPrometheus)("Prometheus, with an API token that may read only one queue", () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-prometheus-"));
  let cluster: Cluster;
  let prometheus: Daemon;
  let shop: Client;
  let port: number;

  beforeAll(async () => {
    cluster = await startCluster({ links: false, spare: ["eeur"] });
    const url = cluster.regions[0]?.url ?? "";
    shop = new Client(url, "shop");
    for (const queue of ["mail", "payroll"]) await shop.ask("POST", `/queues/${queue}/jobs`, { data: 1 });
    await shop.ask("POST", "/elections/primary", { value: "v", ttl: 3600 });
    await shop.ask("PUT", "/backup/last", { time: Date.now(), revision: 2 });
    await shop.ask("PUT", "/quota", { bytes: 1e9, decisions: true });
    const rules = [
      { ns: "shop", on: "store", may: ["read"] },
      { ns: "shop", on: "jobs", name: "mail", may: ["read"] },
      { ns: "shop", on: "locks", may: ["read"] },
      { ns: "shop", on: "services", may: ["read"] },
    ];
    const { secret } = JSON.parse(await shop.ask("POST", "/tokens", { name: "prometheus", rules })) as {
      secret: string;
    };
    writeFileSync(join(directory, "token"), secret);
    const job = {
      job_name: "synod",
      metrics_path: "/ns/shop/metrics",
      params: { election: ["primary", 'a "b" & c'], service: ["web"] },
      authorization: { credentials_file: "token" },
      static_configs: [{ targets: [new URL(url).host] }],
    };
    const config = {
      global: { scrape_interval: "2s" },
      rule_files: [join(root, "monitoring/alerts.yml")],
      scrape_configs: [job],
    };
    writeFileSync(join(directory, "prometheus.yml"), JSON.stringify(config));
    port = await freePort();
    prometheus = daemon("prometheus", [
      `--config.file=${join(directory, "prometheus.yml")}`,
      `--storage.tsdb.path=${join(directory, "data")}`,
      `--web.listen-address=127.0.0.1:${port}`,
    ]);
    await prometheus.says(/ready to receive/);
  });

  afterAll(async () => {
    await prometheus?.stop();
    await cluster?.stop();
    rmSync(directory, { recursive: true, force: true });
  });

  interface Sample {
    readonly metric: Readonly<Record<string, string>>;
    readonly value: readonly [number, string];
  }

  async function query(expression: string): Promise<readonly Sample[]> {
    const response = await fetch(`http://127.0.0.1:${port}/api/v1/query?query=${encodeURIComponent(expression)}`);
    const body = (await response.json()) as { readonly error?: string; readonly data?: { readonly result: Sample[] } };
    return body.data?.result ?? expect.fail(`${expression}: ${body.error}`);
  }
  const by = async (label: string, expression: string): Promise<readonly string[]> =>
    (await query(expression)).map(({ metric, value }) => `${metric[label]} ${value[1]}`).toSorted();

  it("gets only that queue, and a counter under its name", async () => {
    await expect.poll(() => by("queue", 'synod_queue_jobs{state="waiting"}')).toEqual(["mail 1"]);
    await expect
      .poll(() => query("synod_replica_applied_slots_total > 0 and on () synod_queue_oldest_ready_age_seconds > 0"))
      .toHaveLength(3);
  });

  it("gets the elections of its `params`", async () => {
    await expect.poll(() => by("election", "synod_election_candidates")).toEqual(['a "b" & c 0', "primary 1"]);
  });

  it("finds no fault in the text format, and gets OpenMetrics if it asks", async () => {
    const checked = spawnSync("promtool", ["check", "metrics"], {
      input: await shop.ask("GET", "/metrics"),
      encoding: "utf8",
    });
    expect([checked.status, checked.stderr]).toEqual([0, ""]);
    const response = await fetch(`${cluster.regions[0]?.url}/metrics`, {
      headers: { accept: "application/openmetrics-text" },
    });
    expect(response.headers.get("content-type")).toContain("application/openmetrics-text; version=1.0.0");
    expect(await response.text()).toMatch(/\n# EOF\n$/);
  });

  it("has each series that the rules, the dashboard and the manual name, and data for each panel", async () => {
    const series = async () => namesIn(JSON.stringify(await query('{job="synod"}')));
    await expect.poll(series).toEqual(namesIn(textOf("docs/reference/metrics.md")));
    const dashboard = textOf("monitoring/dashboard.json");
    expect(await series()).toEqual(expect.arrayContaining([...namesIn(dashboard + textOf("monitoring/alerts.yml"))]));
    const { panels } = JSON.parse(dashboard) as { panels: { title: string; targets: { expr: string }[] }[] };
    for (const { expr } of panels.flatMap(({ targets }) => targets)) {
      await expect.poll(() => query(expr.replaceAll("$namespace", "shop")), { message: expr }).not.toEqual([]);
    }
    // This panel shows the name of a series, so it would be blank without one.
    const leader = panels.find(({ title }) => title === "Leader")?.targets[0]?.expr ?? "";
    const withoutLeader = leader.replaceAll("$namespace", "shop").replace("== 1", "== 2");
    expect(await by("region", withoutLeader)).toEqual(["none 1"]);
  });

  it("follows a change of the regions", async () => {
    await shop.ask("POST", "/regions", { regions: ["wnam", "enam", "eeur"], epoch: 0 });
    const voting = "synod_acceptor_voting * on () group_left synod_regions_epoch";
    await expect.poll(() => by("region", voting)).toEqual(["eeur 1", "enam 1", "wnam 1"]);
  });

  it("still gets the queues without a majority, and sees which regions are lost", async () => {
    await cluster.kill("eeur");
    await expect
      .poll(() => by("region", "synod_acceptor_up * on (region) synod_replica_up * on () group_left synod_up"))
      .toEqual(["eeur 0", "enam 1", "wnam 1"]);
    for (const region of ["enam", "weur"]) await cluster.kill(region);
    const state = '{__name__=~"up|synod_up|synod_queues_up"}';
    await expect.poll(() => by("__name__", state)).toEqual(["synod_queues_up 1", "synod_up 0", "up 1"]);
  });
});
