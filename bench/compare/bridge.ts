/** Compares `synod etcd` with etcd over gRPC. Both get the same load from etcd's Go client (`test/interop/etcd/go/load.go`). */
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { buildGoProgram, goPackages, hasGo, loadArguments } from "../../test/interop/etcd/go-program.ts";
import { startKeptBridge } from "../../test/support/measuring/kept-bridge.ts";
import { median, print, printTable } from "../../test/support/measuring/report.ts";
import { defaultConnections, keyCount, loads, valueBytes } from "./loads.ts";
import { compare, type Generator, type Series } from "./measure.ts";
import type { Options } from "./options.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import type { System } from "../../test/support/measuring/system.ts";
import { cells, head } from "./table.ts";
import type { Answered } from "./wrk.ts";

const bridgeRole = "bridges";

/** Puts a bridge before each region, so that callers are spread over three endpoints as with etcd. */
async function startBridges(resources: Resources, synod: System): Promise<System> {
  const bridges = [];
  for (const gateway of synod.gateways) bridges.push(await startKeptBridge(resources, gateway));
  const roots = [...synod.roots, ...bridges.map(({ pid }) => ({ role: bridgeRole, pid }))];
  return { name: "synod etcd", language: "etcd", gateways: bridges.map(({ url }) => url), roots };
}

/** @param program from `buildGoProgram`. */
const grpcGenerator =
  (resources: Resources, program: string): Generator =>
  async ({ name, gateways }, load, turn) => {
    const args = loadArguments(gateways, { ...turn, writes: load === "puts", keyCount, valueBytes });
    const child = resources.spawn(program, args, ["ignore", "pipe", "pipe"], "SIGKILL");
    if (child.stdout === null || child.stderr === null) throw new Error("the generator has no output");
    const [said, errors] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
    if (child.exitCode !== 0) throw new Error(`${name} failed under the load ${load}: ${errors}`);
    return JSON.parse(said) as Answered;
  };

export async function printBridge(
  resources: Resources,
  options: Options,
  { synod, etcd }: { readonly synod: System; readonly etcd: System },
): Promise<readonly Series[]> {
  if (!hasGo()) {
    print(`The bridge was not measured, because its load generator needs apt-get install ${goPackages}\n`);
    return [];
  }
  const generate = grpcGenerator(resources, await buildGoProgram(resources.directory, "measurements"));
  const bridged = await startBridges(resources, synod);
  const systems = [{ system: bridged }, { system: { ...etcd, name: "etcd, gRPC" } }];
  const warmUp = { connections: defaultConnections, seconds: options.preparedSeconds / 2, turn: 0 };
  const [all, rows] = [[] as Series[], [] as (readonly string[])[]];
  for (const load of ["puts", "linearizable"] as const) {
    // Node compiles the hot code of the bridges meanwhile.
    await generate(bridged, load, warmUp);
    for (const connections of [defaultConnections, 1]) {
      const [subject, rival] = await compare(resources, options, { load, connections, systems, generate });
      if (subject === undefined || rival === undefined) throw new Error("a system was not measured");
      all.push(subject, rival);
      const shared = cells({ title: `gRPC: ${loads[load]}`, connections: String(connections), subject, rival });
      const bridges = median(subject.turns.map(({ byRoleUs }) => byRoleUs?.[bridgeRole] ?? Number.NaN));
      rows.push([...shared, bridges.toFixed(0), [subject, rival].map(generatorCores).join(", ")]);
    }
  }
  const added = ["the bridges' part of Synod's CPU, µs", "cores that the generator uses with Synod, etcd"];
  printTable([["load", "callers", ...head.slice(2), ...added], ...rows]);
  return all;
}

const generatorCores = ({ turns }: Series): string =>
  median(turns.map((turn) => turn.generatorCores ?? Number.NaN)).toFixed(2);
