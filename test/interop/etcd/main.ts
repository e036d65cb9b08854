/** `npm run suite -- etcd`: the long form of the comparison with etcd, and etcd's clients against Synod. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual, parseArgs } from "node:util";
import { endLaunched } from "../../support/processes/launched.ts";
import { startBridge } from "../../support/etcd-bridge.ts";
import { etcdApplications } from "../applications/all.ts";
import { outcomeOf } from "../services/run.ts";
import { Fixture } from "../services/fixture.ts";
import { etcd3gw, hasPythonModule } from "./clients.ts";
import { differential, differentialOverGrpc, type Compared } from "./differential.ts";
import { buildGoProgram, goPackages, hasGo } from "./go-program.ts";
import { knownDifferences } from "./known.ts";
import { etcdVersion, packages, startEtcd, startSynod } from "./servers.ts";

const { values } = parseArgs({
  options: {
    operations: { type: "string", default: "20000" },
    seed: { type: "string", default: "1" },
    "only-grpc": { type: "boolean", default: false },
  },
});
const [operations, seed] = [Number(values.operations), Number(values.seed)];

const say = (line: string): void => void process.stdout.write(`${line}\n`);

async function withBoth(
  compare: (urls: { readonly etcd: string; readonly synod: string }) => Promise<void>,
): Promise<void> {
  const [etcd, synod] = await Promise.all([startEtcd(), startSynod()]);
  try {
    await compare({ etcd: etcd.url, synod: synod.url });
  } finally {
    await Promise.all([etcd.stop(), synod.stop()]);
  }
}

async function random(urls: { readonly etcd: string; readonly synod: string }): Promise<void> {
  say("over HTTP:");
  report(await differential(urls, seed, operations, say));
}

async function randomOverGrpc({ etcd, synod }: { readonly etcd: string; readonly synod: string }): Promise<void> {
  say("over gRPC:");
  const bridge = await startBridge(synod);
  const directory = mkdtempSync(join(tmpdir(), "synod-go-"));
  try {
    const program = await buildGoProgram(directory, "tests");
    report(await differentialOverGrpc(program, { etcd, synod: bridge.url }, seed, operations, say));
  } finally {
    rmSync(directory, { recursive: true });
    await bridge.stop();
  }
}

function report({ run, ms }: Compared): void {
  for (const [kind, count] of [...run.counts].toSorted(([a], [b]) => (a < b ? -1 : 1)))
    say(`  ${kind.padEnd(16)} ${count}`);
  say(`${run.operations} operations in ${Math.round(ms / 1000)} s, ${run.errors} answered by an error`);
  say(`${run.differences.length} differences`);
  for (const difference of run.differences) say(JSON.stringify(difference, null, 1));
  if (run.failed) process.exitCode = 1;
}

async function others(urls: { readonly etcd: string; readonly synod: string }): Promise<void> {
  const found = await knownDifferences(urls);
  const wrong = found.filter(({ expected, answered }) => !isDeepStrictEqual(expected, answered));
  say(`${found.length / 2} known differences, ${wrong.length} answers other than documented`);
  for (const one of wrong) say(JSON.stringify(one));
  if (wrong.length > 0) process.exitCode = 1;
}

async function clients(urls: { readonly etcd: string; readonly synod: string }): Promise<void> {
  const [theirs, ours] = [await etcd3gw(urls.etcd), await etcd3gw(urls.synod)];
  const differing = theirs.filter((line, at) => line !== ours[at]);
  say(`etcd3gw: ${theirs.length} steps, ${differing.length} differ`);
  for (const line of differing) say(`  etcd  ${line}\n  synod ${ours[theirs.indexOf(line)] ?? "nothing"}`);
  if (differing.length > 0 || theirs.length !== ours.length) process.exitCode = 1;
}

async function applications(): Promise<void> {
  for (const part of etcdApplications) {
    const { client, skipped, assertions, mismatches } = await outcomeOf(part, { fixture: new Fixture(), long: true });
    say(`${client}: ${skipped ?? `${assertions} assertions, ${mismatches.length} mismatches`}`);
    for (const mismatch of mismatches) say(`  MISMATCH ${mismatch}`);
    if (mismatches.length > 0) process.exitCode = 1;
  }
}

async function main(): Promise<void> {
  const version = etcdVersion();
  if (version === null) throw new Error(`etcd is not installed: apt-get install ${packages.etcd}`);
  say(`etcd ${version}; seed ${seed}, ${operations} operations`);
  if (hasGo()) await withBoth(randomOverGrpc);
  else say(`gRPC was not compared: apt-get install ${goPackages}`);
  if (values["only-grpc"]) return;
  await withBoth(random);
  await withBoth(others);
  if (hasPythonModule("etcd3gw")) await withBoth(clients);
  else say(`etcd3gw is not installed, so it was not tried: apt-get install ${packages.etcd3gw}`);
  await applications();
  endLaunched();
}

await main();
