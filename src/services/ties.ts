/**
 * Ties: a tie makes a lease end when a health check fails, as Consul's sessions do. It is a key under that lease, and
 * names the checks. The gateway writes it, and every replica looks for ties with a failed check ("broken"). Pure.
 */
import type { Operation, Part } from "../store/shared/command.ts";
import type { Entry } from "../store/shared/entry.ts";
import type { Unreadable } from "../store/engine/keys/listing.ts";
import { leaseId, revision, type ByteString, type LeaseId, type Revision } from "../support/brand.ts";
import { textOf, utf8 } from "../support/bytes.ts";
import { parseJson } from "../support/json/json-shape.ts";
import { limits } from "../support/limits.ts";
import * as keys from "./keys.ts";
import { findCheck, type RegistryReads } from "./lookup.ts";
import type { CheckName, NodeName } from "./model.ts";
import { decodeNodeCheck, decodeState } from "./records.ts";

export interface Tie {
  readonly node: NodeName;
  readonly checks: readonly CheckName[];
  /** Another lease, with an empty key of its own, that must end `ttlMs` after the tied lease. */
  readonly follower: { readonly key: ByteString; readonly lease: string; readonly ttlMs: number } | null;
}

export const putTie = (lease: LeaseId, tie: Tie): Part => ({
  type: "put",
  key: keys.tieKey(lease),
  value: utf8(JSON.stringify(tie)),
  condition: { type: "always" },
  tie: lease,
});

type Reads = RegistryReads & { getAt(key: ByteString, at: Revision): Entry | Unreadable | null };

/**
 * @returns the commands that end the leases of broken ties, in order. A tie holds if none of its checks has been
 * critical or missing since the tie was created.
 */
export function endingsOf(reads: Reads, ties: readonly Entry[]): readonly Operation[] {
  const known = new Map<string, number>();
  return ties.flatMap(({ value, lease, createRevision }) => {
    const { node, checks, follower } = parseJson(textOf(value) ?? "") as Tie;
    const holds = (check: CheckName): boolean => {
      const name = keys.nodeCheckKey(node, check);
      const since = known.getOrInsertComputed(name, () => healthySince(reads, node, check));
      return since <= createRevision;
    };
    return lease === null || checks.every(holds) ? [] : endingOf(lease, follower);
  });
}

/** The revision since which a check exists and is not critical, as far as its last results tell. Infinity if it is critical or gone. */
function healthySince(reads: Reads, node: NodeName, check: CheckName): number {
  const found = findCheck(reads, node, check);
  const view = found.check?.view;
  if (view === undefined || view.status === "critical") return Infinity;
  const isWithDefinition = found.instance === null && view.definition.kind !== "ttl";
  const ofNode = isWithDefinition ? keys.nodeCheckKey(node, check) : keys.nodeStateKey(node, check);
  const key = found.instance === null ? ofNode : keys.stateKey(found.instance, check);
  let entry = view.definition.kind === "alias" ? null : reads.get(key);
  const since = Math.max(view.createRevision, entry?.createRevision ?? 0);
  for (let count = 0; entry !== null && entry.version > 1 && count < limits.services.tieVersions; count += 1) {
    const earlier = reads.getAt(key, revision(entry.modRevision - 1));
    if (earlier === null || "type" in earlier) break;
    const state = isWithDefinition ? decodeNodeCheck(earlier.value)?.state : decodeState(earlier.value);
    if (state?.status === "critical") return entry.modRevision;
    entry = earlier;
  }
  return since;
}

function endingOf(lease: LeaseId, follower: Tie["follower"]): readonly Operation[] {
  const revoke = { type: "revoke", lease } as const;
  if (follower === null) return [revoke];
  const shorten: Operation = {
    type: "put",
    key: follower.key,
    value: new Uint8Array(0),
    condition: { type: "always" },
    lease: { id: leaseId(follower.lease), ttlMs: follower.ttlMs },
    needs: { lease, renew: false },
    keepIfEqual: true,
  };
  return [shorten, revoke];
}
