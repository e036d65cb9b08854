/** The examples that keep running, in Python and JavaScript, all go through an outage of 30 s at the same time. */
import { spawn, type ChildProcess } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, it } from "vitest";
import { localWorker } from "../../../src/launcher/bundle.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import { hasProgram } from "../../support/missing.ts";
import { lossyProxy, type LossyProxy } from "../support/lossy-proxy.ts";

const root = resolve(import.meta.dirname, "../../..");
const directory = mkdtempSync(join(tmpdir(), "synod-outages-"));
const outageMs = 30_000;
const nightlyTtlMs = 30_000;

beforeAll(() => {
  const library = join(directory, "node_modules/synod");
  mkdirSync(library, { recursive: true });
  writeFileSync(join(library, "index.js"), `export * from ${JSON.stringify(join(root, "src/client/index.ts"))};`);
  writeFileSync(join(library, "package.json"), '{"type":"module","exports":"./index.js"}');
  cpSync(join(root, "examples/python"), directory, { recursive: true });
  cpSync(join(root, "examples/javascript"), directory, { recursive: true });
  // The report gets endless steps, and each step prints the time at which it begins.
  const nightly = readFileSync(join(directory, "nightly.py"), "utf8")
    .replace("in range(3):", "in range(10**9):")
    .replace("time.sleep(0.1)", "print(time.time() * 1000, flush=True); time.sleep(0.5)");
  writeFileSync(join(directory, "nightly.py"), nightly);
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

interface Program {
  readonly name: string;
  readonly child: ChildProcess;
  readonly lines: () => readonly string[];
  readonly errors: () => string;
}

function start(name: string, url: string, ...words: readonly string[]): Program {
  const env = { PATH: process.env["PATH"], SYNOD_URL: url };
  const child = spawn(name.endsWith(".py") ? "python3" : process.execPath, [name, ...words], { cwd: directory, env });
  const printed = { stdout: "", stderr: "" };
  child.stdout.on("data", (bytes: Buffer) => (printed.stdout += bytes.toString()));
  child.stderr.on("data", (bytes: Buffer) => (printed.stderr += bytes.toString()));
  return { name, child, lines: () => printed.stdout.split("\n").slice(0, -1), errors: () => printed.stderr };
}

interface Outage {
  readonly name: string;
  readonly begin: (url: string, proxy: LossyProxy) => Promise<unknown>;
  readonly end: (url: string, proxy: LossyProxy) => Promise<unknown>;
}

const setMajority = async (url: string, action: "hang" | "resume"): Promise<unknown> =>
  Promise.all(
    ["wnam", "enam"].map(async (region) => fetch(`${url}/_local/regions/${region}/${action}`, { method: "POST" })),
  );

const outages: readonly Outage[] = [
  {
    // Synod keeps running, so the leases expire and the configuration changes.
    name: "refused connections",
    begin: async (url, proxy) => {
      proxy.close();
      await fetch(`${url}/kv/config`, { method: "PUT", body: "green" });
    },
    end: async (_url, proxy) => proxy.reopen(),
  },
  {
    name: "a hanging majority",
    begin: async (url) => setMajority(url, "hang"),
    end: async (url) => {
      await setMajority(url, "resume");
      await sendUntilDone(`${url}/kv/config`, "PUT", "green");
    },
  },
];

async function sendUntilDone(url: string, method: string, body: string | null = null): Promise<unknown> {
  for (;;) {
    const response = await fetch(url, { method, body, headers: { "content-type": "application/json" } });
    if (response.status !== 503) return response.json();
    await sleep(500);
  }
}

it.skipIf(!hasProgram("python3")).concurrent.for(outages)(
  "the examples survive $name, and do no work without their lock",
  { timeout: 300_000 },
  async (outage, { expect, onTestFinished }) => {
    const { url, stop } = await startSingle({ dataDir: null, port: 0, ...localWorker });
    onTestFinished(stop);
    const proxy = await lossyProxy(url, () => false);
    onTestFinished(proxy.close);
    const poll = <T>(read: () => T, message: string) => expect.poll(read, { interval: 250, message });
    const instances = async (): Promise<readonly { readonly instance: string }[]> =>
      ((await sendUntilDone(`${url}/services/hello`, "GET")) as { instances: { instance: string }[] }).instances;

    // The Python watcher may start before the key exists.
    const watchers = [start("config.py", proxy.url), start("config.mjs", proxy.url)];
    const services = [start("service.py", proxy.url), start("service.mjs", proxy.url)];
    const leaders = [start("leader.py", `${proxy.url}/ns/a`, "a"), start("leader.mjs", `${proxy.url}/ns/b`, "b")];
    const mailer = start("mailer.mjs", proxy.url);
    const nightly = start("nightly.py", proxy.url, "2026-12-24");
    const survivors = [...watchers, ...services, ...leaders, mailer];
    onTestFinished(() => {
      for (const { child } of [...survivors, nightly]) child.kill("SIGKILL");
    });
    await poll(instances, "the services").toHaveLength(2);
    await sendUntilDone(`${url}/kv/config`, "PUT", "blue");
    for (const { name, lines } of [...watchers, ...leaders, nightly]) await poll(lines, name).not.toEqual([]);

    await outage.begin(url, proxy);
    const began = Date.now();
    // A leader's ttl is 5 s, so no leader may work in the second half of the outage.
    await sleep(outageMs / 2);
    const countSteps = (): readonly number[] => leaders.map(({ lines }) => lines().length);
    const steps = countSteps();
    await sleep(outageMs / 2);
    await poll(() => nightly.child.exitCode, nightly.name).toBe(1);
    await poll(nightly.errors, nightly.name).toContain("the lock is lost");
    expect(Number(nightly.lines().at(-1))).toBeLessThan(began + nightlyTtlMs);
    expect(countSteps()).toEqual(steps);
    await outage.end(url, proxy);

    const ended = survivors.filter(({ child }) => child.exitCode !== null);
    expect(ended.map(({ name, errors }) => `${name}: ${errors().slice(-500)}`)).toEqual([]);
    // A lease survives an outage of Synod, so only a new registration shows that its service still renews it.
    for (const { instance } of await instances()) await sendUntilDone(`${url}/services/hello/${instance}`, "DELETE");
    await sendUntilDone(`${url}/queues/mail/jobs`, "POST", '{"data":{"userId":"ada"}}');
    await poll(instances, "the services").toHaveLength(2);
    await poll(mailer.lines, mailer.name).toContain("sent to ada");
    for (const { name, lines } of watchers) await poll(() => lines().at(-1), name).toBe("green");
    for (const [at, { name, lines }] of leaders.entries()) {
      await poll(() => lines().length, name).toBeGreaterThan(steps[at] ?? Infinity);
    }
  },
);
