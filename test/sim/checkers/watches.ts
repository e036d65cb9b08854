/**
 * N1-N4: every watch response contains exactly the changes of its range between its start and its next position, in log
 * order. This holds regardless of which replicas answer. After recovery, responses arrive promptly. At the end, every
 * watcher has received all changes chosen before it was stopped.
 */
import type { EventPosition, StoreEvent } from "../../../src/store/engine/history/events.ts";
import { limits } from "../../../src/support/limits.ts";
import type { Question } from "../actors/watchers.ts";
import type { Cluster } from "../cluster.ts";
import { canonical } from "../replay/canonical.ts";
import { isWithin } from "../replay/plain-keys.ts";
import type { PlainChange } from "../replay/plain-records.ts";
import type { PlainStore } from "../replay/plain-store.ts";
import type { CheckerOf, RunState } from "./checker.ts";
import { violated } from "../violated.ts";
import type { ChosenLog } from "./chosen-log.ts";
import { replayOf, agreedPrefix } from "./replay.ts";

/**
 * The maximum delay between choosing a change and answering a waiting watch, after recovery. A broken replica may ask
 * another broken one for the missing slots, and refuses its watchers only after that call has timed out.
 */
export const promptMs = ({ brokenRegions }: Cluster): number =>
  2_000 + (brokenRegions.length > 1 ? limits.log.callMs : 0);

/** For this long after recovery, a watcher may still join a shared request whose response was lost. */
const lostMs = 1_000;

export const watches: CheckerOf = (runState) => ({
  end() {
    const { cluster, chosen, watchers } = runState;
    const { model } = replayOf(chosen);
    const agreed = agreedPrefix(runState);
    for (const question of watchers.questions) {
      if (question.told !== null && typeof question.told !== "number" && question.told.revision > agreed.revision)
        continue;
      judgeAnswer(model, question);
      const { told } = question;
      if (told === null || typeof told === "number") continue;
      cluster.world.count(told.events.length === 0 ? "bookmark-checked" : "watch-checked");
    }
    if (agreed.revision < Infinity) return;
    judgeDelay(runState);
    judgeBeginnings(runState);
    for (const name of new Set(watchers.questions.map(({ watcher }) => watcher))) {
      const last = watchers.questions.findLast(({ watcher, told }) => watcher === name && told !== null);
      if (last?.told === null || last?.told === undefined) violated("liveness", `${name} was not told anything`);
      // The last response only reported a compaction.
      if (typeof last.told === "number") continue;
      // The watcher may have rewound at the end, so use the furthest position that it reached.
      const places = watchers.questions.flatMap(({ watcher, told }) =>
        watcher === name && told !== null && typeof told !== "number" ? [told.next] : [],
      );
      const next = places.reduce((far, one) => (isBefore(far, one) ? one : far));
      // A response after a wait has the position at the start of the wait. Unrelated changes may follow it.
      const [missed] = toldFrom(model, { ...last, from: next });
      // After clock jumps, leases may expire when the watchers have already stopped.
      if (missed !== undefined && chosenAtOf(chosen, missed) < watchers.stoppedAt)
        violated("N4", `${name} received everything before ${next.revision}, except ${canonical(missed)}`);
    }
  },
});

const isBefore = (a: EventPosition, b: EventPosition): boolean =>
  a.revision < b.revision || (a.revision === b.revision && a.index < b.index);

function judgeAnswer(model: PlainStore, { watcher, followed, from, told }: Question): void {
  if (told === null || typeof told === "number") return;
  const { events, next, revision } = told;
  const where = `${watcher} asked from ${from.revision}.${from.index}, and received the next position ${next.revision}.${next.index}`;
  if (revision > model.revision) violated("N1", `${where}, at revision ${revision}, which is not in the log`);
  if (isBefore(next, from)) violated("N3", `${where}, which is before`);
  if (next.revision > Math.max(from.revision, revision + 1)) violated("N4", `${where}, at revision ${revision}`);
  const expected = toldFrom(model, { followed, from }, next).map((change) =>
    canonical(asEvent(change, followed.previous)),
  );
  const shown = events.map((event: StoreEvent) => canonical(event));
  const places = events.map(({ entry }) => entry.modRevision);
  if (places.some((place, i) => place < (places[i - 1] ?? 0)) || new Set(shown).size < shown.length)
    violated("N1", `${where}: out of order, or twice: ${shown.join(" ")}`);
  const missing = expected.find((one) => !shown.includes(one));
  if (missing !== undefined) violated("N2", `${where}, and was not told of ${missing}; but of ${shown.join(" ")}`);
  const invented = shown.find((one) => !expected.includes(one));
  if (invented !== undefined) violated("N1", `${where}, and received ${invented}`);
  if (shown.join() !== expected.join()) violated("N1", `${where}, in the wrong order: ${shown.join(" ")}`);
}

/** The changes that match a watcher's filter between two positions, in order. */
export function toldFrom(
  model: PlainStore,
  { followed, from }: Pick<Question, "followed" | "from">,
  until: EventPosition | null = null,
): readonly PlainChange[] {
  const concerns = ({ key, entry }: PlainChange): boolean =>
    isWithin(followed.range, key) && (entry === null ? followed.deletes : followed.puts);
  return model.changes.slice(from.revision, until === null ? undefined : until.revision + 1).flatMap((changes, i) => {
    const at = from.revision + i;
    const first = at === from.revision ? from.index : 0;
    const end = at === until?.revision ? until.index : Infinity;
    return changes.filter((change, index) => index >= first && index < end && concerns(change));
  });
}

function asEvent({ key, revision, entry, previous }: PlainChange, withPrevious: boolean): unknown {
  const before = withPrevious ? previous : null;
  if (entry !== null) return { type: "put", entry, previous: before };
  const gone = { key, value: new Uint8Array(0), createRevision: 0, modRevision: revision, version: 0, lease: null };
  return { type: "delete", entry: gone, previous: before };
}

/** When the command that made a change was chosen, in virtual ms. */
const chosenAtOf = (chosen: ChosenLog, { revision: made }: PlainChange): number =>
  chosen.chosenAt(replayOf(chosen).stands.findIndex(({ revision }) => revision >= made));

/** A waiting watch request is answered promptly after a matching change. */
function judgeDelay({ cluster, chosen, watchers, healthyFrom }: RunState): void {
  const { model } = replayOf(chosen);
  for (const { watcher, followed, from, calledAt, returnedAt } of watchers.questions) {
    if (calledAt < healthyFrom() + lostMs) continue;
    const [first] = toldFrom(model, { followed, from });
    if (first === undefined) continue;
    const chosenAt = chosenAtOf(chosen, first);
    cluster.world.count("watch-delay-checked");
    if (returnedAt > Math.max(calledAt, chosenAt) + promptMs(cluster))
      violated(
        "N4",
        `${watcher} asked at ${calledAt} and was answered at ${returnedAt}; ${first.revision} was chosen at ${chosenAt}`,
      );
  }
}

/** A watch "from now" misses no later change, and repeats no change that was acknowledged before the request. */
function judgeBeginnings({ cluster, driver, keys, watchers }: RunState): void {
  for (const { calledAt, place } of watchers.beginnings) {
    for (const { reply, returnedAt } of [...driver.asked, ...keys.history]) {
      if (returnedAt === null || returnedAt >= calledAt || reply === null || !("revision" in reply)) continue;
      if (reply.revision >= place.revision)
        violated(
          "N3",
          `a watch from now began at ${place.revision}, though ${reply.revision} was returned at ${returnedAt}`,
        );
    }
    cluster.world.count("beginning-checked");
  }
}
