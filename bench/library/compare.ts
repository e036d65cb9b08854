/** Runs a load through Synod's library and through its rival, each in a process of its own. */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { bundleClient } from "../../scripts/package/bundles.ts";
import { limits } from "../../src/support/limits.ts";
import type { System } from "../../test/support/measuring/system.ts";
import { startChild } from "../child.ts";
import { letSettle, type Comparison } from "../comparison.ts";
import { withResources, type Run } from "../run.ts";
import { leaderOf } from "../servers/etcd.ts";
import type { LibraryLoad, Target } from "./clients.ts";

export interface Load {
  readonly title: string;
  readonly callers: readonly number[];
  readonly rival?: "etcd3" | "bullmq";
  /** The operations of one call. Default: 1. */
  readonly operations?: number;
  /** The calls that each system has received before the first round, unless its warm-up has made more. */
  readonly stored?: number;
}

/** Acceptors put off the rows of a burst's first decisions (SPEC D6). So a turn is timed only after that many. */
const leadInCalls = limits.decisions.waitingRows;

/** Both libraries call their leader. Synod's is in the first region. */
export async function targetsOf({ resources }: Pick<Run, "resources">, synod: System, etcd: System): Promise<Target[]> {
  // The same file as `dist/index.js`, which may be older than the sources.
  const built = resources.subdirectory("library");
  await bundleClient("index", built);
  return [
    { type: "synod", module: join(built, "index.js"), url: synod.gateways[0] ?? "" },
    { type: "etcd3", url: await leaderOf(etcd) },
  ];
}

/** Adds a row for each number of callers. @throws {Error} if a server has not applied each write once. */
export async function compareLibraries(
  { isQuick }: Pick<Run, "isQuick">,
  comparison: Comparison,
  targets: readonly Target[],
  name: LibraryLoad,
  { title, callers, rival, operations = 1, stored = 0 }: Load,
): Promise<void> {
  await withResources(async (own) => {
    const clients = await Promise.all(
      targets
        .filter(({ type }) => type === "synod" || type === rival)
        .map(async (target) => startChild<number>(own, "library/caller.ts", [target, name, randomUUID()])),
    );
    // A lone caller makes too few calls to get any code compiled.
    for (const ask of clients) await ask(["rate", Math.ceil(64 / operations), isQuick ? 0.5 : 6]);
    for (const ask of clients) await ask(["preload", 512, isQuick ? stored / 100 : stored]);
    for (const count of callers) {
      const sides = clients.map((ask) => async () => {
        const calls = await ask(["fill", count, 0]);
        await ask(stored === 0 || isQuick ? ["rate", count, 0.25] : ["fill", count, calls + leadInCalls]);
        const rate = operations * (await ask(["rate", count, isQuick ? 1 : 2]));
        if (stored > 0) await letSettle();
        return rate;
      });
      await comparison.add(title, count, sides);
    }
    for (const ask of clients) await ask(["verify"]);
  });
}
