/**
 * Holds the signals that operators watch against reality. Each row causes a fault on a real server, and makes a real
 * call. The call's error and the signals must name the cause, and the signals must clear when the fault ends.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, type TestContext } from "vitest";
import { EtcdCalls } from "../../support/etcd-calls.ts";
import { useSites, type Running, type Site } from "./site.ts";

const startSite = useSites();

interface Fault {
  readonly name: string;
  readonly needsDisk?: true;
  readonly cause: (site: Site) => unknown;
  readonly repair: (site: Site) => unknown;
  /** What the error of a write says. */
  readonly error: RegExp;
  /** What `/monitor`, `/status`, `synod status` and `synod doctor` say. */
  readonly warning: RegExp;
  readonly stopsReads?: true;
}

const changeRegions = (action: "hang" | "resume") => async (site: Site) => {
  for (const region of ["enam", "weur"]) await site.must(`POST /_local/regions/${region}/${action}`);
};

const setBack: Fault = {
  name: "a clock that is set back",
  cause: async (site) => site.moveClock(-3_600),
  repair: async (site) => site.moveClock(3_600),
  error: /the clocks were set back .* writes fail for another 3\d{3} s/,
  warning: /the clocks were set back .* writes fail for another 3\d{3} s/,
};

const faults: readonly Fault[] = [
  {
    name: "a lost majority",
    cause: changeRegions("hang"),
    repair: changeRegions("resume"),
    error: /no majority of acceptors/i,
    warning: /no majority of the acceptors/,
    stopsReads: true,
  },
  setBack,
  {
    name: "a full disk",
    needsDisk: true,
    cause: (site) => site.disks?.fill("data"),
    async repair(site) {
      site.disks?.free("data");
      await expect.poll(async () => (await write(site)).status).toBe(200);
      // The warning stays for a minute after the last failed write.
      await site.moveClock(61);
    },
    error: /its disk or its database is full/,
    warning: /its disk or its database is full/,
  },
  {
    name: "a full quota",
    async cause(site) {
      await site.must("PUT /kv/large", "x".repeat(1_000_000));
      await site.must("PUT /quota", { bytes: 1_000_000 });
    },
    repair: async (site) => site.must("PUT /quota", { bytes: 100_000_000 }),
    error: /quota-exceeded/,
    warning: /writes that add data are refused/,
  },
];

/** The value needs new pages on the disk. */
const write = async (site: Site): ReturnType<Site["ask"]> => site.ask("PUT /kv/a", "x".repeat(100_000));

async function outputOf(running: Running): Promise<string> {
  await running.ended;
  return running.said();
}

async function signalsOf(site: Site) {
  const [monitor, status, metrics, command] = await Promise.all([
    site.ask("GET /monitor"),
    site.ask("GET /status"),
    site.ask("GET /metrics"),
    outputOf(site.start(["status", "--json"])),
  ]);
  return {
    monitor: `${monitor.status} ${(JSON.parse(monitor.text) as { reasons: string[] }).reasons.join("; ")}`,
    warnings: (JSON.parse(status.text) as { warnings: string[] }).warnings.join("; "),
    needsOperator: /^synod_needs_operator\S* (\d)/m.exec(metrics.text)?.[1],
    command,
  };
}

const matching = (pattern: RegExp): string => expect.stringMatching(pattern) as string;

async function expectQuiet(site: Site): Promise<void> {
  await expect.poll(async () => (await write(site)).status).toBe(200);
  const quiet = { monitor: "200 ", warnings: "", needsOperator: "0", command: matching(/"warnings": ?\[\]/) };
  await expect.poll(async () => signalsOf(site)).toEqual(quiet);
  await expect.poll(async () => (await site.ask("GET /health")).status).toBe(200);
}

/** @param during runs while the fault lasts, after a write has failed. */
async function withFault(fault: Fault, { skip }: TestContext, during: (site: Site) => Promise<void>): Promise<Site> {
  const site = await startSite(fault.needsDisk && skip);
  // The token initializes the system namespace, as in a deployment.
  await site.createToken("any");
  await site.must("PUT /kv/a", "1");

  await fault.cause(site);
  await expect.poll(async () => (await write(site)).text).toMatch(fault.error);
  await during(site);

  await fault.repair(site);
  await expectQuiet(site);
  return site;
}

it("[G58] a healthy server raises no signal, also after a step of its clock that stops no write", async () => {
  const site = await startSite();
  await site.must("PUT /kv/a", "1");
  await expectQuiet(site);

  await site.moveClock(-5);
  expect(await site.must("GET /status")).not.toContain("set back");
  await expectQuiet(site);
});

it.for(faults)("[G58] $name is named by the error and by each signal, until it ends", async (fault, context) => {
  await withFault(fault, context, async (site) => {
    const { warning, stopsReads } = fault;
    const monitor = matching(new RegExp(`^503 .*${warning.source}`));
    await expect
      .poll(async () => signalsOf(site))
      .toEqual({ monitor, warnings: matching(warning), needsOperator: "1", command: matching(warning) });
    if (stopsReads) expect((await site.ask("GET /health")).status).toBe(503);
  });
});

