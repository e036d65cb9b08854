/** Starts the servers of `npm run bench -- --only library`, and says how each library reaches its server. */
import { join } from "node:path";
import { bundleClient } from "../../scripts/package/bundles.ts";
import { Direction } from "../../src/launcher/links/direction.ts";
import { Link } from "../../src/launcher/links/link.ts";
import { startEtcdMembers } from "../../test/support/measuring/etcd.ts";
import { print } from "../../test/support/measuring/report.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import type { System } from "../../test/support/measuring/system.ts";
import { prepare } from "../compare/prepare.ts";
import { startSynodCluster } from "../compare/synod.ts";
import { hasRedis, startBullMq } from "../jobs/bullmq.ts";
import type { Target } from "./clients.ts";
import { delayMs, names } from "./names.ts";

/** A library with the processes of its server. */
export interface Contender {
  readonly system: System;
  readonly target: Target;
}

export interface Contenders {
  /** Synod's library with its default options, and with sharing off. */
  readonly near: readonly [Contender, Contender];
  /** The same two behind a delay. */
  readonly distant: readonly [Contender, Contender];
  /** Synod's library with a timeout that outlasts the burst. */
  readonly patient: Target;
  readonly etcd3: Contender;
  /** Absent if Redis is not installed, or if the run measures no jobs. */
  readonly bullMq: Contender | undefined;
}

export async function startContenders(resources: Resources, withJobs: boolean): Promise<Contenders> {
  // The same file as `dist/index.js`, which may be older than the sources.
  const built = resources.subdirectory("library");
  await bundleClient("index", built);
  const module = join(built, "index.js");
  const bullMq = withJobs ? await startRedis(resources) : undefined;
  const [etcd, synod] = [await startEtcdMembers(resources), await startSynodCluster(resources)];
  for (const system of [synod, etcd]) await prepare(system);
  // Both libraries call their leader. Synod's is in the region of the first write.
  const [url = ""] = synod.gateways;
  const pair = (url: string, shared: string, unshared: string): readonly [Contender, Contender] => [
    { system: { ...synod, name: shared }, target: { type: "synod", module, url, options: {} } },
    { system: { ...synod, name: unshared }, target: { type: "synod", module, url, options: { share: false } } },
  ];
  return {
    near: pair(url, names.shared, names.unshared),
    distant: pair(await delayed(resources, url), names.distantShared, names.distantUnshared),
    patient: { type: "synod", module, url, options: { timeout: 600 } },
    etcd3: { system: { ...etcd, name: names.etcd3 }, target: { type: "etcd3", url: await leaderOf(etcd) } },
    bullMq,
  };
}

async function startRedis(resources: Resources): Promise<Contender | undefined> {
  if (!hasRedis()) {
    print("BullMQ is not measured, because it needs apt-get install redis-server\n");
    return undefined;
  }
  const { versions, contender, module, port } = await startBullMq(resources);
  print(`${versions} with appendfsync always: one copy.\n`);
  const roots = [{ role: "redis", pid: contender.pid }];
  return {
    system: { name: names.bullMq, language: "synod", gateways: [], roots },
    target: { type: "bullmq", module, port },
  };
}

async function leaderOf({ gateways }: System): Promise<string> {
  for (const url of gateways) {
    const response = await fetch(`${url}/v3/maintenance/status`, { method: "POST", body: "{}" });
    const { header, leader } = (await response.json()) as { header: { member_id: string }; leader: string };
    if (header.member_id === leader) return url;
  }
  throw new Error("etcd has no leader");
}

/** @returns the address of a proxy that adds `delayMs` to each round trip. */
async function delayed(resources: Resources, url: string): Promise<string> {
  const [there, back] = [
    new Direction("client", "server", delayMs / 2),
    new Direction("server", "client", delayMs / 2),
  ];
  const link = await Link.listen({ there, back, target: Number(new URL(url).port) });
  resources.add(() => link.close());
  return `http://127.0.0.1:${link.port}`;
}
