/**
 * V3, N3: a read of a past revision is rejected after the revision was compacted or has aged out, and never before. A
 * revision that does not exist yet is reported as a future revision.
 */
import type { CheckerOf, RunState } from "./checker.ts";
import { violated } from "../violated.ts";
import { replayOf, agreedPrefix, type Replay } from "./replay.ts";

/** A request for a revision, which was either answered or rejected. */
interface RevisionRequest {
  readonly who: string;
  readonly revision: number;
  readonly returnedAt: number;
  /** For an answer: the revision of the store. */
  readonly at: number | null;
  /** For a rejection: the first retained revision. */
  readonly kept: number | null;
}

export const compaction: CheckerOf = (runState) => ({
  end() {
    const replay = replayOf(runState.chosen);
    const lines = [...replay.carried.values()].flatMap(({ outcome, command: { operation }, slot }) =>
      operation.type === "compact" && outcome.type === "compacted"
        ? [{ to: operation.revision, after: replay.stands[slot]?.revision ?? Infinity }]
        : [],
    );
    const agreed = agreedPrefix(runState);
    const until = agreed.slot === Infinity ? Infinity : runState.chosen.votedAt(agreed.slot);
    for (const { who, revision, returnedAt, at, kept } of parseOperation(runState)) {
      if (returnedAt >= until) continue;
      runState.cluster.world.count(kept === null ? "past-checked" : "compaction-checked");
      if (at !== null) {
        const gone = lines.find(({ to, after }) => revision < to && at > after);
        if (gone !== undefined)
          violated("V3", `${who} received revision ${revision} at ${at}, compacted to ${gone.to} at ${gone.after}`);
      }
      if (kept === null) continue;
      if (kept <= revision) violated("N3", `${who} asked for ${revision}, and was refused though ${kept} is kept`);
      const first = mayBeginAt(runState, replay, returnedAt);
      if (kept > first) violated("V3", `${who} got the reply that ${kept} is the first kept; ${first} may be, at most`);
    }
  },
});

function parseOperation({ driver, watchers }: RunState): readonly RevisionRequest[] {
  const reads = driver.asked.flatMap(({ client: who, request, reply, returnedAt }): readonly RevisionRequest[] => {
    if (request.type !== "read" || request.query.type !== "range" || reply?.type !== "result") return [];
    const { revision } = request.query.range;
    const { result } = reply;
    if (revision === null || returnedAt === null) return [];
    if (result.type === "compacted") return [{ who, revision, returnedAt, at: null, kept: result.compactedRevision }];
    if (result.type === "future" && revision <= reply.revision)
      violated("V3", `${who} asked at ${reply.revision} for ${revision}, and it was rejected as a future revision`);
    return result.type === "range" ? [{ who, revision, returnedAt, at: reply.revision, kept: null }] : [];
  });
  const watched = watchers.questions.flatMap(({ watcher: who, from, told, returnedAt }): readonly RevisionRequest[] => {
    if (told === null) return [];
    const { revision } = from;
    if (typeof told === "number") return [{ who, revision, returnedAt, at: null, kept: told }];
    // A waiting watch may be answered much later. Only the returned events count as a read of history.
    return told.events.length === 0
      ? []
      : [{ who, revision: told.events[0]?.entry.modRevision ?? revision, returnedAt, at: told.revision, kept: null }];
  });
  return [...reads, ...watched];
}

/** The highest revision at which retained history may start at time `at`, through compaction or age. */
export function mayBeginAt({ cluster, chosen, history }: RunState, { stands }: Replay, at: number): number {
  const upTo = stands.findLastIndex((_, slot) => slot > 0 && chosen.votedAt(slot) <= at);
  const newest = stands[upTo];
  if (newest === undefined) return 0;
  // O5: beyond its quota, a store keeps history only by age. Near it, the compacted revision itself goes too.
  const wasExceeded = at >= cluster.firstFullAt.exceeded;
  const wasNear = wasExceeded || at >= cluster.firstFullAt.near;
  const old = stands.findLast(({ revision, stamp }, slot) => {
    const isSurplus = slot <= upTo - history.keptSlots && revision <= newest.revision - history.historyRevisions;
    return (isSurplus || wasExceeded) && stamp <= newest.stamp - history.historyMs;
  });
  return Math.max(newest.compacted + (wasNear ? 1 : 0), old === undefined ? 0 : old.revision + 1);
}
