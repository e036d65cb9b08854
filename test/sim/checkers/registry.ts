/**
 * S1-S6: checks the responses to registry clients. An instance that renews in time is found with the status that its
 * owner set. An instance that stops renewing is removed. Every lookup equals the reference model at the same revision.
 * Different results have different indexes. A long poll returns for the first relevant change and for no other.
 */
import { limits } from "../../../src/support/limits.ts";
import type { KeyRange } from "../../../src/store/shared/transaction.ts";
import type { RecordedLookup } from "../actors/registry-driver.ts";
import { canonical } from "../replay/canonical.ts";
import { PlainRegistry } from "../replay/plain-registry.ts";
import { isWithin } from "../replay/plain-keys.ts";
import type { PlainStore } from "../replay/plain-store.ts";
import type { CheckerOf, RunState } from "./checker.ts";
import { violated } from "../violated.ts";
import { mayBeginAt } from "./compaction.ts";
import { judgeInstances, judgeServices, instanceToJson } from "./registry-answers.ts";
import { replayOf, agreedPrefix, type Replay } from "./replay.ts";

/** The maximum delay between choosing a change and answering a long poll, after recovery. */
const promptMs = 2_000;
/** The maximum delay of a lease's expiry, after recovery. */
const expiryDelayMs = 6_000;

export const registry: CheckerOf = (runState) => ({
  end() {
    if (runState.registry.looks.length === 0) return;
    judgeReads(runState);
    judgeIndices(runState);
    judgeLooks(runState);
    judgeWaits(runState);
    judgeOrder(runState);
    judgeKeys(runState);
    judgeEnds(runState);
  },
});

/** Lease expiry times are only checked if all clocks stay within the allowed skew. */
const isTimely = ({ swarm: { clocks } }: RunState["cluster"]): boolean => clocks === "true" || clocks === "skewed";

/** S1, S3: uses only the responses to clients. */
function judgeReads({ cluster, registry: { sights, doubled } }: RunState): void {
  if (!isTimely(cluster)) return;
  for (const { who, instance, service, returnedAt, dueAt, found, expected } of sights) {
    if (returnedAt > dueAt) continue;
    const where = `${who} looked for ${instance} of ${service} at ${returnedAt}, renewed until ${dueAt}`;
    if (found === undefined) violated("S1", `${where}: it is missing`);
    cluster.world.count("sight-checked", instance);
    if (expected === null) continue;
    if (expected.tags.join() !== found.tags.join()) violated("S1", `${where}: it has the tags ${found.tags.join()}`);
    if (expected.status === null) continue;
    cluster.world.count("status-checked", instance);
    if (expected.status !== found.status)
      violated("S1", `${where}: it is ${found.status}, and was reported as ${expected.status}`);
  }
  for (const { instance, returnedAt, dueAt } of doubled) {
    if (returnedAt <= dueAt)
      violated("S3", `${instance} was registered under a second service at ${returnedAt}, alive until ${dueAt}`);
  }
}

/** S4: every result equals that of the reference model at the same revision. */
function judgeLooks(runState: RunState): void {
  const replay = replayOf(runState.chosen);
  const { model } = replay;
  const agreed = agreedPrefix(runState);
  const plain = new Map<number, PlainRegistry>();
  for (const look of runState.registry.looks) {
    const { who, query, consistency, result, revision } = look;
    if (revision > agreed.revision) continue;
    if (consistency.type === "session" && revision < consistency.atLeast)
      violated("R3", `${who} asked for ${consistency.atLeast} and was served at ${revision}`);
    const [keys, suspects] = [model.past[revision], model.suspects[revision]];
    if (keys === undefined || suspects === undefined)
      violated("S4", `${who} was served at ${revision}, which is not in the log`);
    const known = plain.get(revision) ?? new PlainRegistry(keys, suspects);
    plain.set(revision, known);
    runState.cluster.world.count("lookup-checked", who);
    const where = `${who} at revision ${revision}`;
    if (query.type === "instances" && result.type === "instances") {
      judgeInstances(where, query.lookup, result, known);
      if (result.instances.some(({ suspect }) => suspect)) runState.cluster.world.count("suspect-shown");
    }
    if (query.type === "services" && result.type === "services") judgeServices(where, query, result, known);
    if (query.type === "instance" && result.type === "instance") {
      const expected = known.instance(query.node, query.instance);
      const [shown, right] = [result.instance, expected].map((one) => (one === null ? "nobody" : instanceToJson(one)));
      if (shown !== right) violated("S4", `${where} ${query.instance} is shown as ${shown}; the log says ${right}`);
    }
    judgeIndex(runState, replay, look);
  }
}

