/** Twins of the gateway: its retries, the outcomes that it reports, its cache and its pacing. */
import type { Twin } from "../../twin.ts";

const area = "gateway";

export const gateway: readonly Twin[] = [
  {
    name: "asks-again-under-a-fresh-id",
    area,
    rule: "X1",
    wrong: "Two copies of one write count as different writes, and both are applied.",
    file: "workers/replica-client/stages/choose-replica.ts",
    find: "this.#next(context, request, this.#until, region, wait)",
    replace:
      'this.#next(context, this.#untried.length === this.#replicas.length - 1 || request.type !== "write" ? request : { ...request, id: `${request.id}/${region}` }, this.#until, region, wait)',
    check: "simulation",
    expected: /\[(X1|L3|R1)\]/,
  },
  {
    name: "is-never-in-doubt",
    area,
    rule: "U1",
    wrong: "A replica that did not answer may have applied the request.",
    file: "workers/http/responses/outcome.ts",
    find: `mayApply ? "unknown" : "not-applied";`,
    replace: `(void mayApply, "not-applied");`,
    check: "simulation",
    expected: /\[(U1|R1)\]/,
  },
  {
    name: "remembers-across-revisions",
    area,
    rule: "R5",
    wrong: "An entry from another revision is returned, although the key may have changed.",
    file: "workers/replica-client/memory/entry-cache.ts",
    find: "known === null || known.revision !== position.revision ||",
    replace: "known === null ||",
    check: "crowd simulation",
    expected: /\[(R1|R3|V2)\]/,
  },
  {
    name: "waits-forever-for-earlier-clients",
    area,
    rule: "liveness",
    wrong: "A new request has no latest send time while the clients of the last call are absent.",
    file: "src/support/timing/call-pacing.ts",
    find: "return Math.max(this.#leftAt + this.#gapMs, this.#endedAt + this.#maxWaitMs);",
    replace: "return Infinity;",
    check: "simulation",
    expected: /\[liveness\]/,
  },
];
