/**
 * One side of the comparison: a process that runs scenarios, and a cache of its figures. The same code and seed give the
 * same figures, so the cache's key is a hash of all code that the process has loaded.
 */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CommandError } from "../../src/program/errors.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import { nodeFlags } from "../../test/sim/mutants/process.ts";
import { startChild } from "../child.ts";
import type { Reply, Request } from "./child.ts";
import type { Figures } from "./comparison.ts";

const cacheDirectory = join(import.meta.dirname, "../../.cache/scorecard");

export interface Side {
  readonly scenarios: readonly string[];
  /** @throws {Error} if the scenario throws. */
  run(scenario: string, seed: number): Promise<Figures>;
}

const errorOf = (reply: Reply): string => (reply.type === "error" ? reply.stack : `unexpected ${reply.type}`);

/** Another run may read the file at the same time, so it appears in one step. */
function store(file: string, figures: Figures): void {
  const partial = `${file}.${process.pid}`;
  writeFileSync(partial, JSON.stringify(figures));
  renameSync(partial, file);
}

/** @param name for messages. @param checkout that of a release, or null for the working tree. */
export async function startSide(resources: Resources, name: string, checkout: string | null): Promise<Side> {
  const send: (request: Request) => Promise<Reply> = await startChild(
    resources,
    "scorecard/child.ts",
    checkout,
    nodeFlags,
  );
  const description = await send({ type: "describe" });
  if (description.type !== "description")
    throw new CommandError(
      `the simulator cannot load ${name} (see bench/scorecard/sources.ts): ${errorOf(description)}`,
    );

  const directory = join(cacheDirectory, description.codeHash);
  mkdirSync(directory, { recursive: true });

  const run = async (scenario: string, seed: number): Promise<Figures> => {
    const file = join(directory, `${encodeURIComponent(scenario)}-${seed}.json`);
    if (existsSync(file)) return JSON.parse(readFileSync(file, "utf8")) as Figures;

    const reply = await send({ type: "run", scenario, seed });
    if (reply.type !== "figures") throw new Error(`seed ${seed} of ${name}: ${errorOf(reply)}`);
    store(file, reply.figures);
    return reply.figures;
  };
  return { scenarios: description.scenarios, run };
}