/**
 * S5: the index is the revision of the last change in the result's ranges. Only deleted history allows a higher one.
 */
function judgeIndex(runState: RunState, replay: Replay, { who, result, revision, returnedAt }: RecordedLookup): void {
  const newest = lastChange(replay.model, result.ranges, revision);
  const { index } = result;
  const where = `${who} at revision ${revision} received the index ${index}`;
  if (index < newest) violated("S5", `${where}; there was a change at ${newest}`);
  if (index > Math.max(1, newest) && index >= mayBeginAt(runState, replay, returnedAt))
    violated("S5", `${where}; nothing changed after ${newest}`);
}

function lastChange(model: PlainStore, ranges: readonly KeyRange[], upTo: number): number {
  for (let at = upTo; at > 0; at -= 1) {
    if (concerns(model, ranges, at)) return at;
  }
  return 0;
}

const concerns = (model: PlainStore, ranges: readonly KeyRange[], at: number): boolean =>
  model.changes[at]?.some(({ key }) => ranges.some((range) => isWithin(range, key))) ?? false;

/** S5: equal queries with equal indexes have equal results. Uses only the responses. */
function judgeIndices({ cluster, registry: { looks } }: RunState): void {
  const known = new Map<string, RecordedLookup>();
  for (const look of looks) {
    const { query, result } = look;
    const name = `${result.index} ${JSON.stringify(query)}`;
    const other = known.get(name);
    known.set(name, look);
    if (other === undefined) continue;
    cluster.world.count("index-checked", look.who);
    const [before, now] = [other.result, result].map((one) => canonical({ ...one, ranges: null }));
    if (before !== now)
      violated(
        "S5",
        `${name} is answered with ${before} at revision ${other.revision}, and with ${now} at ${look.revision}`,
      );
  }
}

/** S6: a long poll promptly reports the first change after its start revision, and no unrelated change. */
function judgeWaits(runState: RunState): void {
  const { cluster, chosen, healthyFrom } = runState;
  const replay = replayOf(chosen);
  const { model, stands } = replay;
  const agreed = agreedPrefix(runState);
  for (const { who, ranges, since, calledAt, returnedAt, told } of runState.registry.waits) {
    if (since > agreed.revision || (told ?? 0) > agreed.revision) continue;
    let first = since + 1;
    while (first <= model.revision && !concerns(model, ranges, first)) first += 1;
    const where = `${who} waited from ${since} on, at ${calledAt}, until ${returnedAt}`;
    cluster.world.count(told === null ? "wait-over" : "wait-checked", who);
    if (told !== null && told !== first) {
      // If history was compacted, the long poll returns so that the client reads again.
      const kept = mayBeginAt(runState, replay, returnedAt);
      if (told >= kept || told > first)
        violated(
          "S6",
          `${where}, and was woken for ${told}; ${first <= model.revision ? first : "nothing"} was to be told`,
        );
    }
    if (first > model.revision || calledAt < healthyFrom()) continue;
    const chosenAt = chosen.chosenAt(stands.findIndex(({ revision }) => revision >= first));
    cluster.world.count("wait-delay-checked");
    if (returnedAt > Math.max(calledAt, chosenAt) + promptMs)
      violated("S6", `${where}, though ${first} was chosen at ${chosenAt}`);
  }
}

