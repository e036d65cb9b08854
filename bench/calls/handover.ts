/** The time in which a lock passes from one waiting command to the next: `synod lock` beside `etcdctl lock`. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as Bundles from "../../scripts/package/bundles.ts";
import { Synod } from "../../src/client/index.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import type { System } from "../../test/support/measuring/system.ts";
import { pause } from "../../test/support/processes/gateway.ts";
import { letSettle, type Turn } from "../comparison.ts";
import { timed, times } from "../run.ts";
import { askEtcd, base64 } from "../servers/etcd.ts";

interface Lock {
  /** The program and arguments that wait for the lock, and then run `true`. */
  readonly command: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** @returns the function that releases it. */
  readonly take: () => Promise<() => Promise<unknown>>;
  readonly countWaiters: () => Promise<number>;
}

async function handOver(resources: Resources, lock: Lock, waiters: number): Promise<number> {
  const [file = "", ...args] = lock.command;
  async function runCommand(): Promise<void> {
    const child = resources.spawn(file, args, "ignore", "SIGTERM", { ...process.env, ...lock.env });
    const [code] = (await once(child, "exit")) as [number | null];
    if (code !== 0) throw new Error(`${lock.command.join(" ")} has ended with ${code}`);
  }

  const release = await lock.take();
  const ended = Promise.all(times(waiters, runCommand));
  while ((await lock.countWaiters()) < waiters) await Promise.race([ended, pause(100)]);
  await letSettle();
  return (await timed(async () => Promise.all([release(), ended]))) / waiters;
}

/** @param root the checkout whose command runs. */
export async function synodHandover(
  resources: Resources,
  system: System,
  root: string,
  waiters: number,
): Promise<Turn<number>> {
  // The same file as `dist/synod.js`, which may be older than the sources.
  const file = join(resources.subdirectory(randomUUID()), "synod.mjs");
  const bundles = (await import(pathToFileURL(join(root, "scripts/package/bundles.ts")).href)) as typeof Bundles;
  await bundles.bundleCommand(file);

  const [url = ""] = system.gateways;
  const synod = new Synod(url);
  resources.add(() => synod.close());
  const lock: Lock = {
    command: [process.execPath, file, "lock", "l", "--wait", "120", "--", "true"],
    env: { SYNOD_URL: url, SYNOD_NAMESPACE: undefined, SYNOD_TOKEN: undefined },
    async take() {
      const held = await synod.lock("l");
      return async () => held.release();
    },
    // The holder and each waiter have a token.
    countWaiters: async () => (await (await fetch(`${url}/locks/l`)).text()).split('"token"').length - 2,
  };
  return async () => handOver(resources, lock, waiters);
}

export function etcdHandover(resources: Resources, system: System, waiters: number): Turn<number> {
  const [url = ""] = system.gateways;
  // The oldest key under the lock's name holds the lock, and the others wait.
  const [holder, all] = [{ key: base64("l/0") }, { key: base64("l/"), range_end: base64("l0"), count_only: true }];
  const lock: Lock = {
    command: ["etcdctl", "lock", "l", "true"],
    env: { ETCDCTL_API: "3", ETCDCTL_ENDPOINTS: url },
    async take() {
      await askEtcd(url, "kv/put", holder);
      return async () => askEtcd(url, "kv/deleterange", holder);
    },
    countWaiters: async () => Number((await askEtcd<{ count: string }>(url, "kv/range", all)).count) - 1,
  };
  return async () => handOver(resources, lock, waiters);
}
