/** What programs survive of the network between them and Synod. These scenarios need a runtime that speaks HTTP/2. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../../../scripts/package/new-project.ts";
import type { Program, Shell } from "../installed/installation.ts";
import { startNginx } from "./nginx.ts";
import { Relay, type Line } from "./relay.ts";
import { curl, urlOf, type Scenarios, type Setting } from "./scenarios.ts";

const runtimes = { Node: "node", Deno: "deno run --allow-all --no-config --node-modules-dir=manual" } as const;
type Runtime = keyof typeof runtimes;

/** A program of `programs`, which takes turns with its scenario (programs/cues.ts). */
interface Cued extends Program {
  /** Waits for the cue, acts, and lets the program go on. */
  readonly onCue: (name: string, act: () => unknown) => Promise<void>;
  /** Waits for the program's success, and prints the times that it has measured. */
  readonly ends: () => Promise<void>;
}

/** @returns a shell whose programs use a new namespace at `url`, with the library's default timeout. */
async function shellAt({ operator, current }: Setting, url: string): Promise<Shell> {
  const path = `/ns/faults-${randomUUID().slice(0, 8)}`;
  await operator.run(`${curl} --fail -X PUT --data-binary 1 $SYNOD_URL${path}/kv/created`);
  return current.with({ SYNOD_URL: url + path, TIMEOUT: "15" });
}

function startCued(shell: Shell, runtime: Runtime, file: string): Cued {
  const cues = randomUUID();
  const program = shell.with({ CUES: cues }).start(`${runtimes[runtime]} ${file} ./plain.js`);
  return {
    ...program,
    async onCue(name, act) {
      await program.prints(new RegExp(`^cue ${name}$`, "m"));
      await act();
      shell.write(`${cues}-${name}`, "");
    },
    async ends() {
      const times = (await program.succeeds()).match(/^the .* s$/gm);
      if (times !== null) console.log(`        ${runtime}, ${times.join(", ")}`);
    },
  };
}

async function survive(
  setting: Setting,
  runtime: Runtime,
  file: string,
  fault: "silence" | "reset",
  env = {},
): Promise<void> {
  await using relay = await Relay.to(urlOf(setting.operator));
  const program = startCued((await shellAt(setting, relay.url)).with(env), runtime, file);
  await program.onCue("fault", () => relay[fault]());
  await program.ends();
}

async function surviveErrorPages(setting: Setting, runtime: Runtime): Promise<void> {
  await using edge = await Relay.to(setting.site.upstream);
  await using nginx = await startNginx({ ...setting.site, upstream: edge.url });
  const program = startCued(await shellAt(setting, nginx.url), runtime, "error-pages.js");

  const calls = ["put", "get", "decide", "lock", "enqueue", "lookup", "time"];
  for (const call of calls) await program.onCue(`page-before-${call}`, () => edge.sendErrorPages(502, 1));

  await program.onCue("outage", async () => {
    assert.equal(edge.pages, calls.length);
    // The waits must have reached Synod before they are cut.
    await sleep(2_000);
    edge.sendErrorPages(522, Infinity);
    edge.reset();
    await sleep(20_000);
    edge.sendErrorPages(522, 0);
  });
  await program.ends();
}

/** @param place where the line is bad: between the program and the edge, or between the edge and Synod. */
async function keepConnection(setting: Setting, place: "before" | "behind", line: Line, env = {}): Promise<void> {
  await using behind = await Relay.to(setting.site.upstream);
  await using nginx = await startNginx({ ...setting.site, upstream: behind.url });
  await using before = await Relay.to(nginx.url);
  const program = startCued((await shellAt(setting, before.url)).with(env), "Node", "slow-line.js");

  await program.onCue("slow", () => ({ before, behind })[place].setLine(line));
  // The watch keeps its connection in use, so a client has no other reason to close the first one.
  await program.onCue("done", () => assert.ok(before.isFirstOpen, "the program has closed a living connection"));
  await program.ends();
}

