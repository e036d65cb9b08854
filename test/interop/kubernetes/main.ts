/** `npm run suite -- kubernetes`: Kubernetes' control plane on three region processes, through `synod etcd`. */
import assert from "node:assert/strict";
import { inspect, parseArgs } from "node:util";
import { Resources } from "../../support/measuring/resources.ts";
import { print, printHead } from "../../support/measuring/report.ts";
import { printBill } from "./bill.ts";
import {
  beforeCompaction,
  compactionFlags,
  customResource,
  deployment,
  killedRegion,
  largeSecrets,
  listsFromCache,
  pagedLists,
  restart,
  Secrets,
} from "./checks.ts";
import { ControlPlane, kubernetesVersion } from "./control-plane.ts";
import { canSeeSockets, inspectSockets } from "./sockets.ts";
import { startEtcdStore, startSynodStore, type Store } from "./store.ts";

const help = `Runs Kubernetes' API server, controller manager and scheduler on Synod, all on loopback.

  npm run suite -- kubernetes [flags]

  --etcd           use three members of etcd instead, and kill none
  --megabytes N    the Secrets that are added before the restart (100)
  --bill SECONDS   instead of the checks, count what the idle programs cost in one interval of compaction.
                   Kubernetes' default is 300, and the run takes 3.5 intervals
`;

function integer(flag: string, text: string): number {
  if (!/^[1-9]\d{0,3}$/.test(text)) throw new TypeError(`--${flag} needs an integer from 1 to 9999`);
  return Number(text);
}

async function runChecks(plane: ControlPlane, store: Store, megabytes: number): Promise<void> {
  const check = async (title: string, run: () => Promise<string>): Promise<void> => {
    const began = performance.now();
    const seen = await run();
    if (canSeeSockets) {
      const { count, outside } = inspectSockets();
      assert.ok(count > 0, "no sockets were found");
      assert.deepEqual(outside, [], `these sockets are not on loopback: ${outside.join(", ")}`);
    }
    print(`ok  ${title} (${((performance.now() - began) / 1000).toFixed(0)} s): ${seen}`);
  };
  const { killLeader } = store;
  const secrets = new Secrets(plane.api);
  await check("first start", async () => {
    const seconds = await plane.startApiServer(store.endpoints(), compactionFlags);
    await plane.startControllers();
    return `ready after ${seconds.toFixed(1)} s`;
  });
  await check("a Deployment", async () => deployment(plane));
  await check("paged lists", async () => pagedLists(plane));
  const compaction = await beforeCompaction(plane);
  await check("a custom resource", async () => customResource(plane));
  await check("Secrets of 1 MB", async () => largeSecrets(plane, secrets));
  if (killLeader !== undefined) {
    await check("progress requests", async () => listsFromCache(plane));
    await check("a killed region", async () => killedRegion(plane, killLeader));
  }
  await check("compaction", compaction);
  await check("a restart", async () => restart(plane, store, secrets, megabytes));
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      help: { type: "boolean" },
      etcd: { type: "boolean", default: false },
      megabytes: { type: "string", default: "100" },
      bill: { type: "string" },
    },
  });
  if (values.help === true) return print(help);
  const megabytes = integer("megabytes", values.megabytes);
  const billSeconds = values.bill === undefined ? null : integer("bill", values.bill);
  if (billSeconds !== null && values.etcd) throw new TypeError("--bill counts only Synod, so omit --etcd");
  const version = kubernetesVersion();
  printHead(
    `npm run suite -- kubernetes ${process.argv.slice(2).join(" ")}`.trim(),
    `${version} on ${values.etcd ? "three members of etcd" : "three regions of Synod"}, all on this machine.`,
  );
  const resources = await Resources.open();
  let plane: ControlPlane | undefined;
  let store: Store | undefined;
  try {
    plane = await ControlPlane.prepare(resources);
    if (billSeconds !== null) return await printBill(resources, plane, billSeconds);
    store = await (values.etcd ? startEtcdStore : startSynodStore)(resources);
    await runChecks(plane, store, megabytes);
  } catch (error) {
    if (resources.isEnding) throw new Error("interrupted", { cause: error });
    throw new Error(`${plane?.logs() ?? ""}\n${store?.logs?.() ?? ""}\nFAILED: ${inspect(error)}`, { cause: error });
  } finally {
    await resources.end();
  }
}

await main().catch((error: unknown) => {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
});
