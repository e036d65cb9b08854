/** Twins of rate limits, in the store, the gateway and the library. */
import type { Twin } from "../twin.ts";

const store = "test/unit/store/rate-limits/rate-limits.test.ts";
const routes = "test/unit/workers/features/rate-limits/routes.test.ts";
const library = "test/unit/client/rate-limits.test.ts";

const twins: readonly Omit<Twin, "area">[] = [
  {
    name: "counts-permits-in-fixed-windows",
    rule: "K11",
    wrong: "All permits return at the edge of a window, so two bursts follow each other.",
    file: "src/store/tables/rate-limits.ts",
    find: "[at, cost + reserved, at + perMs]",
    replace: "[at, cost + reserved, reserved > 0 ? at + perMs : at + perMs - (at % perMs)]",
    check: "limit simulation",
    expected: /\[K11\] .* permits of the limit/,
  },
  {
    name: "merges-permits-into-the-earlier-entry",
    rule: "K11",
    wrong: "The permits of a large limit return before their period has passed.",
    file: "src/store/rate-limits/permits.ts",
    find: "[b[0], a[1] + b[1], Math.max(a[2], b[2])]",
    replace: "[a[0], a[1] + b[1], a[2]]",
    check: store,
    expected: /\[K11\] a limit of/,
  },
  {
    name: "counts-a-reserve-from-its-request",
    rule: "K12",
    wrong: "Permits that a client hands out late return too early.",
    file: "src/store/tables/rate-limits.ts",
    find: "reserved > 0 ? now + holdMs : now",
    replace: "now",
    check: "limit simulation",
    expected: /\[K12\] .* permits of the limit/,
  },
  {
    name: "keeps-reserved-permits-for-ever",
    rule: "K12",
    wrong: "A client hands out permits that the store has stopped counting.",
    file: "src/client/rate-limits/memory.ts",
    find: "count > 0 && msSince(asked) < lifeMs",
    replace: "count > 0",
    check: library,
    expected: /\[K12\]/,
  },
  {
    name: "leaves-rate-limits-out-of-snapshots",
    rule: "K13",
    wrong: "A replica that has loaded a snapshot allows the permits once more.",
    file: "src/store/snapshot/snapshot-load.ts",
    find: "return this.#tables.rateLimits.write(item.row);",
    replace: "return;",
    check: store,
    expected: /\[K13\] a restart and a snapshot/,
  },
  {
    name: "repeats-a-refusal-for-a-smaller-cost",
    rule: "K14",
    wrong: "After one expensive call was refused, cheap calls are refused although permits are left.",
    file: "src/support/refusal-memory.ts",
    find: "known === undefined || demand.cost < known.demand.cost",
    replace: "known === undefined",
    check: routes,
    expected: /\[K14\] refuse no smaller cost/,
  },
  {
    name: "identifies-a-take-by-its-key-alone",
    rule: "K15",
    wrong: "A call of another name gets the first call's result, and takes no permit.",
    file: "workers/http/identity.ts",
    find: "hash.add(...parts);",
    replace: "",
    check: routes,
    expected: /\[K15\]/,
  },
  {
    name: "allows-calls-after-any-error",
    rule: "K16",
    wrong: "A wrong API token turns every limit off.",
    file: "src/client/rate-limits/limiter.ts",
    find: "error.retryable && !final.includes(error.code)",
    replace: "true",
    check: library,
    expected: /\[K16\] an answer/,
  },
];

export const rateLimits: readonly Twin[] = twins.map((twin) => ({ ...twin, area: "limits" }));
