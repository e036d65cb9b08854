/**
 * U1, X1 for whole requests: each response of the public API agrees with the log. A successful request is applied once,
 * at the reported revision. A `not-applied` request is never applied. No request is applied twice or in part.
 */
import { claimIn, claimOf, json, type Claim } from "../../actors/api/answers.ts";
import type { Marked } from "../../actors/api/driver.ts";
import { revisionsByMark } from "./log.ts";
import type { CheckerOf } from "../checker.ts";
import { violated } from "../../violated.ts";
import { replayOf } from "../replay.ts";

export const apiChanges: CheckerOf = ({ cluster, chosen, api }) => ({
  end() {
    const revisions = revisionsByMark(replayOf(chosen));
    for (const { client, sent, body } of api.calls) {
      if (/idempotency-key-reused|earlier request under this key/.test(JSON.stringify(body)))
        violated("X5", `${client}'s ${sent.method} ${sent.path} under ${sent.key} was taken for another request`);
    }
    for (const marked of api.marked) judgeRefusal(marked, revisions.get(marked.mark) ?? []);
    for (const marked of api.marked) {
      const claim = claimOfPart(marked);
      cluster.world.count(`api-change-${claim.type}`);
      judgeClaim(marked, claim, revisions.get(marked.mark) ?? []);
    }
    judgeWholes(api.marked, revisions);
  },
});

const named = ({ call: { client, sent, status }, mark }: Marked): string =>
  `${client}'s ${sent.method} ${sent.path} (${mark}, answered ${status ?? "nothing"})`;

function judgeRefusal(marked: Marked, made: readonly number[]): void {
  if (made.length > 0 && claimOfPart(marked).type === "none")
    violated("U1", `${named(marked)} was reported as not applied, and made revision ${made.join(" and ")}`);
}

function judgeClaim(marked: Marked, claim: Claim, made: readonly number[]): void {
  const { again = false } = marked;
  const what = named(marked);
  if (made.length > 1 && !again) violated("X1", `${what} was applied ${made.length} times, at ${made.join(" and ")}`);
  if (claim.type !== "done") return;
  const [revision] = made;
  if (revision === undefined) violated("U1", `${what} was reported as done, and changed nothing`);
  if (claim.revision !== null && claim.revision !== revision)
    violated("X1", `${what} was reported to have made ${claim.revision}, and made ${revision}`);
}

/** The writes of one request are atomic. The parts of a batch count as separate requests. */
function judgeWholes(marked: readonly Marked[], revisions: ReadonlyMap<string, readonly number[]>): void {
  const wholes = Map.groupBy(
    marked.filter(({ part }) => part === null),
    ({ call }) => call,
  );
  for (const [{ client, sent }, marks] of wholes) {
    // A repeated request may find some of its keys unchanged. Only the first one writes all of them.
    const madeBy = ({ mark, again = false }: Marked): string => {
      const made = revisions.get(mark) ?? [];
      return (again ? made.slice(0, 1) : made).join() || "never";
    };
    const [first = "", ...others] = marks.map(madeBy);
    const other = others.find((one) => one !== first);
    if (other !== undefined)
      violated("X1", `${client}'s ${sent.method} ${sent.path} was applied in parts, at ${first} and ${other}`);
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
