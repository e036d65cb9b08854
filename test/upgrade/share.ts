/** The share of the scenarios that CI runs. Each commit gets another share, so that in time every scenario is run. */
import { hash } from "node:crypto";
import { released } from "../released/versions.ts";
import type { Scenario } from "./operator.ts";

/** The versions that a scenario passes through, such as `0.3.0` or `0.1.0/0.2.0`. */
const versionsOf = ({ name }: Scenario): string => name.slice(0, name.lastIndexOf("/"));

/** All scenarios of the latest release, and one for each earlier release or pair of releases. */
export function shareOf(scenarios: readonly Scenario[], commit: string): readonly Scenario[] {
  const rank = ({ name }: Scenario): string => hash("sha256", `${commit} ${name}`);
  return [...Map.groupBy(scenarios, versionsOf)].flatMap(([versions, group]) =>
    versions === released.at(-1) ? group : group.toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1)).slice(0, 1),
  );
}
