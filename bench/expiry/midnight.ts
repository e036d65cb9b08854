/** Lets many keys expire at one instant in three processes of Synod or etcd, and measures what other clients notice. */
import { randomUUID } from "node:crypto";
import { Etcd3 } from "etcd3";
import { Synod } from "../../src/client/index.ts";
import { startEtcdMembers } from "../../test/support/measuring/etcd.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import { used, type System } from "../../test/support/measuring/system.ts";
import { pause } from "../../test/support/processes/gateway.ts";
import { timed, times } from "../run.ts";
import { askEtcd, base64, leaderOf } from "../servers/etcd.ts";
import { startSynodCluster } from "../servers/synod.ts";
import { endingCommandsIn } from "./commands.ts";

export interface Midnight {
  readonly commands: number;
  readonly otherLongestMs: number;
  readonly emptyListMs: number;
  readonly listFailures: number;
  /** The most keys that a list has shown after their instant. */
  readonly shownKeys: number;
  readonly cpuMs: number;
  readonly isLockLost: boolean;
}

interface Clients {
  /** @returns the number of keys. */
  readonly list: () => Promise<number>;
  readonly put: () => Promise<unknown>;
}

export const otherPauseMs = 100;
const prefix = "session/";
const listsEndMs = 120_000;
export const restMs = 3_000;

/** The seconds from the first put to the instant: enough for the puts, and for the servers to come to rest. */
const leadSeconds = (keys: number): number => Math.ceil(5 + keys / 1_000);

/** Calls `put` for random keys, with some thousand calls under way. */
export async function fill(keys: number, put: (key: string) => Promise<unknown>): Promise<void> {
  const atOnce = 2_000;
  for (let first = 0; first < keys; first += atOnce)
    await Promise.all(times(Math.min(atOnce, keys - first), async () => put(prefix + randomUUID())));
}

async function watchMidnight(system: System, instant: number, { list, put }: Clients) {
  await put();
  if (Date.now() > instant - 500) throw new Error("the keys were not written in time: the machine is too busy");
  await pause(instant - Date.now());
  const before = used(system).cpuMs;
  let [otherLongestMs, listFailures, shownKeys] = [0, 0, 0];

  async function listUntilEmpty(): Promise<number> {
    while (Date.now() < instant + listsEndMs) {
      const keys = await list().catch(() => null);
      if (keys === 0) break;
      if (keys === null) listFailures += 1;
      else shownKeys = Math.max(shownKeys, keys);
      await pause(otherPauseMs);
    }
    const ms = Date.now() - instant;
    await pause(1_000);
    return ms;
  }
  const listing = listUntilEmpty();
  do otherLongestMs = Math.max(otherLongestMs, await timed(async () => put().catch(() => undefined)));
  while ((await Promise.race([listing, pause(otherPauseMs)])) === undefined);
  // Synod writes some rows only once it is idle.
  await pause(restMs);
  return { otherLongestMs, emptyListMs: await listing, listFailures, shownKeys, cpuMs: used(system).cpuMs - before };
}

export async function midnightOfSynod(resources: Resources, keys: number, root?: string): Promise<Midnight> {
  const system = await startSynodCluster(resources, root);
  const [owner, other] = [new Synod(system.gateways[0] ?? ""), new Synod(system.gateways[1] ?? "")];
  for (const client of [owner, other]) resources.add(() => client.close());
  const expires = Date.now() + 1_000 * leadSeconds(keys);
  await fill(keys, async (key) => owner.put(key, "value", { expires }));
  const { signal } = await other.lock("other", { ttl: 5 });
  const seen = await watchMidnight(system, expires, {
    list: async () => (await owner.list(prefix)).entries.length,
    put: async () => other.put("other", "small"),
  });
  return { ...seen, isLockLost: signal.aborted, commands: endingCommandsIn(resources) };
}

export async function midnightOfEtcd(resources: Resources, keys: number): Promise<Midnight> {
  const system = await startEtcdMembers(resources);
  const leader = await leaderOf(system);
  const follower = system.gateways.find((url) => url !== leader) ?? "";
  const [owner, other] = [new Etcd3({ hosts: leader }), new Etcd3({ hosts: follower })];
  for (const client of [owner, other]) resources.add(() => client.close());
  const TTL = leadSeconds(keys);
  const { ID } = await askEtcd<{ readonly ID: string }>(leader, "lease/grant", { TTL });
  const instant = Date.now() + 1_000 * TTL;
  await fill(keys, async (key) => owner.put(key).value("value").lease(ID).exec());
  // One key is enough to see whether the prefix is empty, and the count says how many a whole list would show.
  const range = { key: base64(prefix), range_end: base64("session0"), limit: 1 };
  const seen = await watchMidnight(system, instant, {
    list: async () =>
      Number((await askEtcd<{ readonly count?: string }>(leader, "kv/range", range, 60_000)).count ?? 0),
    put: async () => other.put("other").value("small").exec(),
  });
  return { ...seen, isLockLost: false, commands: 0 };
}
