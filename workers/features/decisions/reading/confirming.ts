/**
 * Keeps cached decisions from outliving their acceptors (SPEC P11). A recovery after a lost majority can lose a
 * decision, which may then get another value. So a gateway trusts its cache only for a short time after a majority has
 * confirmed the set, and a recovery waits as long.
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
 * False if the set's decisions may have been replaced. True also if no object that answers knows of a replacement.
 * A gateway that is cut off waits twice `statusMs` here, so it returns a cached decision after at most 3 s.
 * @throws {Problem} if an acceptor has answered with its tombstone. Otherwise a deletion would look like an outage.
 */
export async function confirmCache(context: RequestContext, set: KnownSet): Promise<boolean> {
  if (isConfirmed(context, set) || (await confirm(context, set))) return true;
  // A later set is known, so the caller reads the decision from there.
  if (set.sealed) return false;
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
    if (identity?.type === "moved") followSet(context, identity.set);
    if (identity?.type === "enrolled" && setDigest(identity.members) === setDigest(set.members))
      set.confirmedAt.set(region, sentAt);
    if (set.sealed || isConfirmed(context, set)) resolve(!set.sealed);
  });
  Promise.all(calls).then(() => resolve(false), reject);
  return promise;
}

/** When this gateway has finished the restart that began a set. The lost set has confirmed nothing since. */
const restartedAt = new WeakMap<KnownSet, number>();

export function noteRestart(context: RequestContext, set: AcceptorSet): void {
  restartedAt.set(followSet(context, set), context.now());
}

/** If the namespace was restarted and waits for its restore, waits until no gateway trusts the lost set any more. */
export async function outlastCaches(context: RequestContext): Promise<void> {
  const { result } = await read(actingAs(context, system), { type: "linearizable" }, { type: "position" }, "position");
  if (!result.isClosed) return;
  // The restart that this gateway remembers may be an earlier one.
  doubtSet(context);
  const set = await findSet(context, "lookup", decisionDeadline(context));
  const since = (set && restartedAt.get(set)) ?? context.now();
  await pause(context, Math.max(0, since + limits.decisions.confirmedMs - context.now()));
}