/** R1: a linearizable lookup includes everything that was acknowledged before it started. */
function judgeOrder({ cluster, registry: { looks } }: RunState): void {
  const byReturn = looks.toSorted((a, b) => a.returnedAt - b.returnedAt);
  let [highest, next] = [0, 0];
  for (const look of looks.toSorted((a, b) => a.calledAt - b.calledAt)) {
    for (let one = byReturn[next]; one !== undefined && one.returnedAt < look.calledAt; one = byReturn[next]) {
      highest = Math.max(highest, one.revision);
      next += 1;
    }
    if (look.consistency.type !== "linearizable") continue;
    cluster.world.count("lookup-order-checked");
    if (look.revision < highest)
      violated("R1", `${look.who} at ${look.calledAt} saw revision ${look.revision}; ${highest} was seen before`);
  }
}

/** S2, S3: checks the registry's keys at every revision of the log. Only instances without a ttl outlast the run. */
function judgeKeys(runState: RunState): void {
  const { model } = replayOf(runState.chosen);
  const agreed = agreedPrefix(runState);
  for (const [at, changes] of model.changes.entries()) {
    if (at > agreed.revision || !changes.some(({ key }) => key.startsWith("s"))) continue;
    const keys = model.past[at] ?? new Map();
    const { stands } = new PlainRegistry(keys, new Set());
    const names = stands.map(({ node, instance }) => `${node} ${instance}`);
    const twice = names.find((name, i) => names.indexOf(name) !== i);
    if (twice !== undefined) violated("S3", `at revision ${at} ${twice} stands under two services`);
    for (const { key, entry } of changes) {
      const [service = "", node = "", instance = ""] = key.split("\0");
      if (entry === null || entry.createRevision !== at || !node.startsWith("c") || service.startsWith("s!")) continue;
      const own = stands.some(
        (one) => `s${one.service} c${one.node} ${one.instance}` === `${service} ${node} ${instance}`,
      );
      if (!own) violated("S2", `at revision ${at} a check of ${instance} spoke, which was not there`);
    }
  }
  if (agreed.revision < Infinity || !isTimely(runState.cluster)) return;
  // Maintenance outlives its instance (S8).
  const ofInstances = [...model.keys.keys()].filter(
    (key) => key.startsWith("s") && !/^s![nc]/.test(key) && !key.includes("\0_service_maintenance:"),
  );
  const left = ofInstances.filter((key) => !key.split("\0").some((id) => runState.api.lasting.has(id)));
  if (left.length > 0)
    violated("S2", `in the end there are still ${left.map((key) => JSON.stringify(key)).join(", ")}`);
}

/** S2, H1: an unrenewed lease expires soon after its TTL or hold. If most of its group is missing, it is held first. */
function judgeEnds({ cluster, chosen, healthyFrom, expiryGuard: { percent, atLeast } }: RunState): void {
  const { model } = replayOf(chosen);
  for (const { lease, by, slot, dueAt, held, group } of model.ends) {
    if (by !== "expire" || !/^(instance|check)\//.test(lease)) continue;
    cluster.world.count("registry-end-checked", lease);
    if (!held && group !== null && group.leases >= atLeast && 100 * group.missing > percent * group.leases)
      violated("H1", `${lease} was not held, though ${group.missing} of ${group.leases} were missing with it`);
    const late = chosen.chosenAt(slot) - Math.max(dueAt + limits.store.maxSkewMs, healthyFrom());
    if (isTimely(cluster) && late > expiryDelayMs)
      violated("S2", `${lease} was due at ${dueAt}, and ended ${late} ms after it could have`);
  }
  for (const { lease } of model.holds) if (lease.includes("/owner")) cluster.world.count("instance-held", lease);
}