// Each check of the doctor waits for its timeout during an outage, so the gate leaves this out.
it.for(faults)("[G58] synod doctor names $name, until it ends", { tags: "repeat" }, async (fault, context) => {
  const site = await withFault(fault, context, async (faulty) => {
    expect(await outputOf(faulty.start(["doctor", "--timeout", "10"]))).toMatch(fault.warning);
  });
  const doctor = site.start(["doctor", "--timeout", "300"]);
  expect(await doctor.ended, doctor.said()).toBe(0);
  expect(doctor.said()).not.toMatch(fault.warning);
});

it("[T8] writes work again after the announced wait, and an idle namespace works throughout", async () => {
  const site = await startSite();
  await site.moveClock(-7_200);
  await site.must("PUT /ns/idle/kv/a", "1");
  await site.moveClock(7_200);
  await site.must("PUT /kv/a", "1");
  await setBack.cause(site);

  expect(await site.must("GET /ns/idle/status")).not.toContain("set back");
  await site.must("PUT /ns/idle/kv/a", "2");
  await site.must("GET /kv/a");
  await site.must("PUT /decisions/a", "1");

  // The doctor's own namespace is new, so its writes succeed.
  const doctor = site.start(["doctor", "--timeout", "10"]);
  await expect.poll(doctor.said).toMatch(/^failed +clock .*in default: the clocks were set back/m);

  // Acceptors allow a lead of 10 s, which the wait leaves out.
  const wait = Number(/another (\d+) s/.exec(await site.must("GET /status"))?.[1]);
  expect(wait).toBeLessThanOrEqual(3_590);
  await site.moveClock(wait);
  expect(await site.must("GET /status")).not.toContain("set back");
  await expectQuiet(site);
});

it("[T8] /monitor also names a clock that stops only the writes of API tokens", async () => {
  const site = await startSite();
  await site.moveClock(-7_200);
  await site.must("PUT /kv/a", "1");
  await site.moveClock(7_200);
  await site.createToken("new");
  await setBack.cause(site);

  await expect.poll(async () => (await signalsOf(site)).monitor).toMatch(/^503 in _system: the clocks were set back/);
  await setBack.repair(site);
  await expectQuiet(site);
});

describe("an API token that ends", () => {
  const expire = async (site: Site): Promise<void> => site.moveClock(3_601);
  const bridgeFlags = (site: Site): readonly string[] => ["--listen", "127.0.0.1:0", "--from", site.url];
  const linesWith = (text: string, { said }: Running): number => said().split(text).length - 1;

  it("[G58] [I26] is named by the error, the probes and the log of synod etcd, until it is valid again", async () => {
    const site = await startSite();
    const file = join(site.directory, "token");
    writeFileSync(file, await site.createToken("bridge"));
    const bridge = site.start(["etcd", ...bridgeFlags(site), "--token-file", file]);
    await expect.poll(bridge.said).toContain("gRPC API on");
    const url = /gRPC API on (\S+),/.exec(bridge.said())?.[1] ?? "";
    const client = new EtcdCalls(url);
    onTestFinished(() => client.close());

    const put = async (): Promise<string> => client.call("Put", { key: "YQ==" }).then(() => "ok", String);
    const probes = async (): Promise<readonly number[]> =>
      Promise.all(["/health", "/readyz", "/livez"].map(async (path) => (await fetch(url + path)).status));
    await expect.poll(put).toBe("ok");
    await expect.poll(probes).toEqual([200, 200, 200]);
    expect(bridge.said()).not.toContain("API token");

    await expire(site);
    await expect.poll(put).toContain("invalid auth token");
    await expect.poll(bridge.said).toContain("refuses the API token of --token-file");
    await expect.poll(probes).toEqual([503, 503, 200]);

    const change = site.start(["token", "change", "bridge", "--expires", "never"]);
    expect(await change.ended, change.said()).toBe(0);
    await expect.poll(put).toBe("ok");
    await expect.poll(probes).toEqual([200, 200, 200]);
    await expect
      .poll(() => [linesWith("refuses", bridge), linesWith("accepts the API token again", bridge)])
      .toEqual([1, 1]);
  });

  it("[G57] is named by the other commands that keep running", { tags: "repeat" }, async () => {
    const site = await startSite();
    const token = await site.createToken("commands");
    const check = site.start(["check", "--node", "host"], token);
    const lock = site.start(["lock", "a", "--ttl", "10", "--", "sh", "-c", "echo held; exec sleep 1000"], token);
    await expect.poll(() => check.said() + lock.said()).toMatch(/no checks yet[^]*held/);

    await expire(site);
    const ntp = site.start(["ntp", ...bridgeFlags(site), "--regions", "wnam,enam,weur"], token);
    await expect.poll(ntp.said).toContain("answers 401: the API token is");
    await expect.poll(check.said).toMatch(/the token .*\(set SYNOD_TOKEN\)/);
    expect(await outputOf(lock)).toMatch(/the lock a is lost/);
    expect(lock.said()).not.toContain("option `token`");
  });
});
