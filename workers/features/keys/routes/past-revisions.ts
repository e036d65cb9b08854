/** The query parameters with which `/kv` and `/kv/{key}` read a past state. Pure. */
import { revision, type Revision } from "../../../../src/support/brand.ts";
import type { Consistency } from "../../../../src/replica/messages.ts";
import { cursorParameter } from "../../../http/routing/cursors.ts";
import { invalidQuery, wholeParameter } from "../../../http/routing/parameters.ts";
import type { Query } from "../../../http/routing/query.ts";
import { consistencyParameters } from "../../../replica-client/consistency.ts";

export const revisionParameter = wholeParameter(
  "revision",
  "Reads the data as it was at this past revision. You cannot combine this parameter with `cursor`, `consistency`, `at-least` or `max-age`",
  1,
);

/** The consistency for reading a past revision. Any replica that has reached the revision gives the same result. */
export const asOf = (at: Revision): Consistency => ({ type: "session", atLeast: at });

/** @throws {Problem} if the query has a revision and a consistency. A past revision has only one state. */
export function revisionIn(query: Query): Revision | null {
  const at = query.get(revisionParameter);
  if (at === null) return null;
  const other = [...consistencyParameters, cursorParameter].find((one) => query.has(one));
  if (other === undefined) return revision(at);
  throw invalidQuery(`revision and ${other.name} exclude each other`);
}
