/** Twins of rate limits. */
import type { Twin } from "../twin.ts";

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
    name: "counts-a-reserve-from-its-request",
    rule: "K12",
    wrong: "Permits that a client hands out late return too early.",
    file: "src/store/tables/rate-limits.ts",
    find: "reserved > 0 ? now + holdMs : now",
    replace: "now",
    check: "limit simulation",
    expected: /\[K12\] .* permits of the limit/,
  },
];

export const rateLimits: readonly Twin[] = twins.map((twin) => ({ ...twin, area: "limits" }));
