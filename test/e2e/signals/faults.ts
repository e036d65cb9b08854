/** The faults that the tests of signals cause on a real server, and the signals that they read. */
import { expect, type TestContext } from "vitest";
import type { Running, Site, useSites } from "./site.ts";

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

export const setBack: Fault = {
  name: "a clock that is set back",
  cause: async (site) => site.moveClock(-3_600),
  repair: async (site) => site.moveClock(3_600),
  error: /the clocks were set back .* writes fail for another 3\d{3} s/,
  warning: /the clocks were set back .* writes fail for another 3\d{3} s/,
};

export const faults: readonly Fault[] = [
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

export async function outputOf(running: Running): Promise<string> {
  await running.ended;
  return running.said();
}

export async function signalsOf(site: Site) {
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

export const matching = (pattern: RegExp): string => expect.stringMatching(pattern) as string;

export async function expectQuiet(site: Site): Promise<void> {
  await expect.poll(async () => (await write(site)).status).toBe(200);
  const quiet = { monitor: "200 ", warnings: "", needsOperator: "0", command: matching(/"warnings": ?\[\]/) };
  await expect.poll(async () => signalsOf(site)).toEqual(quiet);
  await expect.poll(async () => (await site.ask("GET /health")).status).toBe(200);
}

/** @param during runs while the fault lasts, after a write has failed. */
export async function withFault(
  startSite: ReturnType<typeof useSites>,
  fault: Fault,
  { skip }: TestContext,
  during: (site: Site) => Promise<void>,
): Promise<Site> {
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

export const expire = async (site: Site): Promise<void> => site.moveClock(3_601);
export const bridgeFlags = (site: Site): readonly string[] => ["--listen", "127.0.0.1:0", "--from", site.url];
