/** Scrapes a running Synod while its elections and services fail, and lets `promtool` run the alert rules on the scrapes. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Client, inTurn } from "../support/cost/client.ts";
import { startCounted, type Counted } from "../support/cost/counted.ts";
import { rowsWrittenIn } from "../support/cost/counts.ts";
import { isMissing } from "../support/missing.ts";
import { missing, run } from "./services/programs.ts";

const rules = resolve(import.meta.dirname, "../../monitoring/alerts.yml");

/** Would end its label, add a series, or act as a template, if it were not treated as text. */
const election = 'eu/"primary"} 1\nsynod_up{a="\\ {{ $value }} é';
const electionPath = `/elections/${encodeURIComponent(election)}`;
const instance = { address: "127.0.0.1", port: 80 };
const named = `/metrics?${new URLSearchParams({ election, service: "web" }).toString()}`;

describe.skipIf(isMissing(missing("prometheus")))("the alerts on real scrapes", () => {
  let directory: string;
  let synod: Counted;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "synod-alerts-"));
    synod = await startCounted(join(directory, "data"), 600);
  });
  afterAll(async () => {
    await synod?.single.stop();
    rmSync(directory, { recursive: true, force: true });
  });

  /** @param scrapes one for each minute. @param firing by minute: all alerts about elections, services and stalls. */
  async function expectAlerts(scrapes: readonly string[], firing: Record<number, readonly string[]>): Promise<void> {
    const test = {
      interval: "1m",
      input_series: seriesOf(scrapes),
      promql_expr_test: Object.entries(firing).map(([minute, alerts]) => ({
        expr: 'count by (alertname, election, service) (ALERTS{alertstate="firing", alertname=~"Synod(Election|Service|Names|ReplicaStalled).*"})',
        eval_time: `${minute}m`,
        exp_samples: alerts.map((labels) => ({ labels, value: 1 })),
      })),
    };
    const file = join(directory, "test.yml");
    writeFileSync(file, JSON.stringify({ rule_files: [rules], evaluation_interval: "1m", tests: [test] }));
    const { code, stdout, stderr } = await run("promtool", ["test", "rules", file]);
    expect(code, stdout + stderr).toBe(0);
  }

  const ofElection = (alert: string): string => `{alertname="${alert}", election=${JSON.stringify(election)}}`;

  async function lead(client: Client, ttl: number): Promise<() => Promise<unknown>> {
    const { token } = JSON.parse(await client.ask("POST", electionPath, { value: "v", ttl })) as { token: number };
    return async () => client.ask("DELETE", `${electionPath}/${token}`);
  }

  it("[G73] what has expired without a trace fires until its name is removed, and scrapes write no row", async () => {
    const client = new Client(synod.url, "dying");
    const resign = await lead(client, 600);
    await client.ask("PUT", "/services/web/web-1", { ...instance, ttl: 600 });
    const alive = await client.ask("GET", named);
    const checked = spawnSync("promtool", ["check", "metrics"], { input: alive, encoding: "utf8" });
    expect([checked.status, checked.stderr]).toEqual([0, ""]);

    await resign();
    await lead(client, 1);
    await client.ask("PUT", "/services/web/web-1", { ...instance, ttl: 1 });
    await expect.poll(async () => client.ask("GET", named)).toMatch(/_candidates\{.* 0\n.*_healthy\{.* 0\n/s);
    expect(JSON.parse(await client.ask("GET", "/elections"))).toMatchObject({ elections: [] });
    expect(JSON.parse(await client.ask("GET", "/services"))).toMatchObject({ services: [] });

    let dead = "";
    const counts = await synod.count(async () => inTurn(3, async () => (dead = await client.ask("GET", named))));
    expect(rowsWrittenIn(counts)).toBe(0);
    const retired = await client.ask("GET", "/metrics");

    const both = [ofElection("SynodElectionWithoutLeader"), '{alertname="SynodServiceDown", service="web"}'];
    const scrapes = [...repeated(alive, 10), ...repeated(dead, 120), ...repeated(retired, 10)];
    await expectAlerts(scrapes, { 9: [], 12: both, 129: both, 133: [] });
    // A new Prometheus has never seen them alive.
    await expectAlerts(repeated(dead, 3), { 2: both });
  });

  it("[G73] a leader that flaps fires, although each scrape finds one", async () => {
    const client = new Client(synod.url, "flapping");
    await client.ask("PUT", "/services/web/web-1", { ...instance, ttl: 600 });
    const scrapes: string[] = [];
    await inTurn(7, async () => {
      const resign = await lead(client, 600);
      scrapes.push(await client.ask("GET", named));
      await resign();
    });
    const calm = repeated(scrapes.at(-1) ?? "", 30);
    await expectAlerts([...scrapes, ...calm], { 5: [], 6: [ofElection("SynodElectionFlapping")], 36: [] });
  });
});

const repeated = (scrape: string, minutes: number): readonly string[] => Array.from({ length: minutes }, () => scrape);

/** The scrapes as input of `promtool`. Like Prometheus, it marks a series as stale if a scrape lacks it. */
function seriesOf(scrapes: readonly string[]): readonly { readonly series: string; readonly values: string }[] {
  const samples = scrapes.map(
    (text) => new Map(text.matchAll(/^(synod_.*) (\S+)$/gm).map(([, series = "", value]) => [series, value])),
  );
  const allSeries = new Set(samples.flatMap((one) => [...one.keys()]));
  return [...allSeries].map((series) => ({
    series,
    values: samples.map((one) => one.get(series) ?? "stale").join(" "),
  }));
}
