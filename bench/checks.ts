/** `npm run bench -- checks`: how late thousands of real health checks run in one region. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { hashOf, nextRunAfter } from "../src/services/checks/check-times.ts";
import { used } from "../test/support/measuring/system.ts";
import { progress, runBenchmark, times, whole, type Report, type Run } from "./run.ts";
import { startSynodCluster } from "./servers/synod.ts";

const servers = 10;

/** Notes how long after its due time each check reaches its target. */
class Targets {
  readonly #intervalMs: number;
  readonly #lastRuns = new Map<string, number>();
  lateMs: number[] = [];

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** The number of checks that have run at least once. */
  get reached(): number {
    return this.#lastRuns.size;
  }

  /** @returns the port of a new server. Its paths are the ids of instances. */
  async listen({ resources }: Pick<Run, "resources">): Promise<number> {
    const server = createServer(({ url = "" }, response) => {
      this.#note(url.slice(1));
      response.end("ok");
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    resources.add(() => server.close().closeAllConnections());
    return (server.address() as AddressInfo).port;
  }

  #note(instance: string): void {
    const [last, now] = [this.#lastRuns.get(instance), Date.now()];
    this.#lastRuns.set(instance, now);
    if (last === undefined) return;
    const hash = hashOf(["synod", "web", instance, "up"].join("\0"));
    // A run may begin a little early.
    this.lateMs.push(Math.max(0, now - nextRunAfter(hash, this.#intervalMs, last + 100)));
  }
}

async function register(gateway: string, ports: readonly number[], count: number, interval: number): Promise<void> {
  const unsent = times(count, (at) => {
    const [instance, port] = [`web-${at}`, ports[at % ports.length]];
    const checks = [{ kind: "http", id: "up", url: `http://127.0.0.1:${port}/${instance}`, interval }];
    return { service: "web", instance, address: "127.0.0.1", port, region: "wnam", checks };
  });
  while (unsent.length > 0) {
    const body = JSON.stringify({ register: unsent.splice(0, 250) });
    const headers = { "content-type": "application/json" };
    const text = await (await fetch(`${gateway}/services`, { method: "POST", headers, body })).text();
    if (!text.startsWith('{"register"') || text.includes('"problem"')) throw new Error(text.slice(0, 500));
  }
}

async function measure(run: Run<"checks" | "interval" | "checkout">): Promise<Report> {
  const [count, interval] = [run.integer("checks", run.isQuick ? 100 : 5_000), run.integer("interval", 10)];
  const root = resolve(run.text("checkout") ?? resolve(import.meta.dirname, ".."));
  const synod = await startSynodCluster(run.resources, root, ["--checks", "private"]);
  const [gateway = ""] = synod.gateways;
  const targets = new Targets(interval * 1000);
  const ports = await Promise.all(times(servers, async () => targets.listen(run)));

  progress("registering, and the first runs");
  const began = performance.now();
  await register(gateway, ports, count, interval);
  while (targets.reached < count && performance.now() - began < 90_000) await sleep(100);
  const firstSeconds = (performance.now() - began) / 1000;

  progress("steady runs");
  await sleep(interval * 1000);
  targets.lateMs = [];
  const cpuBefore = used(synod).cpuMs;
  await sleep((run.isQuick ? 1 : 3) * interval * 1000);
  const cpuMs = used(synod).cpuMs - cpuBefore;
  const late = targets.lateMs.toSorted((a, b) => a - b);
  const status = (await (await fetch(`${gateway}/status?checkers=true`)).json()) as { checkers: { lateMs?: number }[] };

  const figures = {
    Checks: whole(count),
    "Have run": whole(targets.reached),
    "First runs, s": firstSeconds.toFixed(1),
    "Later runs": whole(late.length),
    "Late: median, ms": whole(late[late.length >> 1] ?? 0),
    "Late: worst, ms": whole(late.at(-1) ?? 0),
    "In /status, ms": whole(Math.max(...status.checkers.map(({ lateMs = 0 }) => lateMs))),
    "Processor for a run, ms": (cpuMs / late.length).toFixed(2),
  };
  return { tables: { checks: [Object.keys(figures), Object.values(figures)] } };
}

await runBenchmark({
  name: "checks",
  method: `Three processes. One region runs HTTP checks of ${servers} servers on this machine, which respond at once.
After the first runs, the servers note for three intervals how long after its due time each request arrives.`,
  flags: {
    checks: "the number of checks (5000)",
    interval: "their interval in seconds (10)",
    checkout: "another checkout of Synod to measure, with its packages installed",
  },
  measure,
});
