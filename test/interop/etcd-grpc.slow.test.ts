/**
 * Runs etcd's gRPC client libraries, and the short form of the random comparison, against the real etcd and through
 * `synod etcd`. Each test has two empty stores, so revisions must be equal too.
 *
 * The tests are known to pass with etcd and Go's `clientv3` 3.4.23, `python3-etcd3` 0.12.0, and npm's `etcd3` 1.1.2.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Etcd3 } from "etcd3";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { startBridge, type RunningBridge } from "../support/etcd-bridge.ts";
import { servedSynod, type Served } from "../support/served.ts";
import { goClient, hasPythonModule, npmEtcd3, pythonEtcd3, type Client } from "./etcd/clients.ts";
import { differentialOverGrpc } from "./etcd/differential.ts";
import { buildGoProgram, goPackages, hasGo, loadArguments } from "./etcd/go-program.ts";
import { etcdVersion, packages, startEtcd, type Server } from "./etcd/servers.ts";
import { endPrograms, run as runProgram } from "./services/programs.ts";
import { isInstalled } from "../support/missing.ts";

const withEtcd = isInstalled(etcdVersion() !== null, packages.etcd);
const withPython = isInstalled(hasPythonModule("etcd3"), packages.etcd3);
const withGo = isInstalled(hasGo(), goPackages);

async function revisionAt(hosts: string): Promise<number> {
  const client = new Etcd3({ hosts, dialTimeout: 120_000 });
  try {
    return Number((await client.get("none").exec()).header.revision);
  } finally {
    client.close();
  }
}

describe.skipIf(!withEtcd)("synod etcd", () => {
  let directory: string;
  let synod: Served;
  let program: string;
  let etcd: Server;
  let bridge: RunningBridge;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "synod-grpc-"));
    if (withGo) program = await buildGoProgram(directory, "tests");
    synod = await servedSynod();
  }, 600_000);

  afterAll(async () => {
    rmSync(directory, { recursive: true });
    await synod.stop();
  });

  beforeEach(async () => {
    etcd = await startEtcd();
    bridge = await startBridge(synod.url, ["--namespace", crypto.randomUUID()]);
  });

  afterEach(async () => {
    await endPrograms();
    await Promise.all([etcd.stop(), bridge.stop()]);
  });

  async function expectSameSteps(client: Client, last: string): Promise<void> {
    const [theirs, ours] = await Promise.all([client(etcd.url), client(bridge.url)]);
    expect(ours).toEqual(theirs);
    expect(ours.at(-1)).toMatch(last);
  }

  it("serves npm's etcd3 as etcd does, with its lock, election and transactional memory", async () => {
    await expectSameSteps(npmEtcd3, "counter=4@");
  });

  it.skipIf(!withPython)("serves python3-etcd3 as etcd does, with its lock", async () => {
    await expectSameSteps(pythonEtcd3, "alarms: []");
  });

  it.skipIf(!withGo)(
    "serves Go's clientv3 as etcd does, with its mutex, election and transactional memory",
    async () => {
      await expectSameSteps(goClient(program), '"counter"="8"@');
    },
  );

  it.skipIf(!withGo)("answers a few hundred random gRPC calls as etcd does", async () => {
    const { run } = await differentialOverGrpc(program, { etcd: etcd.url, synod: bridge.url }, 2, 550);
    expect(run.differences).toEqual([]);
    expect(run.errors).toBeGreaterThan(50);
    expect(run.revision).toBeGreaterThan(50);
    expect([...run.counts.keys()]).toEqual(expect.arrayContaining(["watch", "watch control", "lock", "observe"]));
  });

  it.skipIf(!withGo)("gets the puts and gets that the benchmark counts", async () => {
    const sent = async (load: "puts" | "linearizable"): Promise<unknown> => {
      // Without a duration, each caller makes one request. The second endpoint comes first in this turn.
      const shape = { connections: 3, seconds: 0, turn: 1, keyCount: 1000, valueBytes: 100 };
      const args = loadArguments([etcd.url, bridge.url], { ...shape, writes: load === "puts" });
      const { stdout, stderr } = await runProgram(program, args, 150_000);
      expect(stderr).toBe("");
      const revisions = [bridge, etcd].map(async ({ url }) => (await revisionAt(url)) - 1);
      return {
        requests: (JSON.parse(stdout) as { readonly requests: number }).requests,
        puts: await Promise.all(revisions),
      };
    };
    expect(await sent("puts")).toEqual({ requests: 3, puts: [2, 1] });
    expect(await sent("linearizable")).toEqual({ requests: 3, puts: [2, 1] });
  });
});
