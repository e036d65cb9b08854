/**
 * U1, X1 for whole requests: what a client of the public API was told is what the log did. Done: once, at the revision that
 * was named. Not applied: never, not later either. Whatever its answer: never twice, and never a part of it.
 */
import { claimIn, claimOf, json } from "../actors/api-answers.ts";
import type { Claim } from "../actors/api-answers.ts";
import type { Marked } from "../actors/api-driver.ts";
import { partialRevisions, registryPuts, revisionsByMark } from "./api-log.ts";
import type { CheckerOf } from "./checker.ts";
import { violated } from "./checker.ts";
import { replayOf } from "./replay.ts";

export const apiChanges: CheckerOf = ({ cluster, chosen, api, healthyFrom }) => ({
  end() {
    const replay = replayOf(chosen);
    const revisions = revisionsByMark(replay);
    const partial = partialRevisions(replay);
    /** Sent in parts, and rightly: not yet was every replica known to take it as a whole. */
    const isInParts = ({ call, mark }: Marked): boolean =>
      call.calledAt < healthyFrom() && revisions.get(mark)?.some((revision) => partial.has(revision)) === true;
    for (const { client, sent, body } of api.calls) {
      if (/idempotency-key-reused|earlier request under this key/.test(JSON.stringify(body)))
        violated("X5", `${client}'s ${sent.method} ${sent.path} under ${sent.key} was taken for another request`);
    }
    const whole = api.marked.filter((marked) => !isInParts(marked));
    for (const marked of whole) judgeRefusal(marked, revisions.get(marked.mark) ?? []);
    for (const marked of whole) {
      const claim = claimOfPart(marked);
      cluster.world.count(`api-change-${claim.type}`);
      judgeClaim(marked, claim, revisions.get(marked.mark) ?? []);
    }
    const firstParts = registryPuts(replay);
    /** The same, but the other parts were lost. The client was told that the outcome is unknown. */
    const isCutShort = ({ call, mark }: Marked): boolean =>
      call.calledAt < healthyFrom() &&
      claimOf(call).type === "unknown" &&
      revisions.get(mark)?.some((revision) => firstParts.has(revision)) === true;
    judgeWholes(
      whole.filter((marked) => !isCutShort(marked)),
      revisions,
    );
  },
});

const named = ({ call: { client, sent, status }, mark }: Marked): string =>
  `${client}'s ${sent.method} ${sent.path} (${mark}, answered ${status ?? "nothing"})`;

function judgeRefusal(marked: Marked, made: readonly number[]): void {
  if (made.length > 0 && claimOfPart(marked).type === "none")
    violated("U1", `${named(marked)} was told to be not applied, and made revision ${made.join(" and ")}`);
}

function judgeClaim(marked: Marked, claim: Claim, made: readonly number[]): void {
  const { again = false } = marked;
  const what = named(marked);
  if (made.length > 1 && !again)
    violated("X1", `${what} was carried out ${made.length} times, at ${made.join(" and ")}`);
  if (claim.type !== "done") return;
  const [revision] = made;
  if (revision === undefined) violated("U1", `${what} was told to be done, and changed nothing`);
  if (claim.revision !== null && claim.revision !== revision)
    violated("X1", `${what} was told to have made ${claim.revision}, and made ${revision}`);
}

/** What one request writes is written at once, or not at all; but the parts of a batch are requests of their own. */
function judgeWholes(marked: readonly Marked[], revisions: ReadonlyMap<string, readonly number[]>): void {
  const wholes = Map.groupBy(
    marked.filter(({ part }) => part === null),
    ({ call }) => call,
  );
  for (const [{ client, sent }, marks] of wholes) {
    // Who asks for the same again finds some of it still there, perhaps: only the first time all of it is written.
    const madeBy = ({ mark, again = false }: Marked): string => {
      const made = revisions.get(mark) ?? [];
      return (again ? made.slice(0, 1) : made).join() || "never";
    };
    const [first = "", ...others] = marks.map(madeBy);
    const other = others.find((one) => one !== first);
    if (other !== undefined)
      violated("X1", `${client}'s ${sent.method} ${sent.path} was carried out in parts, at ${first} and ${other}`);
  }
}

function claimOfPart({ call, part }: Marked): Claim {
  const whole = claimOf(call);
  const { register, results = register } = json(call.body);
  if (part === null || whole.type !== "done" || !Array.isArray(results)) return whole;
  const { status, problem, ...rest } = json(results[part]);
  const claim = claimIn(Number(status), problem === undefined ? rest : json(problem));
  return claim.type === "none" && call.inDoubt && Number(status) >= 500 ? { type: "unknown" } : claim;
}
