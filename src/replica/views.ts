/** What a replica shows of its store: its status to gateways, and its batches to peers. Reads only. */
import { limits } from "../support/limits.ts";
import { version } from "../support/version.ts";
import type { AcceptorSet } from "../paxos/membership.ts";
import { lastReloadIn } from "../store/engine/meta/reload.ts";
import type { Store } from "../store/store.ts";
import type { Leadership } from "./consensus/leadership.ts";
import type { ClientReply } from "./messages.ts";
import { disputeIn } from "./sync/comparison.ts";
import type { LogSource } from "./sync/peers.ts";
import { unfinishedCopiesIn } from "./sync/unfinished-copies.ts";
import type { StorePosition } from "./writes/pending-commands.ts";

type Status = Extract<ClientReply, { readonly type: "status" }>["status"];

export function statusOf(
  store: Store,
  { leading, leader }: Pick<Status, "leading" | "leader">,
  {
    region,
    waiting,
    halted,
    set,
  }: Pick<Status, "region" | "waiting" | "halted"> & { readonly set: AcceptorSet | null },
  wantsDigest: boolean,
): Status {
  const { appliedSlot: applied, revision, logTime, firstKeptSlot: firstKept } = store;
  const digest = wantsDigest && store.isDigestible ? store.digest() : null;
  const failedLoads = store.loadAttempts.failures(store.ownSlot);
  const unfinishedCopies = unfinishedCopiesIn(store.notes);
  const details = {
    version,
    reloading: store.reload?.reason ?? null,
    lastReload: lastReloadIn(store.notes),
    disputed: disputeIn(store.notes),
    ...(failedLoads !== null && { failedLoads }),
    ...(unfinishedCopies.length > 0 && { unfinishedCopies }),
    ...(set !== null && { set }),
    ...(!store.loading && { usage: store.usage }),
    ...(store.restores.last !== null && { restored: store.restores.last }),
    ...(store.restores.running !== null && { restoring: store.restores.running.begin.id }),
    ...(store.restores.isClosed && { closed: true as const }),
  };
  return { region, applied, revision, logTime, firstKept, leading, leader, waiting, halted, digest, details };
}

export const sourceOf = (store: Store, leading: boolean): LogSource => ({
  applied: store.appliedSlot,
  leading,
  entriesFrom(from) {
    const kept = store.batchesFrom(from, limits.log.messagePageBytes, limits.log.messagePageRows);
    return kept === "gone" ? null : kept;
  },
});

export const positionOf = (store: Store, { leader, asLeader }: Leadership): StorePosition => ({
  slot: store.appliedSlot,
  revision: store.revision,
  leader,
  successor: asLeader.successor,
});
