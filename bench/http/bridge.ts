/** Compares `synod etcd` with etcd over gRPC. Both get the same load from etcd's Go client (`test/interop/etcd/go/load.go`). */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { CommandError } from "../../src/program/errors.ts";
import { buildGoProgram, goPackages, hasGo, loadArguments } from "../../test/interop/etcd/go-program.ts";
import { startKeptBridge } from "../../test/support/measuring/kept-bridge.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import type { System } from "../../test/support/measuring/system.ts";
import type { Comparison } from "../comparison.ts";
import { keyCount, loads, manyConnections, valueBytes } from "./loads.ts";

export async function compareBridge(
  resources: Resources,
  comparison: Comparison,
  { synod, etcd, isQuick }: { readonly synod: System; readonly etcd: System; readonly isQuick: boolean },
): Promise<void> {
  if (!hasGo()) throw new CommandError(`the load of the bridge needs Go: apt-get install ${goPackages}`);
  const program = await buildGoProgram(resources.directory, "measurements");
  // Each region gets a bridge, so that callers are spread over three endpoints as with etcd.
  const bridges = await Promise.all(synod.gateways.map(async (url) => (await startKeptBridge(resources, url)).url));
  for (const load of ["puts", "linearizable"] as const) {
    const rate = (endpoints: readonly string[], connections: number, seconds: number) => async (turn: number) => {
      const given = { writes: load === "puts", connections, seconds, turn, keyCount, valueBytes };
      const { stdout } = await promisify(execFile)(program, loadArguments(endpoints, given));
      const answered = JSON.parse(stdout) as { readonly requests: number; readonly seconds: number };
      return answered.requests / answered.seconds;
    };
    // Node compiles the hot code of the bridges meanwhile.
    await rate(bridges, manyConnections, isQuick ? 1 : 8)(0);
    for (const connections of [1, manyConnections]) {
      const sides = [bridges, etcd.gateways].map((endpoints) => rate(endpoints, connections, isQuick ? 1 : 3));
      await comparison.add(loads[load], connections, sides);
    }
  }
}
