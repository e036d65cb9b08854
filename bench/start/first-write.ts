/** Measures a second `npm start` and `synod start` until the first write. The first start has filled the caches. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { runtimeBinary } from "../../src/launcher/programs.ts";
import { median } from "../../test/support/measuring/report.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import { inTurns, medianRatio } from "../comparison.ts";
import { whole, type Run, type Table } from "../run.ts";
import type { BuiltPackage } from "./command.ts";

/** Linux reports processor times in ticks of this length. */
const tickMs = 10;

/** The processor time of a process and all its descendants, also of those that have ended. */
function cpuMsOfTree(pid: number): number {
  const afterName = readFileSync(`/proc/${pid}/stat`, "utf8").replace(/^.*\) /s, "");
  const ownAndEndedTicks = afterName.split(" ").slice(11, 15).map(Number);
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean);
  const parts = [...ownAndEndedTicks.map((ticks) => ticks * tickMs), ...children.map(Number).map(cpuMsOfTree)];
  return parts.reduce((sum, ms) => sum + ms, 0);
}

async function cpuMsUntilWrite(
  resources: Resources,
  [command = "", ...args]: readonly string[],
  data: string,
): Promise<number> {
  // A user has no compile cache of the gate.
  const env = { ...process.env, NODE_COMPILE_CACHE: undefined, SYNOD_WORKERD: runtimeBinary() };
  const flags = ["--json", "--port", "0", "--data", data];
  const child = resources.spawn(command, [...args, ...flags], ["ignore", "pipe", "ignore"], "SIGINT", env);
  const closed = once(child, "close");
  if (child.stdout === null || child.pid === undefined) throw new Error(`${command} has not started`);

  for await (const line of createInterface({ input: child.stdout })) {
    const { url } = JSON.parse(line) as { readonly url: string };
    const response = await fetch(`${url}/kv/first`, { method: "PUT", body: "value" });
    const cpuMs = cpuMsOfTree(child.pid);
    if (!response.ok) throw new Error(`the first write has failed: ${await response.text()}`);
    child.kill("SIGINT");
    await closed;
    return cpuMs;
  }
  throw new Error(`${command} ${args.join(" ")} has ended early`);
}

/** @param packages with two, the table also has the share of the second. */
export async function firstWriteTable(
  { resources, rounds }: Pick<Run, "resources" | "rounds">,
  packages: readonly BuiltPackage[],
): Promise<Table> {
  const rowOf = async (title: string, commandOf: (one: BuiltPackage) => readonly string[]): Promise<string[]> => {
    const turns = packages.map((one) => {
      const data = resources.subdirectory(`data-${one.name}`);
      return async () => cpuMsUntilWrite(resources, commandOf(one), data);
    });
    await inTurns(1, turns);
    const samples = await inTurns(rounds, turns);
    const [own = [], ...others] = samples;
    return [title, ...samples.map(median).map(whole), ...others.map((other) => medianRatio(own, other).toFixed(2))];
  };
  const names = packages.map(({ name }) => name);
  return [
    ["Until the first write, ms of processor", ...names, ...names.slice(1).map((name) => `Share of ${name}`)],
    await rowOf("A second `npm start`", ({ checkout }) => ["npm", "--silent", "--prefix", checkout, "start", "--"]),
    await rowOf("`synod start`", ({ directory }) => [process.execPath, join(directory, "dist/synod.js"), "start"]),
  ];
}
