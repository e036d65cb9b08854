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
    find: "this.#next(this.#context, this.#request, this.#until, region)",
    replace:
      'this.#next(this.#context, this.#untried.length === this.#replicas.length - 1 || this.#request.type !== "write" ? this.#request : { ...this.#request, id: `${this.#request.id}/${region}` }, this.#until, region)',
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
    name: "takes-a-lost-client-for-a-fault",
    area,
    rule: "U1",
    wrong: "A truncated request body is reported as a failure of the gateway.",
    file: "workers/http/bodies/bodies.ts",
    find: `throw new Problem("invalid-body", "the body is incomplete");`,
    replace: `throw new Error("the body broke off");`,
    check: "test/unit/workers/http/bodies.test.ts",
    expected: /\[U1\]/,
  },
  {
    name: "registers-a-node-in-parts",
    area,
    rule: "U2",
    wrong: "The node is written, and the next write finds no majority: a part of the registration stays.",
    file: "workers/features/services/services.ts",
    find: "onlyResult(await changeByReads(context, [request], author,",
    replace:
      "onlyResult(await changeByReads(context, [...(request.record ? [{ node: request.node, record: request.record }] : []), { ...request, record: null }], author,",
    check: "test/runtime/features/services/registrations.test.ts",
    expected: /\[U2\] makes one revision of node/,
  },
  {
    name: "ignores-headers-that-a-route-does-not-take",
    area,
    rule: "K1",
    wrong: "A decision that was to be made only under a lock is made without it, and is final.",
    file: "workers/http/routing/dispatch.ts",
    find: "refuseHeaders(headers, refused);",
    replace: `refuseHeaders(headers, refused.filter(({ name }) => name !== "if-lock"));`,
    check: "test/runtime/http/bad-input.test.ts",
    expected: /refuses \{"if-lock":"l;1"\}/,
  },
  {
    name: "remembers-across-revisions",
    area,
    rule: "R5",
    wrong: "An entry from another revision is returned, although the key may have changed.",
    file: "workers/replica-client/memory/entry-cache.ts",
    find: "known !== null && known.revision === revision && known.until",
    replace: "known !== null && known.until",
    check: "crowd simulation",
    expected: /\[(R1|R3|V2)\]/,
  },
  {
    name: "infers-from-whatever-was-said",
    area,
    rule: "R5",
    wrong: "A cached entry is returned although the shared read reported a newer revision.",
    file: "workers/replica-client/memory/entry-cache.ts",
    find: "return this.#resultAt(replica, request.query.key, confirming.revision, confirming.ageMs);",
    replace:
      "return this.#resultAt(replica, request.query.key, this.#positions.get(`${replica} before`)?.revision ?? confirming.revision, confirming.ageMs);",
    also: [
      {
        file: "workers/replica-client/memory/entry-cache.ts",
        find: `this.#positions.set(replica, { revision, since: now, requestedAt, ageMs });
    } else if (position.revision === revision) {`,
        replace:
          "if (position !== null) this.#positions.set(`${replica} before`, position);\n      this.#positions.set(replica, { revision, since: now, requestedAt, ageMs });\n    } else if (position.revision === revision) {",
      },
    ],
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
  {
    name: "reads-the-revision-for-each-watch",
    area,
    rule: "liveness",
    wrong: "One stream with 300 watches takes ten seconds to create them, one after another.",
    file: "workers/compat/etcd/streams/watch-stream.ts",
    find: "for (const request of together) await this.#answer(request, now);",
    replace: "for (const request of together) await this.#answer(request, Math.max(now, await this.#now()));",
    check: "test/unit/workers/compat/etcd/watch.test.ts",
    expected: /creates all watches that arrive together by few reads/,
  },
];
