/**
 * Decides whether a gateway may answer from its cache of decisions (SPEC P11).
 *
 * A decision normally never changes. But if a majority of the acceptors loses its data, an operator restarts the
 * namespace with a new set of acceptors, and restores a backup. A decision that the backup lacks may then get another
 * value, while a gateway still has the old one.
 *
 * So the cache has a lease. A gateway trusts it only for `confirmedMs` after a majority has confirmed that the set is
 * still in use (`confirmCache`). A recovery waits as long, so that all those leases have ended (`outlastCaches`).
 * In an outage nobody can confirm the set. A gateway then keeps using its cache, unless it finds a set that replaces this one.
 */
import { isMajority, setDigest, type AcceptorSet } from "../../../../src/paxos/membership.ts";
import { limits } from "../../../../src/support/limits.ts";
import { pause, type RequestContext } from "../../../context.ts";
import { actingAs } from "../../../http/permissions/permit.ts";
import { system } from "../../../http/permissions/principal.ts";
import { Problem } from "../../../http/responses/problems.ts";
import type { KnownSet } from "../../../isolate/memory.ts";
import { read } from "../../../replica-client/reads.ts";
import { refuseDeleted } from "../../namespaces/deleted.ts";
import { doubtSet, followSet, findSet } from "../acceptor-set/acceptors.ts";
import { askIdentity } from "../acceptor-set/search.ts";
import { decisionDeadline } from "../proposing/decide.ts";

function isConfirmed(context: RequestContext, { members, confirmedAt }: KnownSet): boolean {
  const since = context.now() - limits.decisions.confirmedMs;
  const recent = [...confirmedAt].flatMap(([region, at]) => (at > since ? [region] : []));
  return isMajority(members, recent);
}

/**
 * Whether the decisions that were cached under this set may be returned. If no majority confirms the set, the gateway
 * searches for a replacement. If it finds none, as in an outage, the cache stays in use. Each of these two steps waits
 * for `statusMs`, so a gateway that is cut off returns a cached decision after at most 3 s.
 * @throws {Problem} if an acceptor says that the namespace is deleted. Otherwise a deletion would look like an outage.
 */
export async function confirmCache(context: RequestContext, set: KnownSet): Promise<boolean> {
  if (isConfirmed(context, set) || (await confirm(context, set))) return true;

  // A set is sealed when the gateway knows its replacement. The caller then reads the decision from there.
  if (set.sealed) return false;

  // If too few acceptors answer, `findSet` returns the remembered set, which is `set`. It throws only for other causes.
  doubtSet(context);
  const latest = await findSet(context, "lookup", context.now() + limits.log.statusMs).catch((error: unknown) => {
    if (error instanceof Problem) return null;
    throw error;
  });
  refuseDeleted(context);
  return latest === set;
}

/** Asks the acceptors whether they still belong to the set. That writes no row. */
async function confirm(context: RequestContext, set: KnownSet): Promise<boolean> {
  const { promise, resolve, reject } = Promise.withResolvers<boolean>();
  const sentAt = context.now();
  const calls = set.members.map(async ({ region }) => {
    const until = sentAt + limits.log.statusMs;
    const identity = await askIdentity(context, region, { type: "identify" }, until, set.current.plan);

    // `moved` names a later set, and following it seals this one. `enrolled` names the acceptor's own set.
    if (identity?.type === "moved") followSet(context, identity.set);
    if (identity?.type === "enrolled" && setDigest(identity.members) === setDigest(set.members))
      set.confirmedAt.set(region, sentAt);
    if (set.sealed || isConfirmed(context, set)) resolve(!set.sealed);
  });
  Promise.all(calls).then(() => resolve(false), reject);
  return promise;
}

/** For a set that replaces a lost one: when this gateway finished that restart. No lease on the lost set began later. */
const restartedAt = new WeakMap<KnownSet, number>();

export function noteRestart(context: RequestContext, set: AcceptorSet): void {
  restartedAt.set(followSet(context, set), context.now());
}

/** If the namespace was restarted and waits for its restore, waits until no gateway trusts the lost set any more. */
export async function outlastCaches(context: RequestContext): Promise<void> {
  const { result } = await read(actingAs(context, system), { type: "linearizable" }, { type: "position" }, "position");
  // A namespace is closed from its restart until the end of its restore.
  if (!result.isClosed) return;

  // The namespace may have been restarted again since this gateway has last seen it, so the set is searched anew.
  doubtSet(context);
  const set = await findSet(context, "lookup", decisionDeadline(context));

  // If another gateway has made the restart, its time is unknown, and the whole wait begins now.
  const since = (set && restartedAt.get(set)) ?? context.now();
  await pause(context, Math.max(0, since + limits.decisions.confirmedMs - context.now()));
}