async function keepCommands(setting: Setting): Promise<void> {
  await using relay = await Relay.to(urlOf(setting.operator));
  const shell = await shellAt(setting, relay.url);
  const direct = shell.with({ SYNOD_URL: urlOf(shell).replace(relay.url, urlOf(setting.operator)) });
  const instance = `${urlOf(direct)}/services/web/web-1`;

  const port = Number(new URL(setting.site.upstream).port);
  const checks = [{ kind: "tcp", host: "127.0.0.1", port, interval: 5 }];
  await direct.run(
    `${curl} --fail -X PUT --json '${JSON.stringify({ address: "127.0.0.1", port, checks })}' ${instance}`,
  );
  const checker = shell.start("synod check --address 127.0.0.1");
  await until("the check", async () => (await direct.run(`${curl} ${instance}`)).includes('"status":"passing"'));

  const over = randomUUID();
  const command = `sh -c 'echo started; until [ -e ${over} ]; do sleep 0.2; done'`;
  const job = await direct.run("synod enqueue mail null");
  const worker = shell.start(`synod work mail -- ${command}`);
  const holders = ["lock deploy", "elect primary --value ada", "lease"].map((verb) =>
    shell.start(`synod ${verb} -- ${command}`),
  );
  for (const holder of holders) await holder.prints(/started/);
  await until("the job", async () => /"running"/.test(await direct.run(`synod job get ${job} --json`)));
  const watcher = shell.start("synod watch --prefix c --initial");
  await watcher.prints(/created/);

  relay.silence();
  await direct.run("synod kv put colour blue");
  for (let second = 0; second < 40; second += 2) {
    assert.match(await direct.run(`${curl} ${instance}`), /"status":"passing"/);
    await sleep(2_000);
  }

  shell.write(over, "");
  await Promise.all(holders.map(async (holder) => holder.succeeds()));
  await direct.run(`synod job wait ${job} --json`);
  await direct.run(`synod job get ${job} --json`, /"attempt": ?1\b/);
  await watcher.prints(/blue/);
  for (const program of [checker, worker, watcher]) await program.stop();
}

/** Queries keep the connection in use. Each has a new name, so that the bridge's cache does not answer it. */
async function keepResolving(setting: Setting): Promise<void> {
  await using relay = await Relay.to(urlOf(setting.operator));
  const bridge = setting.current.start(`synod dns --listen 127.0.0.1:0 --from ${relay.url}`);
  const port = await bridge.prints(/ on \S*127\.0\.0\.1:(\d+)/);

  for (let query = 0; query < 10; query += 1) {
    if (query === 5) relay.silence();
    await setting.current.run(`dig @127.0.0.1 -p ${port} +tries=1 web-${query}.service.synod`, /status: NXDOMAIN/);
  }
  await bridge.stop();
}

async function backUp(setting: Setting): Promise<void> {
  await using edge = await Relay.to(setting.site.upstream);
  await using nginx = await startNginx({ ...setting.site, upstream: edge.url });
  const shell = await shellAt(setting, nginx.url);
  const namespace = urlOf(shell).split("/").at(-1);
  const backup = `synod backup ${randomUUID()} --url ${nginx.url} --namespace ${namespace}`;

  await shell.run(backup);
  const requests = edge.opened;
  for (let spared = 0; spared < requests; spared += 1) {
    edge.sendErrorPages(502, 1, spared);
    await shell.run(backup);
  }
  assert.ok(edge.pages >= requests - 1 && edge.pages > 0, `only ${edge.pages} of ${requests} backups have met a page`);
}

/** Belongs to the gate, and runs each night with the newest Node. */
export const shortFaults: Scenarios = {
  "a lock, a watch and a put after a silent death": async (setting) =>
    survive(setting, "Node", "short-fault.js", "silence"),
};

/** These judge the default settings by the clock, so only the scenarios of one group run at the same time. */
export const longFaults: readonly Scenarios[] = [
  {
    "all that Node holds after a silent death": async (setting) => survive(setting, "Node", "holdings.js", "silence"),
    "all that Deno holds after a silent death": async (setting) => survive(setting, "Deno", "holdings.js", "silence"),
  },
  {
    "all that Node holds after a reset": async (setting) => survive(setting, "Node", "holdings.js", "reset"),
    "all that Deno holds after a reset": async (setting) => survive(setting, "Deno", "holdings.js", "reset"),
  },
  {
    "a lock after the program's own upload and a silent death": async (setting) =>
      survive(setting, "Node", "own-upload.js", "silence"),
    "a lock after the program's own upload on a new connection": async (setting) =>
      survive(setting, "Node", "own-upload.js", "silence", { NEW_CONNECTION: "yes" }),
  },
  { "the commands after a silent death": keepCommands },
  { "the DNS bridge after a silent death": keepResolving },
  {
    "error pages in Node": async (setting) => surviveErrorPages(setting, "Node"),
    "error pages in Deno": async (setting) => surviveErrorPages(setting, "Deno"),
    "an error page at each request of a backup": backUp,
  },
  {
    "a living connection to a slow Synod": async (setting) =>
      keepConnection(setting, "behind", { roundTripMs: 2_500 }, { TTL: "30" }),
    "a living connection with round trips of 2.5 s": async (setting) =>
      keepConnection(setting, "before", { roundTripMs: 2_500 }),
    "a living connection at 280 kbit/s": async (setting) =>
      keepConnection(
        setting,
        "before",
        { bitsPerSecond: 280_000 },
        { VALUE_BYTES: "150000", TIMEOUT: "120", TTL: "30" },
      ),
  },
];
